/**
 * Regular expressions whose authors are not trusted. RE2 matches in time proportional to the lengths of pattern
 * and text, where JavaScript's own engine may take exponential time. Mesos uses RE2 as well.
 */
import { RE2JS } from 're2js'
import { err, ok, type Result } from '../../../protocol/result.ts'

/** Whether the whole text matches. */
export type Pattern = (text: string) => boolean

const SOURCE_LENGTH_MAX = 500
/**
 * Maximum number of instructions in a compiled pattern. Each may be tried at each character of a
 * text.
 */
const PROGRAM_SIZE_MAX = 2_000

/**
 * Compiles a pattern in RE2's syntax, or says in a sentence why not.
 *
 * @example
 * const pattern = compilePattern('r[0-9]+')
 * pattern.ok && pattern.value('r12') // true
 */
export function compilePattern(source: string): Result<Pattern, string> {
  if (source.length > SOURCE_LENGTH_MAX) {
    return err(`the pattern has ${source.length} characters; the limit is ${SOURCE_LENGTH_MAX}`)
  }
  try {
    const compiled = RE2JS.compile(source)
    const size = compiled.programSize()
    if (size > PROGRAM_SIZE_MAX) {
      return err(`the pattern compiles to ${size} instructions; the limit is ${PROGRAM_SIZE_MAX}`)
    }
    return ok((text) => compiled.matches(text))
  } catch (error) {
    return err((error as Error).message.replace('error parsing regexp: ', ''))
  }
}

/** The number of instructions of a valid pattern, which decides what compiling and matching cost. */
export function programSizeOf(source: string): number {
  return RE2JS.compile(source).programSize()
}

/** The pattern that matches only this text. */
export function literalPattern(text: string): string {
  return RE2JS.quote(text)
}
