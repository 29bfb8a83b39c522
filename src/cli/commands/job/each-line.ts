import { usage } from '../../../base/command-error.ts'
import { readText } from '../../../base/input/read-text.ts'
import { LINE_LENGTH_MAX } from '../../../workloads/each-line.ts'
import { COUNT_MAX } from '../../../workloads/spec.ts'

/**
 * The lines of a file that are not blank; `-` is standard input.
 * @throws CommandError USAGE
 */
export function readList(path: string): string[] {
  const wrong = (problem: string) =>
    usage(`--each: ${path === '-' ? 'standard input' : path}: ${problem}`)
  const text = readText(path === '-' ? 0 : path)
  if (!text.ok) throw wrong(text.error)
  const all = text.value.split('\n')
  const long = all.findIndex(({ length }) => length > LINE_LENGTH_MAX)
  if (long >= 0) throw wrong(`line ${long + 1} has more than ${LINE_LENGTH_MAX} characters`)
  const lines = all.filter((line) => line.trim() !== '')
  if (lines.length === 0) throw wrong('the list is empty')
  if (lines.length > COUNT_MAX) throw wrong(`${lines.length} lines; the limit is ${COUNT_MAX}`)
  return lines
}
