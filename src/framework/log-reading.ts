/** How programs and actors read a range of a replicated log. See `Read` for the contract. */
import { errors } from '../../protocol/errors.ts'
import { isUnbroken, Positions, Read, truncatedRead } from '../../protocol/log/index.ts'
import type { Payload, Reply } from '../../protocol/schemas/message.ts'
import { invariant } from '../base/invariant.ts'
import { CallError, type Context, type Outcome, type Pid } from '../runtime/index.ts'
import type { Ask } from './asking.ts'

export interface LogEntry {
  readonly position: number
  readonly data: Uint8Array
}

type Range = Payload<typeof Read>
type Run = Reply<typeof Read>

/** For actors: reads the first positions of a range, as many as fit into one answer. */
export function readRun(
  cx: Context,
  replica: Pid,
  range: Range,
  timeoutMs: number,
  then: (outcome: Outcome<Run>) => void,
): void {
  cx.ask(replica, Read, range, { timeoutMs }, (outcome) => {
    if (outcome.ok) assertUnbroken(range, outcome.value)
    then(outcome)
  })
}

/**
 * For programs: all entries of a range, in parts.
 * @throws CallError LOG_POSITION if a truncation overtakes the reader
 */
export async function* readRange(
  ask: Ask,
  replica: Pid,
  { from, to }: Range,
  timeoutMs?: number,
): AsyncGenerator<readonly LogEntry[]> {
  for (let range = { from, to }; range.from <= to;) {
    const run = await ask(replica, Read, range, timeoutMs)
    assertUnbroken(range, run)
    if (run.skipped === undefined) await refuseHiddenGap(ask, replica, range, run)
    yield run.entries
    range = { from: run.next, to }
  }
}

function assertUnbroken(range: Range, run: Run): void {
  invariant(isUnbroken(range, run), 'a read of the log returns an unbroken run of positions')
}

/** COMPAT(0.9.0): its replicas pass over the positions that are truncated during a read. */
async function refuseHiddenGap(ask: Ask, replica: Pid, { from }: Range, run: Run): Promise<void> {
  if (run.entries.length === run.next - from) return
  const { begin } = await ask(replica, Positions, {})
  if (begin < run.next) return
  const { code, message, details } = truncatedRead(replica, from, begin)
  throw new CallError(code, message, errors[code].advice, details)
}
