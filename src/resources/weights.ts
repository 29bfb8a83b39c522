/** Parses weights of roles: `eng=2`, `eng=2,ops=0.5`. */
import { err, ok, type Result } from '../../protocol/result.ts'

/** A comma ends a pair only after its weight, because names of roles may contain commas. */
const separator = /(?<==[^=,]*),/

/** Weights by role. A text may have several pairs, and the last one of a role wins. */
export function parseWeights(texts: readonly string[]): Result<ReadonlyMap<string, number>> {
  const weights = new Map<string, number>()
  const pairs = texts.flatMap((text) => text.split(separator)).map((pair) => pair.trim())
  for (const pair of pairs.filter((each) => each !== '')) {
    const [, role, text] = /^(.+)=([^=]+)$/.exec(pair) ?? []
    const weight = Number(text)
    if (role === undefined || !(weight > 0) || !Number.isFinite(weight)) {
      return err(`'${pair}' must be ROLE=WEIGHT with a weight above 0, as in eng=2`)
    }
    weights.set(role.trim(), weight)
  }
  return ok(weights)
}
