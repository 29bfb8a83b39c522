/** The field `each`: a list with one line for each task of a run. Pure. */
import { createHash } from 'node:crypto'
import { sentFileAddress } from '../../protocol/work/files.ts'
import { singleQuoted } from '../base/input/shell.ts'
import type { JobDocument } from './job-spec.ts'

/** A line becomes a variable of its task. */
export const LINE_LENGTH_MAX = 4096
export const PLACEHOLDER = '{}'

/** A list as the scheduler gets it. */
export interface LineList {
  readonly address: string
  readonly sha256: string
  readonly data: Uint8Array
  readonly count: number
}

export function listOf(lines: readonly string[]): LineList {
  const data = Buffer.from(`${lines.join('\n')}\n`)
  const sha256 = createHash('sha256').update(data).digest('hex')
  return { address: sentFileAddress(sha256, 'list.txt'), sha256, data, count: lines.length }
}

/** The document with a task for each line. */
export function withList(
  document: JobDocument,
  { address, count }: LineList,
  placeholder = PLACEHOLDER,
): JobDocument {
  // With an earlier list, the command already refers to the line. Any `{}` left in it is its own.
  const command =
    document.each === undefined ? withItem(document.command, placeholder) : document.command
  return { ...document, each: address, count, ...(command !== undefined && { command }) }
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
