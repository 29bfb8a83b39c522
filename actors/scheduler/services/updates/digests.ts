/**
 * A version has one digest for each of its images. The first instance that gets an image decides it,
 * and all later ones are launched with it. Pure.
 */
import { isContentDigest } from '../../../../src/containers/images/index.ts'
import { type Digests, imagesOf, pullPolicyOf } from '../../../../src/workloads/images.ts'
import type { Template } from '../../../../src/workloads/spec.ts'
import type { ImageChoice } from '../../core/groups.ts'
import { type Service, type Version, versionOf } from '../service.ts'
import { amendVersion, generationOf, revertTarget } from './versions.ts'

/** The field `images` of a version with this template. */
export function digestsFor(template: Template, known: Digests = {}): Pick<Version, 'images'> {
  const names = imagesOf(template)
  const own = Object.entries(known).filter(([name]) => names.includes(name))
  return own.length === 0 ? {} : { images: Object.fromEntries(own) }
}

export function digestIn(version: Version | undefined, name: string): string | undefined {
  return version?.images && Object.hasOwn(version.images, name) ? version.images[name] : undefined
}

/** Sets it for all versions that share their instances with this one. */
export function setDigest(service: Service, version: number, name: string, digest: string): void {
  for (const { number, template, images } of service.versions)
    if (generationOf(service, number) === generationOf(service, version))
      amendVersion(service, number, digestsFor(template, { ...images, [name]: digest }))
}

/** Whether a registry or a file can tell that an image is the one of the version, for each of them. */
export function hasAllDigests(version: Version): boolean {
  return imagesOf(version.template).every((name) => {
    const digest = digestIn(version, name)
    return digest !== undefined && !isContentDigest(digest)
  })
}

export function imageChoice(service: Service, number: number, name: string): ImageChoice {
  const version = versionOf(service, number) as Version
  const policy = pullPolicyOf(
    { ...version.template, pull_policy: service.document.pull_policy },
    name,
  )
  const common = { policy, former: revertTarget(service)?.images ?? {} }
  const digest = digestIn(version, name)
  if (digest !== undefined) return { ...common, digest }
  const hasFailed = service.versions.some(
    (each) => each.outcome?.state === 'failed' && digestIn(each, name) !== undefined,
  )
  // Each agent may have another image under that name, and one that has failed may have been fixed.
  const prefersNewest = version.outcome === undefined && (service.count > 1 || hasFailed)
  const fallback = digestIn(versionOf(service, service.stable), name)
  return { ...common, isFresh: version.fresh === true, prefersNewest, fallback }
}
