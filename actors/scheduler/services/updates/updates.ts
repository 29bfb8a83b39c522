/**
 * Takes a service from one version to another: begins an update, follows its progress, and
 * completes, pauses or reverts it. Pure. The reconciler then replaces the instances.
 */

import { defined } from '../../../../src/base/defined.ts'
import { mapValues } from '../../../../src/base/map-values.ts'
import type { Budget } from '../../../../src/workloads/budget.ts'
import { differences } from '../../../../src/workloads/differences.ts'
import {
  type Digests,
  dueImages,
  imagesOf,
  isInSandbox,
  SANDBOX_FIELDS,
} from '../../../../src/workloads/images.ts'
import type { ServiceDocument } from '../../../../src/workloads/spec.ts'
import { completedIn, failuresAmong, succeeded } from '../completions.ts'
import { awaitedIndexes, isGlobal } from '../global.ts'
import { vacantIndexes } from '../scaling/demand-policy.ts'
import { indexesOf, setCount } from '../scaling/indexes.ts'
import {
  failureText,
  isAvailable,
  type Service,
  type Update,
  VERSION_FORMAT,
  type Version,
  versionOf,
} from '../service.ts'
import { digestsFor } from './digests.ts'
import {
  addVersion,
  amendVersion,
  documentOf,
  generationOf,
  markReverted,
  pruneVersions,
  settingsOf,
  templateOf,
} from './versions.ts'

export interface Applied {
  readonly service: Service
  readonly change: 'create' | 'replace' | 'change' | 'none'
  /** Names of those that differ. */
  readonly fields: readonly string[]
}

/** Returns a changed copy of the service. Every change of its document is a new version. */
export function applyDocument(
  name: string,
  document: ServiceDocument,
  present: Service | undefined,
  nowMs: number,
  author?: string,
): Applied {
  // A service that scales with its load keeps its current count.
  const wanted = document.scale === undefined || present === undefined ? document.count : undefined
  const least = document.scale?.min ?? (isGlobal({ document }) ? 0 : 1)
  const count = within(document.scale, wanted ?? present?.count ?? least, present)
  const template = templateOf(document)
  const content = { ...stamp(nowMs, author), template, settings: settingsOf(document, count) }
  if (present === undefined) {
    const versions = [{ number: 1, ...content }]
    const created = { name, created_ms: nowMs, document, count, versions, target: 1 }
    return { service: { ...created, failures: {}, members: [] }, change: 'create', fields: [] }
  }
  const service = { ...present }
  const fields = differences(withSurgeInEffect(documentOf(present)), {
    ...content.settings,
    ...template,
  })
  if (fields.length === 0) return { service, change: 'none', fields }
  const current = versionOf(present) as Version
  // Instances that already have the template are kept.
  const same = [current, ...present.members.map(({ version }) => versionOf(present, version))].find(
    (each) => each !== undefined && differences(each.template, template).length === 0,
  )
  // An agent may still have the image from before a restart.
  const fresh = current.fresh === true && current.template.image === template.image
  const { images = {} } = same ?? current
  const due = same === undefined ? dueImages(document, images, present.versions, nowMs) : []
  // An archive in the sandbox is another one if it comes from another place.
  const keepsSandbox = same !== undefined || !fields.some((field) => SANDBOX_FIELDS.includes(field))
  const kept = Object.entries(images).filter(
    ([image]) => !due.includes(image) && (keepsSandbox || !isInSandbox(image)),
  )
  const { number } = addVersion(service, {
    ...content,
    ...digestsFor(template, Object.fromEntries(kept)),
    ...(same !== undefined && { generation: generationOf(present, same.number) }),
    ...((fresh || same?.fresh === true) && { fresh: true }),
  })
  putInEffect(service, document, count)
  // These may remove the cause of a failure.
  const resumes = fields.includes('update') || fields.includes('place')
  moveTo(service, number, nowMs, resumes)
  return { service, change: same === current ? 'change' : 'replace', fields }
}

/**
 * Replaces all instances by new ones with the same document.
 * @param digests the images that change. Default: each becomes the newest of its name
 */
export function restart(service: Service, nowMs: number, author?: string, digests?: Digests): void {
  const { document, count } = service
  const { template, images, fresh } = versionOf(service) as Version
  const content = { ...stamp(nowMs, author), template, settings: settingsOf(document, count) }
  const isFresh = digests === undefined ? imagesOf(template).length > 0 : fresh
  const { number } = addVersion(service, {
    ...content,
    ...(digests && digestsFor(template, { ...images, ...digests })),
    ...(isFresh && { fresh: true }),
  })
  putInEffect(service, document, count)
  moveTo(service, number, nowMs, true)
}

/** As the same file reads today. */
function withSurgeInEffect(stored: ServiceDocument): ServiceDocument {
  const { ignores_surge, ...update }: ServiceDocument['update'] & Budget = stored.update
  return ignores_surge ? { ...stored, update: { ...update, surge: 0 } } : stored
}

function stamp(nowMs: number, author: string | undefined) {
  return { format: VERSION_FORMAT, created_ms: nowMs, ...(author !== undefined && { author }) }
}

/** An operator returns to a version. */
export function revertTo(service: Service, version: Version, nowMs: number, by?: string): void {
  if (version.number !== service.target)
    markReverted(service, { ended_ms: nowMs, ...(by !== undefined && { reason: `by ${by}` }) })
  restore(service, version)
  moveTo(service, version.number, nowMs, true)
}

/** An operator undoes the current update. */
export function cancelUpdate(service: Service, nowMs: number, by?: string): void {
  if (service.update?.reverts) return
  markReverted(service, { ended_ms: nowMs, ...(by !== undefined && { reason: `by ${by}` }) })
  service.outcome = { version: service.target, ended_ms: nowMs, reason: 'reverted by an operator' }
  undoUpdate(service, nowMs)
}

/** Call this before the target changes: its version remembers the settings that it ends with. */
function putInEffect(service: Service, document: ServiceDocument, count: number): void {
  amendVersion(service, service.target, { settings: settingsOf(service.document, service.count) })
  service.document = document
  setCount(service, count)
}

function restore(service: Service, { settings, template }: Version): void {
  const document = { ...(settings ?? settingsOf(service.document, service.count)), ...template }
  // A count that an operator or the load has set since the last version reflects today's needs.
  const isScaled =
    document.scale !== undefined ||
    (!isGlobal(service) && versionOf(service)?.settings?.count !== service.count)
  const count = isScaled ? service.count : (document.count ?? service.count)
  putInEffect(service, document, within(document.scale, count, service))
}

/** @param resumes whether a paused update of the same instances starts again */
function moveTo(service: Service, version: number, nowMs: number, resumes: boolean): void {
  const { target, update } = service
  const keepsInstances = generationOf(service, version) === generationOf(service, target)
  if (keepsInstances && (update?.paused === undefined || !resumes)) renumber(service, version)
  else beginUpdate(service, version, nowMs)
  pruneVersions(service)
}

/** The version takes over from the wanted one, with its update if there is one. */
function renumber(service: Service, version: number): void {
  const { target, failures, shares, update } = service
  const outcome = versionOf(service)?.outcome
  if (update?.paused !== undefined && outcome !== undefined)
    amendVersion(service, version, { outcome })
  service.target = version
  service.failures = mapValues(failures, (each) =>
    each.version === target ? { ...each, version } : each,
  )
  if (shares?.[target] === undefined) return
  const { [target]: share = 0, ...others } = shares
  service.shares = { ...others, [version]: share }
}

function beginUpdate(service: Service, version: number, nowMs: number): void {
  const { stable } = service
  const isBack =
    stable !== undefined && generationOf(service, stable) === generationOf(service, version)
  const from = isBack ? undefined : stable
  const hasCanaries = service.document.update.canary > 0 && from !== undefined
  delete service.outcome
  // If this update fails too, it would go back past the one that it replaces.
  const written = isBack || service.update?.reverts ? undefined : service.update?.written
  setUpdate(service, version, defined({ from, promoted: !hasCanaries, written }), nowMs)
}

/** Instances that still have the old version keep running. */
function undoUpdate(service: Service, nowMs: number): void {
  const from = service.update?.from
  if (from === undefined) return
  restore(service, versionOf(service, from) as Version)
  setUpdate(service, from, { from, promoted: true, reverts: true }, nowMs)
}

function setUpdate(
  service: Service,
  version: number,
  update: Pick<Update, 'from' | 'promoted' | 'reverts' | 'written'>,
  nowMs: number,
): void {
  service.target = version
  service.failures = {}
  delete service.shares
  service.update = { ...update, started_ms: nowMs, progress_ms: nowMs, available: 0 }
}

/** Records progress, success or failure. Returns whether the service changed. */
export function advanceUpdate(service: Service, nowMs: number): boolean {
  const { update, target, count } = service
  if (count === 0) {
    // Nothing runs, so nothing shows whether the version works.
    if (update !== undefined) update.progress_ms = nowMs
    return false
  }
  const available = new Set(
    service.members
      .filter((task) => task.version === target && isAvailable(service, task, nowMs))
      .map(({ index }) => index),
  )
  for (const index of succeeded(completedIn(service, target)).keys()) available.add(index)
  const awaited = isGlobal(service) ? awaitedIndexes(service) : indexesToAwait(service)
  const isComplete = available.size > 0 && awaited.every((index) => available.has(index))
  if (update === undefined) {
    if (!isComplete || service.stable === target) return false
    markWorked(service, nowMs)
    return true
  }
  if (update.paused !== undefined) return false
  // A lost host may never return. If it does, its instance ends like any that has been replaced.
  const old = service.members.filter(
    (task) => task.version !== target && task.state !== 'unreachable',
  )
  // The time that they take to stop says nothing about the new version.
  if (old.some(({ ending }) => ending)) update.progress_ms = nowMs
  // A global service replaces in place, and keeps old instances only on hosts that it cannot use.
  const isAlone = isGlobal(service) || old.length === 0
  if (update.promoted && isComplete && isAlone) {
    markWorked(service, nowMs)
    delete service.update
    delete service.turn
    // After a revert, the reason of the failure stays visible.
    if (!update.reverts) service.outcome = { version: target, ended_ms: nowMs, reason: 'done' }
    return true
  }
  const advances = available.size > update.available
  if (advances) Object.assign(update, { available: available.size, progress_ms: nowMs })
  const reason = failureOf(service, update, nowMs)
  if (reason !== undefined) failUpdate(service, update, reason, nowMs)
  return advances || reason !== undefined
}

/** An engine often demands more than the cluster has room for, which says nothing about the version. */
function indexesToAwait(service: Service): number[] {
  const { document, failures, target } = service
  const vacant = new Set(document.scale?.demand === undefined ? [] : vacantIndexes(service))
  return indexesOf(service).filter(
    (index) => !vacant.has(index) || failures[index]?.version === target,
  )
}

function markWorked(service: Service, nowMs: number): void {
  service.stable = service.target
  amendVersion(service, service.target, { outcome: { state: 'worked', ended_ms: nowMs } })
}

/** Whether the canaries work, and wait for somebody to promote them. */
export function awaitsPromotion(
  { document, count }: Service,
  { promoted, available }: Update,
): boolean {
  return !promoted && available >= Math.min(document.update.canary, count)
}

function failureOf(service: Service, update: Update, nowMs: number): string | undefined {
  if (update.reverts || update.from === undefined) return undefined
  const { failures, deadline } = service.document.update
  const broken = Object.entries(service.failures).find(
    ([, each]) => each.version === service.target && each.count >= failures,
  )
  if (broken !== undefined) return failureText(broken)
  const [ended] = failuresAmong(completedIn(service, service.target))
  if (ended !== undefined) return ended.text
  // It waits for a person, who may take any time.
  if (awaitsPromotion(service, update)) return undefined
  const isLate = nowMs - update.progress_ms >= deadline * 1000
  return isLate ? `no further instance became available within ${deadline} s` : undefined
}

/** Fails the update for a reason outside the service, if it can go back. Returns whether it did. */
export function abandonUpdate(service: Service, reason: string, nowMs: number): boolean {
  const { update } = service
  if (update?.from === undefined || update.reverts || update.paused !== undefined) return false
  failUpdate(service, update, reason, nowMs)
  return true
}

function failUpdate(service: Service, update: Update, reason: string, nowMs: number): void {
  service.outcome = { version: service.target, ended_ms: nowMs, reason }
  amendVersion(service, service.target, { outcome: { state: 'failed', ended_ms: nowMs, reason } })
  const { on_failure } = service.document.update
  if (on_failure === 'pause') update.paused = reason
  else if (on_failure === 'revert' && update.written !== undefined)
    update.paused = `${reason}. It was not reverted, because the new version has run on its data. Apply a corrected document, or if version ${update.from} can still read that data: meseta service revert ${service.name}`
  else undoUpdate(service, nowMs)
}

function within(scale: ServiceDocument['scale'], count: number, present?: Service): number {
  if (scale === undefined) return count
  // Instances above a lower max may be busy, so they stay until their engine retires them.
  const max = Math.max(scale.max, scale.retire === undefined ? 0 : (present?.count ?? 0))
  return Math.min(max, Math.max(scale.min, count))
}
