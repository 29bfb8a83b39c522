/**
 * Decides whether a part is restored. Pure. Data that still exists is newer, and stays unless it is forced.
 *
 * A service may have volumes without its data, which look like data that exists: it had none before, or
 * another service has brought back the storage that they share. So the scheduler marks the unfinished
 * parts, and a repeated command goes on with them, unless their lost data has come back.
 */
import { CommandError } from '../../../base/command-error.ts'
import { usesStorage } from '../../../workloads/storage.ts'
import { fileFolders } from '../coverage.ts'
import type { SavedData } from '../part.ts'
import { type Facts, type Place, replicasOf } from './facts.ts'
import type { Step } from './ports.ts'

/** A day later, a service may have new data of value, which only --force replaces. */
const RESUME_MS = 24 * 3_600_000

export interface Flags {
  readonly force: boolean
  /** The user has named the services, so it is an error if one does not exist. */
  readonly areNamed: boolean
  /** The command has just created the service. */
  readonly isNew: boolean
}

/** How much of its data the service has lost. After `all`, it has nothing that is worth keeping. */
export type Loss = 'none' | 'some' | 'all'

export type Decision =
  | { readonly to: 'leave out'; readonly reason: string }
  | { readonly to: 'refuse'; readonly error: CommandError }
  /** Its data is lost, but the backup has a live copy, which the user must name. */
  | { readonly to: 'await choice' }
  | { readonly to: 'restore'; readonly loss: Loss }

type Part = Pick<Step, 'service' | 'saved'>

/** @param facts undefined if there is no such service */
export function plan(part: Part, facts: Facts | undefined, flags: Flags, nowMs: number): Decision {
  return unlessUnchosen(planService(part, facts, flags, nowMs), part.saved, flags)
}

/**
 * For named storage that is a part of its own.
 * @param places undefined if there is no such storage
 */
export function planStorage(
  saved: SavedData,
  places: readonly Place[] | undefined,
  flags: Flags,
): Decision {
  const { service: subject } = saved
  if (places === undefined) {
    const advice = `To bring it back, apply a document that mounts it, and add: ${subject}`
    if (!flags.areNamed) return leaveOut(`the storage was removed. ${advice}`)
    return { to: 'refuse', error: new CommandError('NOT_FOUND', 'the storage was removed', advice) }
  }
  const error = mayReturn(subject, places, flags.force)
  if (error !== undefined) return { to: 'refuse', error }
  const kept = places.find((place) => !isLost(place))
  if (kept === undefined) return unlessUnchosen({ to: 'restore', loss: 'all' }, saved, flags)
  if (flags.force) return { to: 'restore', loss: 'none' }
  if (kept.state === 'silent') return { to: 'refuse', error: silenceOf(kept) }
  return leaveOut(`it has data on ${kept.hostname}. ${toReplaceBy(subject)}`)
}

function unlessUnchosen(decision: Decision, saved: SavedData, { areNamed }: Flags): Decision {
  const mayHaveChanged = saved.live !== undefined && !saved.idle
  return decision.to === 'restore' && mayHaveChanged && !areNamed
    ? { to: 'await choice' }
    : decision
}

function toReplaceBy(operand: string): string {
  return `Its data may be newer than the backup. To replace it, add: ${operand} --force`
}

function planService(part: Part, facts: Facts | undefined, flags: Flags, nowMs: number): Decision {
  const { service, saved } = part
  const { force, isNew } = flags
  if (facts === undefined) return withoutService(part, flags)
  const { places, quorum } = facts
  if (!hasVolume(part, facts))
    return leaveOut(
      `the service takes no files into ${saved.left?.join(', ')} now. "meseta backup extract" gets them`,
    )
  const unfinished = returnedAmong(places, facts.unfinished?.homes) ? undefined : facts.unfinished
  const toReplace = toReplaceBy(saved.service)
  // Then a replica that is away or lost does not call for a restore of the state.
  if (!force && !isNew && unfinished === undefined && quorum === 'held')
    return leaveOut(`most replicas of its state run. ${toReplace}`)
  const error = mayReturn(service, places, force)
  if (error !== undefined) return { to: 'refuse', error }
  if (!hasInstance(part, facts))
    return leaveOut(`it has no instance ${facts.index} now. Scale it up to restore that part`)
  const kept = isNew ? undefined : dataToKeep(facts)
  if (kept === undefined) return { to: 'restore', loss: 'all' }
  const resumes = nowMs - (unfinished?.lost ?? Number.NEGATIVE_INFINITY) * 1000 < RESUME_MS
  if (force || resumes) return { to: 'restore', loss: places.some(isLost) ? 'some' : 'none' }

  const silent = places.find(({ state }) => state === 'silent')
  if (silent !== undefined) return { to: 'refuse', error: silenceOf(silent) }
  const reason = `${kept}. ${toReplace}`
  if (hasLostQuorum(part, facts))
    return refuse(
      `its state has lost most of its replicas, and cannot answer, but ${reason}`,
      saved.stale
        ? ''
        : 'To keep that data, restore the file of "meseta backup save FILE --stale".',
    )
  if (unfinished !== undefined) return refuse(`an earlier restore has not finished, but ${reason}`)
  return leaveOut(reason)
}

/** @param lost the ids of places that were found lost */
export function returnedAmong(
  places: readonly Place[],
  lost: readonly string[] = [],
): Place | undefined {
  return places.find((place) => !isLost(place) && lost.includes(place.id))
}

/** Once `mayReturn` has found nothing, these are given up. */
export function isLost({ state }: Place): boolean {
  return state === 'lost' || state === 'left' || state === 'maintenance'
}

/**
 * The refusal for data on a host that may return.
 * @param force data on a host that has left the cluster counts as lost
 */
export function mayReturn(
  service: string,
  places: readonly Place[],
  force: boolean,
): CommandError | undefined {
  const refusal = ({ hostname }: Place, what: string, advice: string) =>
    new CommandError('CONFLICT', `its data is on ${hostname}, which ${what} and may return`, advice)
  const away = places.find(({ state }) =>
    ['disconnected', 'awaited', 'unreachable'].includes(state),
  )
  if (away !== undefined)
    return refusal(away, `is ${away.state}`, `If that host is lost: ${toGiveUp(away)}`)
  const left = places.find(({ state }) => state === 'left' || state === 'maintenance')
  if (left === undefined || force) return undefined
  const [what, back] =
    left.state === 'left'
      ? ['has left the cluster', 'Start its agent again.']
      : ['is in maintenance', `"meseta maintenance stop ${left.hostname}" brings it back.`]
  return refusal(left, what, `${back} If that host is lost, add: ${service} --force`)
}

/** The master refuses to give up a host that it takes for connected. */
function silenceOf({ hostname }: Place): CommandError {
  return new CommandError(
    'CONFLICT',
    `its data is on ${hostname}, which does not answer and may return`,
    'If that host is lost, the master notices it within two minutes. This command then says how to give it up.',
  )
}

function toGiveUp({ hostname, agent_id }: Place): string {
  return `meseta host lost ${hostname} --yes. In a cluster that was started by hand: meseta agent gone ${agent_id} --yes`
}

function withoutService({ service, saved }: Part, { areNamed }: Flags): Decision {
  const document = saved.removed
    ? 'its document'
    : `the output of "meseta backup extract FILE ${service} --document"`
  const advice = `To bring it back, apply ${document}. It then gets its kept volumes back, which may be newer than the backup, so look at its data first. To replace that data with the backup's, add: ${service} --force`
  if (!areNamed) return leaveOut(`the service was removed. ${advice}`)
  const error = new CommandError('NOT_FOUND', `there is no service ${service}`, advice)
  return { to: 'refuse', error }
}

/** False if the part has only volumes that the document had dropped, and still lacks. */
function hasVolume({ saved: { live, left } }: Part, { document }: Facts): boolean {
  if (live === undefined || left === undefined) return true
  return live.volumes.some((each) => !left.includes(each) || fileFolders(document).includes(each))
}

/** The volumes of an instance that was scaled away can get files, but nothing can load a dump there. */
function hasInstance({ saved }: Part, { index, count, document, places, running }: Facts): boolean {
  if (index === undefined || count === 0 || index < count || document.mode === 'global') return true
  const hasVolumes = places.some((each) => each.index === index)
  return (saved.source === 'storage' && hasVolumes) || running.includes(index)
}

/** Says where the service has data. Undefined if all of it is lost. */
function dataToKeep({ document, places }: Facts): string | undefined {
  if (!usesStorage(document)) return "it keeps its data outside the cluster's storage"
  const hosts = new Set(places.filter((each) => !isLost(each)).map(({ hostname }) => hostname))
  if (hosts.size === 0) return undefined
  return `it has ${places.some(isLost) ? 'a part of its data' : 'data'} on ${[...hosts].join(', ')}`
}

/** Replicas that were wiped have volumes again, so only they can tell. */
function hasLostQuorum(part: Part, { document, places, quorum }: Facts): boolean {
  const replicas = replicasOf(part, document)
  const lost = places.filter(isLost).filter(({ index = replicas }) => index < replicas)
  return lost.length > replicas / 2 || quorum === 'lost'
}

function leaveOut(reason: string): Decision {
  return { to: 'leave out', reason }
}

function refuse(problem: string, advice = ''): Decision {
  return { to: 'refuse', error: new CommandError('CONFLICT', problem, advice) }
}
