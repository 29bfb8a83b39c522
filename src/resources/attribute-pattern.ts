/** Patterns for the attributes of agents. */
import { ok, type Result } from '../../protocol/result.ts'
import { compilePattern, type Pattern } from '../base/input/regex.ts'
import { formatValue, parseValue } from './value-text.ts'

/**
 * An agent's `version:1.10` is a number, as in Mesos, and its text is `1.1`. So a number also matches
 * in that form, whether or not its point is escaped.
 */
export function attributePattern(source: string): Result<Pattern, string> {
  const compiled = compilePattern(source)
  const parsed = parseValue(source.replace('\\.', '.'))
  if (!compiled.ok || !parsed.ok || parsed.value.type !== 'SCALAR') return compiled
  const number = formatValue(parsed.value)
  return ok((text) => text === number || compiled.value(text))
}
