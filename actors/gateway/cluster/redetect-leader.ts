/** Notices that the leading master has ended, which it does not announce. */
import { Detect } from '../../../protocol/master/detector.ts'
import type { Context, Pid } from '../../../src/runtime/index.ts'

/** Looks for the leader again if it did not answer a call. */
export function redetectLeader(
  detector: Pid,
  { code }: { readonly code: string },
  cx: Context,
): void {
  if (code === 'NO_RESPONDERS' || code === 'TIMEOUT') cx.send(detector, Detect, {})
}
