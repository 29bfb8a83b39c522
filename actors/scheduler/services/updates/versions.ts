/** The history of a service: its versions, their outcomes, and which one a revert returns to. Pure. */
import { isDeepStrictEqual } from 'node:util'
import { differencesOf } from '../../../../src/workloads/differences.ts'
import {
  type ServiceDocument,
  type Template,
  templateFields,
} from '../../../../src/workloads/spec.ts'
import {
  type Service,
  type Settings,
  type Version,
  type VersionOutcome,
  versionOf,
} from '../service.ts'

const VERSIONS_MAX = 10
/** All versions are in one record, whose size is limited. */
const HISTORY_BYTES_MAX = 2 * 1024 * 1024

export function templateOf(document: ServiceDocument): Template {
  return Object.fromEntries(Object.entries(document).filter(isOfTemplate)) as unknown as Template
}

export function settingsOf(document: ServiceDocument, count: number): Settings {
  const fields = Object.entries(document).filter((field) => !isOfTemplate(field))
  // The count of a global service is not a setting.
  const counted = document.mode !== 'global' && { count }
  return { ...(Object.fromEntries(fields) as unknown as Settings), ...counted }
}

function isOfTemplate([name]: readonly [string, unknown]): boolean {
  return (templateFields as readonly string[]).includes(name)
}

/** The document as it is in effect, also after a revert or a change of the count. */
export function documentOf(service: Service): ServiceDocument {
  const { template } = versionOf(service) as Version
  return { ...settingsOf(service.document, service.count), ...template }
}

/** The document that a version had when it was last in effect. */
export function documentOfVersion(service: Service, version: Version): ServiceDocument {
  if (version.number === service.target) return documentOf(service)
  return { ...settingsOfVersion(service, version), ...version.template }
}

function settingsOfVersion({ document, count }: Service, { settings }: Version): Settings {
  return settings ?? settingsOf(document, count)
}

/** An image whose digest is not known counts as the same. */
function haveSameImages({ images = {} }: Version, other: Version | undefined): boolean {
  return Object.entries(other?.images ?? {}).every(
    ([name, digest]) => (images[name] ?? digest) === digest,
  )
}

/** True for a restart and the version before it, unless it has brought another image. */
function haveSameDocument(service: Service, a: Version, b: Version): boolean {
  return (
    haveSameImages(a, b) &&
    differencesOf(a.template, b.template).length === 0 &&
    isDeepStrictEqual(settingsOfVersion(service, a), settingsOfVersion(service, b))
  )
}

export function generationOf(service: Service, number: number): number {
  return versionOf(service, number)?.generation ?? number
}

/** A version takes over the running instances of its generation. Returns whether any changed. */
export function renumberInstances(service: Service): boolean {
  const { target, update, members } = service
  const wanted = new Map(
    [update?.from ?? target, target].map((number) => [generationOf(service, number), number]),
  )
  let hasChanged = false
  for (const task of members) {
    const version = wanted.get(generationOf(service, task.version)) ?? task.version
    hasChanged ||= version !== task.version
    task.version = version
  }
  return hasChanged
}

export function addVersion(service: Service, fields: Omit<Version, 'number'>): Version {
  const number = Math.max(0, ...service.versions.map((each) => each.number)) + 1
  const version = { number, ...fields }
  service.versions = [...service.versions, version]
  return version
}

/** Replaces the list, which a plan shares with the stored service. */
export function amendVersion(service: Service, number: number, fields: Partial<Version>): void {
  service.versions = service.versions.map((each) =>
    each.number === number ? { ...each, ...fields } : each,
  )
}

/** Marks the wanted version, and the restarts that led to it. A failure stays one. */
export function markReverted(service: Service, outcome: Omit<VersionOutcome, 'state'>): void {
  const current = versionOf(service) as Version
  for (const each of service.versions) {
    const isRepeated =
      service.stable === current.number &&
      each.outcome?.state === 'worked' &&
      haveSameDocument(service, each, current)
    if (each === current ? each.outcome?.state !== 'failed' : isRepeated)
      amendVersion(service, each.number, { outcome: { state: 'reverted', ...outcome } })
  }
}

/** The version that a revert returns to; by default the last other one that worked. */
export function revertTarget(service: Service, version?: number): Version | undefined {
  const wanted = version ?? service.update?.from
  if (wanted !== undefined) return versionOf(service, wanted)
  const current = versionOf(service) as Version
  const others = service.versions.filter((each) => !haveSameDocument(service, each, current))
  // Nobody knows how a version without stored settings ended. If it fails, its update is reverted.
  const isUnknown = ({ number, settings, outcome }: Version) =>
    number < current.number && settings === undefined && outcome === undefined
  return lastThatWorked(others) ?? others.findLast(isUnknown)
}

function lastThatWorked(versions: readonly Version[]): Version | undefined {
  const endedMs = ({ outcome }: Version) => outcome?.ended_ms ?? 0
  return versions
    .filter(({ outcome }) => outcome?.state === 'worked')
    .sort((a, b) => endedMs(a) - endedMs(b))
    .at(-1)
}

/** Forgets the oldest versions that nothing needs. */
export function pruneVersions(service: Service): void {
  const { versions, target, stable, update, members } = service
  const needed = new Set([target, stable, update?.from, ...members.map((task) => task.version)])
  // Its number must not be given out again.
  needed.add(versions.at(-1)?.number)
  // Neither failures nor changes of settings may displace the last other program that worked.
  const program = versionOf(service, stable)
  const others = versions.filter(
    (each) =>
      !isDeepStrictEqual(each.template, program?.template) || !haveSameImages(each, program),
  )
  const fallback = lastThatWorked(others)
  const isRepeated = (version: Version) =>
    versions.some(
      (later) =>
        later.number > version.number &&
        (later.outcome?.state === 'worked' || version.outcome?.state !== 'worked') &&
        haveSameDocument(service, later, version),
    )
  const recent = versions.filter((each) => !isRepeated(each)).slice(-VERSIONS_MAX)
  const kept = new Set(versions.filter(({ number }) => needed.has(number)))
  let bytes = sizeOf([...kept])
  for (const version of [...(fallback === undefined ? [] : [fallback]), ...recent.reverse()]) {
    if (kept.has(version)) continue
    bytes += sizeOf(version)
    if (bytes <= HISTORY_BYTES_MAX) kept.add(version)
  }
  service.versions = versions.filter((each) => kept.has(each))
}

function sizeOf(value: object): number {
  return Buffer.byteLength(JSON.stringify(value))
}
