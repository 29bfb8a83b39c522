/**
 * Bounds the answers that a host has made and their callers have not received yet, wherever they wait: for a commit,
 * in a socket or in the broker. Beyond the bound, the host turns requests away, and their callers send them again.
 *
 * Messages between two actors keep their order. So a caller that answers a ping has received all earlier answers.
 */
import { PingCaller } from '../../../protocol/entities.ts'
import { failure } from '../../../protocol/errors.ts'
import { mebibyte } from '../../../src/base/bytes.ts'
import type { AskError, Context, Pid } from '../../../src/runtime/index.ts'

const HOST_BYTES_MAX = 32 * mebibyte
/** Far below the limit of the host, so that a slow caller does not stop the others. */
const CALLER_BYTES_MAX = 4 * mebibyte
/** Smaller answers do not count. The host's limit on requests bounds them. */
const ANSWER_BYTES_MIN = 2048
/** Callers are pinged each time the host has sent this much. */
const PING_BYTES = mebibyte
const PING_MS = 5_000

/** The refusal of an attempt that has had no effect, and never will. */
export function turnedAway(entity: string, reason: string): AskError {
  return failure('ENTITY_UNAVAILABLE', { entity, reason, has_no_effect: true })
}

export class AnswerBudget {
  readonly #cx: Context
  readonly #unreceived = new BytesByCaller()
  /** The part of that which was sent after the last ping. */
  #sent = new BytesByCaller()

  constructor(cx: Context) {
    this.#cx = cx
  }

  hasRoomFor(caller: Pid): boolean {
    const { total, callers } = this.#unreceived
    return total < HOST_BYTES_MAX && (callers.get(caller) ?? 0) < CALLER_BYTES_MAX
  }

  reserve(caller: Pid, bytes: number): void {
    if (bytes >= ANSWER_BYTES_MIN) this.#unreceived.add(caller, bytes)
  }

  /** A reserved answer is sent or dropped in this turn. */
  release(caller: Pid, bytes: number): void {
    if (bytes >= ANSWER_BYTES_MIN) this.#sent.add(caller, bytes)
  }

  /** Called at the end of each turn of the host. */
  flush(): void {
    if (this.#sent.total < PING_BYTES) return
    // Any outcome counts: callers of release 0.5.0 refuse the ping, and others may have ended.
    for (const [caller, bytes] of this.#sent.callers)
      this.#cx.ask(caller, PingCaller, {}, { timeoutMs: PING_MS }, () =>
        this.#unreceived.add(caller, -bytes),
      )
    this.#sent = new BytesByCaller()
  }
}

class BytesByCaller {
  readonly callers = new Map<Pid, number>()
  total = 0

  add(caller: Pid, bytes: number): void {
    const own = (this.callers.get(caller) ?? 0) + bytes
    if (own === 0) this.callers.delete(caller)
    else this.callers.set(caller, own)
    this.total += bytes
  }
}
