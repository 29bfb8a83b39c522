/** The promises of the scheduler, checked against what the programs really did. */
import { Violation } from '../history.ts'
import { type Budget, healthyAfterMs } from './plan.ts'
import type { Element, Instance } from './programs.ts'

/**
 * W1: when the scheduler stops an instance that it reported as available, enough others have proved
 * themselves. One that has crashed counts until it is replaced, because the news may be delayed.
 * @param isCalm no news is delayed, so a crash before `healthy_after` must be noticed
 */
export function checkBudget(
  stopped: Instance,
  all: readonly Instance[],
  { min_available }: Budget,
  { nowMs, isCalm }: { readonly nowMs: number; readonly isCalm: boolean },
): void {
  const proven = all.filter(({ service, readyMs, endedMs = nowMs }) => {
    // The scheduler's clock has whole milliseconds.
    const hasLasted = readyMs + healthyAfterMs - 1 <= (isCalm ? endedMs : nowMs)
    return service === stopped.service && readyMs <= endedMs && hasLasted
  })
  const isReplaced = ({ index, endedMs }: Instance) =>
    endedMs !== undefined && proven.some((next) => next.index === index && next.readyMs > endedMs)
  const left = proven.filter((each) => each.stoppedMs === undefined && !isReplaced(each))
  if (left.length >= min_available) return
  const ids = left.map(({ taskId }) => taskId).join(', ') || 'none'
  throw new Violation(
    'W1',
    `${stopped.taskId} was stopped; ${min_available} must stay, left: ${ids}`,
  )
}

export interface KnownVersion {
  readonly number: number
  readonly document: { readonly env?: Readonly<Record<string, string>> }
  readonly outcome?: { readonly state: string }
}

/** W2: a revert leads only to a version that worked, in the scheduler's records and in fact. */
export function checkRevertTarget(service: string, version: KnownVersion, isCalm: boolean): void {
  const quality = version.document.env?.QUALITY
  const mayWork = quality === 'good' || (quality === 'crashes late' && !isCalm)
  const state = version.outcome?.state
  if (mayWork && state !== undefined && state !== 'failed') return
  const what = `version ${version.number} (${quality}, recorded as ${state})`
  throw new Violation('W2', `a revert of ${service} would lead to ${what}`)
}

/**
 * W3: a submission is one run, and each of its elements starts again only if the last attempt is
 * over and not known to have finished. A gang starts again as a whole.
 */
export function checkStart(key: string, element: Element, earlier: readonly Element[]): void {
  const other = earlier.find(
    ({ taskId, run, isOver, hasFinished, isForgotten }) =>
      taskId === element.taskId ||
      run !== element.run ||
      !isOver ||
      (hasFinished && !isForgotten && !key.startsWith('gang')),
  )
  if (other !== undefined)
    throw new Violation('W3', `${key} runs as ${element.taskId} after ${JSON.stringify(other)}`)
}

/** W5: if every host has room, none gets two instances more than another, whatever the role's limit is. */
export function checkSpread(
  service: string,
  instances: ReadonlyArray<Pick<Instance, 'host'>>,
  hosts: readonly string[],
): void {
  const counts = hosts.map((name) => instances.filter(({ host }) => host === name).length)
  if (Math.max(...counts) - Math.min(...counts) <= 1) return
  const places = hosts.map((name, at) => `${counts[at]} on ${name}`)
  throw new Violation('W5', `${service} has ${places.join(', ')}`)
}

/** W6: if only small tasks of a job are in its way, an instance waits for at most four of them and 30 s. */
export function checkOvertaken(waitedMs: number, taskMs: number): void {
  if (waitedMs > 4 * taskMs + 30_000)
    throw new Violation('W6', `small tasks have kept a large instance down for ${waitedMs} ms`)
}
