/** The promises of the scheduler about data, checked against what the programs really did. */
import { Violation } from '../history.ts'

export interface Writer {
  readonly taskId: string
  /** The service or job that its document was written for, from its creation to its removal. */
  readonly workload: string
  readonly data: string
  /** Of its program. Each update raises it. */
  readonly release?: number
}

/**
 * D1: two tasks write to the same data at the same time only if their documents share it.
 * @param sharers the workloads of each set were applied together, with the same data
 * @param updates a backup has brought a removed service back, and the document of a later one has
 * updated it. The two are then versions of one service
 */
export function checkAlone(
  starting: Writer,
  running: readonly Writer[],
  sharers: ReadonlyArray<readonly string[]>,
  updates: ReadonlyMap<string, string> = new Map(),
): void {
  const latest = (workload: string) => updates.get(workload) ?? workload
  const own = latest(starting.workload)
  const shares = ({ workload }: Writer) =>
    latest(workload) === own ||
    sharers
      .map((set) => set.map(latest))
      .some((set) => set.includes(latest(workload)) && set.includes(own))
  const other = running.find((each) => each.data === starting.data && !shares(each))
  if (other !== undefined)
    throw new Violation('D1', `${starting.taskId} writes to ${other.data} beside ${other.taskId}`)
}

/**
 * D2: a task finds all that was written before it, or else a copy that an operator has asked for.
 * Returns whether it has found such a copy.
 */
export function checkCurrent(
  { taskId, data }: Writer,
  found: readonly string[],
  written: readonly string[],
  requested: readonly string[] | undefined,
): boolean {
  const missing = written.filter((file) => !found.includes(file))
  if (missing.length === 0) return false
  if (requested?.every((file) => found.includes(file))) return true
  const copy = found.length === 0 ? 'an empty' : 'an older'
  throw new Violation('D2', `${taskId} starts on ${copy} copy of ${data}, without ${missing[0]}`)
}

/** D9: a restore starts no program on data that a later release has written. */
export function checkRelease({ taskId, data, release }: Writer, written = 0): void {
  if (release !== undefined && release < written)
    throw new Violation(
      'D9',
      `${taskId} starts release ${release} on ${data} of release ${written}`,
    )
}
