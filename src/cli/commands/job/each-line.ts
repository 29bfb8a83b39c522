import { usage } from '../../../base/command-error.ts'
import { readText } from '../../../base/input/read-text.ts'
import { singleQuoted } from '../../../base/input/shell.ts'
import { COUNT_MAX, type JobDocument } from '../../../workloads/spec.ts'

/** A line becomes a variable of its task. */
const LINE_LENGTH_MAX = 4096
export const PLACEHOLDER = '{}'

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

/**
 * Replaces the placeholder, unless it is empty, with a reference to the variable that has the task's line. The line itself never becomes
 * part of a shell command, so it may contain any character.
 */
export function withItem(
  command: JobDocument['command'],
  placeholder = PLACEHOLDER,
): JobDocument['command'] {
  if (placeholder === '') return command
  if (typeof command === 'string') return inShellLine(command, placeholder)
  if (!command?.some((word) => word.includes(placeholder))) return command
  const isShell = command.some((word) => /^(?:.*\/)?(?:ba|da|z|k)?sh$/.test(word))
  const words = command.map((word, index) =>
    isShell && /^-[a-z]*c$/.test(command[index - 1] ?? '') ? inShellLine(word, placeholder) : word,
  )
  return `exec ${words.map((word) => shellWord(word, placeholder)).join(' ')}`
}

function shellWord(word: string, placeholder: string): string {
  const quoted = (text: string) => (/^[\w@%+:,./-]*$/.test(text) ? text : singleQuoted(text))
  return word.split(placeholder).map(quoted).join('"$MESETA_ITEM"') || "''"
}

/** Inside each kind of quotes. */
const references: Readonly<Record<string, string>> = {
  '"': `\${MESETA_ITEM}`,
  "'": `'"$MESETA_ITEM"'`,
}

function inShellLine(line: string, placeholder: string): string {
  // The open quotes and command substitutions, in which quoting begins anew.
  const open: string[] = []
  const literal = RegExp.escape(placeholder)
  return line.replaceAll(new RegExp(String.raw`${literal}|\\.|\$\(|["'()]`, 'gs'), (token) => {
    const quote = open.at(-1)
    if (token === placeholder) return references[quote ?? ''] ?? '"$MESETA_ITEM"'
    if (quote === "'") {
      // A backslash means nothing here.
      if (token.endsWith("'")) open.pop()
    } else if (token === quote) open.pop()
    else if (token === '$(' || (token === '(' && quote !== '"')) open.push(')')
    else if (token === '"' || (token === "'" && quote !== '"')) open.push(token)
    return token
  })
}
