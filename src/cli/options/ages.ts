import { usage } from '../../base/command-error.ts'
import { parseDuration } from '../../terminal/times.ts'

/**
 * A duration that decides when work is ended or removed, in milliseconds. It needs a unit: someone who
 * writes 7 hardly means seconds.
 * @throws CommandError USAGE
 */
export function parseAge(given: string, flag: string): number {
  const number = given.trim()
  if (Number(number) > 0)
    throw usage(`${flag} ${number} needs a unit, as in ${number}m, ${number}h or ${number}d`)
  return parseDuration(given, flag)
}
