/**
 * Decides whether an entity must be stored although its first turn has changed nothing. A question
 * is a message that leaves the snapshot as it is.
 *
 * A question to an id that does not exist creates the entity only for that turn, and stores
 * nothing. Otherwise any caller could fill the replicated state by asking for made-up ids. That is
 * safe only if the entity would give the same answer when it is created again. A counter that
 * starts at 0 answers 0 each time, and need not be stored. A session that starts with a random
 * token must be stored once it has told the token, or the next question would get another token.
 *
 * To tell the two apart, this file creates twins: throwaway copies of the entity, which are created
 * at another time and with other random numbers, and then get the same message.
 */
import type { Context, Random } from '../../../../src/runtime/index.ts'
import type { MessageEvent } from '../../define/messages.ts'
import { type Logic, Turn, type TurnEnvironment } from '../../define/turn.ts'
import { decodeData, encodeData } from '../../store/data.ts'
import { emptyRecord, isSame } from '../../store/record.ts'

/**
 * How much later a twin is created: 1 year, 1 month, 2 days, 13 hours, 1 minute, 1 second and 1 ms.
 * The shift is meant to change every field of a date, so that an entity which keeps only the month
 * or the hour of its creation differs from its twin too.
 */
const LATER_MS = Date.UTC(1971, 1, 3, 13, 1, 1, 1)
/**
 * Only the first 8 draws of a twin are extreme. From the ninth on, draws are real, so that a loop
 * which draws until it gets another number ends.
 */
const EXTREME_DRAWS = 8
/**
 * What each of the up to 4 twins gets when it draws a random number. Two real draws from a small
 * range may be equal, but the two ends of the range differ. Example: the entity has rolled a 1 with
 * a die. A real draw gives 1 again in one case of 6, but the `highest` twin always rolls a 6.
 */
const DRAW_MODES = ['real', 'lowest', 'highest', 'real'] as const

type DrawMode = (typeof DRAW_MODES)[number]

/**
 * Whether the first turn of an entity may have told something, in its answer or in a message to an
 * actor, that depends on the time or the random numbers of the entity's creation. If so, the entity
 * must be stored. In doubt the result is true, because a needless record does less harm than an
 * answer that changes.
 *
 * Example: an entity starts with a deadline of now + 60 s. A twin that is asked for the deadline
 * answers with another time, so the result is true. A twin that is asked for its number of items
 * answers 0, like the entity, so the result is false.
 * @param turn the first turn, which has left the initial snapshot unchanged
 */
export function revealsCreation(
  turn: Turn,
  message: MessageEvent,
  logic: Logic,
  env: TurnEnvironment,
): boolean {
  // A turn that has told nothing cannot be contradicted later.
  if (turn.sent.length === 0 && !hasContent(turn.answer)) return false
  let hasVaried = false
  try {
    for (const drawMode of DRAW_MODES) {
      let shiftMs = LATER_MS
      const random = new TwinRandom(env.cx.random, drawMode)
      const cx: Pick<Context, 'now' | 'newId' | 'random' | 'log'> = {
        now: () => turn.nowMs + shiftMs,
        newId: () => env.cx.newId(),
        random,
        log: () => {},
      }
      const twin = new Turn(turn.self, emptyRecord(0), { ...env, cx: cx as Context })
      Object.assign(twin, { request: turn.request, from: turn.from })
      logic.create(twin, message)
      const hasDrawn = random.draws > 0
      const isOther = !isSame(twin.snapshot, turn.snapshot)
      hasVaried ||= isOther
      // Only the creation is shifted. The message arrives at the real time, so that an answer which
      // merely reads the clock does not count as a difference.
      shiftMs = 0
      if (isOther) logic.take(twin, message)
      if (isOther && !tellTheSame(twin, turn)) return true
      // The modes differ only in their draws, so without a draw, further twins would be equal.
      if (!hasDrawn) return false
    }
  } catch {
    // The real first turn did not throw, so a twin that throws differs from the entity.
    return true
  }
  // The creation draws random numbers, yet all 4 twins equal the entity. Such a draw may decide
  // something rare, such as a prize for 1 entity in 1,000, which the answer may show.
  return !hasVaried
}

/** Whether two turns have the same answer, and have sent the same messages to the same actors. */
function tellTheSame(a: Turn, b: Turn): boolean {
  const told = ({ answer, sent }: Turn) =>
    encodeData([answer, sent.map(([to, { name }, body]) => [to, name, body])])
  return isSame(told(a), told(b))
}

/** The random numbers of one twin. `draws` shows whether the entity's code has asked for any. */
class TwinRandom implements Random {
  draws = 0
  readonly #real: Random
  readonly #drawMode: DrawMode

  constructor(real: Random, drawMode: DrawMode) {
    this.#real = real
    this.#drawMode = drawMode
  }

  next = (): number => this.#extreme(1 - Number.EPSILON) ?? this.#real.next()

  int = (bound: number): number => this.#extreme(bound - 1) ?? this.#real.int(bound)

  bytes = (length: number): Uint8Array => {
    const byte = this.#extreme(255)
    return byte === undefined ? this.#real.bytes(length) : new Uint8Array(length).fill(byte)
  }

  uuid = (): string => {
    this.draws++
    return this.#real.uuid()
  }

  /** Counts a draw. Returns the lowest or the highest value, or undefined if the draw is real. */
  #extreme(highest: number): number | undefined {
    if (++this.draws > EXTREME_DRAWS || this.#drawMode === 'real') return undefined
    return this.#drawMode === 'highest' ? highest : 0
  }
}

/** Whether an answer tells anything: an error or a value does, but an empty success does not. */
function hasContent(answer: Turn['answer']): boolean {
  if (!answer) return false
  const { ok, value } = decodeData(answer) as { ok: boolean; value?: unknown }
  return !ok || value !== undefined
}
