/**
 * The host's image policy, in the format of containers-policy.json(5). Skopeo applies it only while it
 * downloads, so this module looks up the rule for every start. Skopeo still verifies signatures. The store
 * remembers each success until the rule or its keys change.
 */
import { createHash } from 'node:crypto'
import { userInfo } from 'node:os'
import { join } from 'node:path'
import { attempt } from '../../base/attempt.ts'
import { readUtf8OrEmpty } from '../../runtime/disk-text.ts'
import type { Disk } from '../../runtime/index.ts'
import { ImageError } from './digests.ts'
import type { ImageRequest } from './job.ts'
import { canonicalName, registryOf, remote, repositoryOf } from './source.ts'

/** An image must meet all of its requirements. */
export type Rule = ReadonlyArray<{ readonly type: string }>

interface Policy {
  readonly default?: Rule
  readonly transports?: Readonly<Record<string, Readonly<Record<string, Rule>>>>
}

export interface Admission {
  /** Absent: the host has no policy. */
  readonly rule?: Rule
  /** Set while skopeo has yet to verify the signatures: the file that will record its success. */
  readonly missingProof?: string
}

type Request = Pick<ImageRequest, 'path' | 'name' | 'store'>

/** Whether a stored image may start without a further check. */
export function isAdmitted(request: Request, digest: string, disk: Disk): Promise<boolean> {
  return admit(request, digest, disk).then(
    ({ missingProof }) => missingProof === undefined,
    () => false,
  )
}

/** @throws ImageError if the policy rejects the image, or is damaged */
export async function admit(request: Request, digest: string, disk: Disk): Promise<Admission> {
  const { path, name = path, store } = request
  const file = await findPolicy(disk)
  if (file === undefined) return {}
  const text = await readUtf8OrEmpty(file, disk)
  const policy = attempt(() => JSON.parse(text) as Policy | null)
  const isRemote = path.startsWith(remote)
  const transport = isRemote ? 'docker' : await transportOfFile(path, disk)
  const scopes = isRemote ? scopesOfName(path, digest) : prefixesOf(path)
  const rules = policy?.transports?.[transport] ?? {}
  const scope = [...scopes, ''].find((each) => Object.hasOwn(rules, each))
  const rule = scope === undefined ? policy?.default : rules[scope]
  if (!isRule(rule) || Object.keys(policy ?? {}).some((key) => !policyKeys.includes(key)))
    throw new ImageError(`the image policy ${file} is damaged: see "man containers-policy.json"`)
  if (rule.every(({ type }) => type === 'insecureAcceptAnything')) return { rule }
  // Only a registry has signatures.
  if (!isRemote || rule.some(({ type }) => type === 'reject'))
    throw new ImageError(
      `the host's policy rejects the image ${name}. An administrator can allow it in ${file}, under the transport "${transport}"`,
    )
  const proof = join(store, 'signed', await fingerprint(scopes[0] ?? '', rule, disk))
  return (await disk.stat(proof)) === undefined ? { rule, missingProof: proof } : { rule }
}

const policyKeys = ['default', 'transports']

function isRule(rule: Rule | undefined): rule is Rule {
  return Array.isArray(rule) && rule.length > 0 && rule.every((each) => each?.type !== undefined)
}

async function findPolicy(disk: Disk): Promise<string | undefined> {
  const home = attempt(() => userInfo().homedir) ?? '/root'
  for (const folder of [join(home, '.config'), '/etc']) {
    const file = join(folder, 'containers/policy.json')
    if ((await disk.stat(file)) !== undefined) return file
  }
  return undefined
}

async function transportOfFile(path: string, disk: Disk): Promise<string> {
  const found = await disk.stat(`${path}/.`).catch(() => undefined)
  return found?.kind === 'directory' ? 'oci' : 'docker-archive'
}

/** The scopes that match an image of a registry, the most specific one first. */
export function scopesOfName(path: string, digest: string): string[] {
  const name = canonicalName(path)
  const registry = registryOf(name)
  const short = repositoryOf(name).slice(remote.length)
  const repository = short.startsWith(`${registry}/`)
    ? short
    : `${registry}/${short.includes('/') ? '' : 'library/'}${short}`
  const version = name.slice(repositoryOf(name).length) || ':latest'
  const labels = registry.replace(/:\d+$/, '').split('.').slice(1)
  const wildcards = labels.map((_, index) => `*.${labels.slice(index).join('.')}`)
  return [`${repository}@${digest}`, repository + version, ...prefixesOf(repository), ...wildcards]
}

/** `a/b` gives `a/b` and `a`. */
function prefixesOf(path: string): string[] {
  const parts = path.split('/')
  return parts.map((_, index) => parts.slice(0, parts.length - index).join('/'))
}

/** Covers the files that the rule names, so a withdrawn key ends what it has signed. */
async function fingerprint(image: string, rule: Rule, disk: Disk): Promise<string> {
  const hash = createHash('sha256').update(JSON.stringify([image, rule]))
  for (const path of pathsIn(rule)) hash.update(await disk.readFile(path).catch(() => ''))
  return hash.digest('hex')
}

function pathsIn(value: unknown): string[] {
  if (typeof value !== 'object' || value === null) return []
  return Object.entries(value).flatMap(([key, inner]) =>
    /Paths?$/.test(key) ? [inner].flat().map(String) : pathsIn(inner),
  )
}
