/**
 * Bounds the answers that a host has made and their callers have not received yet, wherever those
 * answers wait: for a commit, in a socket or in the broker. Without a bound, small requests for
 * large answers could fill the memory of the node or of the broker. Beyond the bound, the host
 * turns requests away, and their callers send the requests again.
 *
 * Messages between two actors keep their order. So a caller that answers a ping has received all
 * earlier answers. The bytes of an answer thus pass three steps: `reserve` counts them, `release`
 * notes that they are sent, and the end of the ping from `flush` takes them off the count.
 *
 * Example: a caller has 4 unreceived answers of 1 MiB, so its fifth request is turned away. Once
 * the caller has answered the ping that followed those answers, its requests are taken again.
 */
import { PingCaller } from '../../../../protocol/entities/index.ts'
import { failure } from '../../../../protocol/errors.ts'
import { mebibyte } from '../../../../src/base/bytes.ts'
import type { AskError, Context, Pid } from '../../../../src/runtime/index.ts'

/** With this many unreceived bytes in all, the host turns away the requests of every caller. */
const HOST_BYTES_MAX = 32 * mebibyte
/**
 * The limit for one caller. It is far below the limit of the host, so that a slow caller does not
 * stop the others: that takes 8 slow callers with 4 MiB each.
 */
const CALLER_BYTES_MAX = 4 * mebibyte
/**
 * Smaller answers, such as one of 100 bytes, do not count, and so cause no pings. The host's limit
 * on requests bounds those answers.
 */
const ANSWER_BYTES_MIN = 2048
/** Each time the host has sent this much to all callers together, it pings those callers. */
const PING_BYTES = mebibyte
/** The time-out of a ping. After this time, the answers before the ping count as received. */
const PING_MS = 5_000

/**
 * The refusal of an attempt (one try of a request) that has had no effect, and never will. The
 * caller may therefore safely send the request again.
 */
export function turnedAway(entity: string, reason: string): AskError {
  return failure('ENTITY_UNAVAILABLE', { entity, reason, has_no_effect: true })
}

export class AnswerBudget {
  readonly #cx: Context
  /** The answers that are reserved, and that no ping has confirmed yet. */
  readonly #unreceived = new BytesByCaller()
  /** The part of `#unreceived` that was sent after the last pings. */
  #sent = new BytesByCaller()

  constructor(cx: Context) {
    this.#cx = cx
  }

  /**
   * Whether the host may take another request of this caller. The size of the answer is not known
   * yet, so the count may pass a limit: a caller with 3.9 MiB still gets an answer of 1 MiB.
   */
  hasRoomFor(caller: Pid): boolean {
    const { total, callers } = this.#unreceived
    return total < HOST_BYTES_MAX && (callers.get(caller) ?? 0) < CALLER_BYTES_MAX
  }

  /** Counts an answer as soon as a turn has made it, which is before the commit. */
  reserve(caller: Pid, bytes: number): void {
    if (bytes >= ANSWER_BYTES_MIN) this.#unreceived.add(caller, bytes)
  }

  /**
   * Notes that a reserved answer is sent or dropped in this turn of the host. The answer still
   * counts until the next ping to its caller has ended.
   */
  release(caller: Pid, bytes: number): void {
    if (bytes >= ANSWER_BYTES_MIN) this.#sent.add(caller, bytes)
  }

  /**
   * Pings the callers once enough is sent. The host calls this at the end of each of its turns, so
   * each ping follows the answers that it confirms. Example: after 600 KiB to caller A, nobody is
   * pinged. After another 600 KiB to caller B, both callers are pinged.
   */
  flush(): void {
    if (this.#sent.total < PING_BYTES) return
    // Any outcome of the ping frees the bytes, or else they would count for ever for a caller
    // that has ended.
    for (const [caller, bytes] of this.#sent.callers)
      this.#cx.ask(caller, PingCaller, {}, { timeoutMs: PING_MS }, () =>
        this.#unreceived.add(caller, -bytes),
      )
    this.#sent = new BytesByCaller()
  }
}

/** A count of bytes for each caller, and their sum. A caller whose count reaches 0 is forgotten. */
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
