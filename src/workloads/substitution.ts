/**
 * Variables in the files of a task: `${NAME}`, and `${NAME:-default}`. A `$` without a brace stays,
 * because nginx and shells use it themselves, and `$${` stands for `${`. It works on bytes, so the
 * rest of a file keeps its encoding and its line ends.
 */
import { err, ok, type Result } from '../../protocol/result.ts'
import { FILES_BYTES_MAX, type PackedEntry } from '../../protocol/work/task-files.ts'
import { nearest } from '../base/input/suggestions.ts'

const reference = /\$\$\{|\$\{(?:([A-Za-z_]\w*)(?::-((?:(?!\$\{)[^}\n])*))?\})?/g

export interface Variables {
  valueOf(name: string): string | undefined
  /** To suggest one for a typo. */
  readonly names: readonly string[]
}

export function isBinary(data: Uint8Array): boolean {
  return data.includes(0)
}

/**
 * For a file, or the text files of a folder. The error follows the path of that file or folder, as in
 * `/app.conf:3: ...`. It never contains a value.
 */
export function substituteAll(
  entries: readonly PackedEntry[],
  variables: Variables,
): Result<PackedEntry[]> {
  const all: PackedEntry[] = []
  let room = 2 * FILES_BYTES_MAX
  for (const entry of entries) {
    const { path, data } = entry
    if (data === undefined || isBinary(data)) {
      if (path === '' && data !== undefined)
        return err(': variables can be substituted only in text; save the file as UTF-8')
      all.push(entry)
      continue
    }
    const done = substitute(data, variables, room)
    if (!done.ok) return err(`${path && `/${path}`}:${done.error}`)
    room -= done.value.length
    all.push({ ...entry, data: done.value })
  }
  return ok(all)
}

function substitute(data: Uint8Array, variables: Variables, room: number): Result<Uint8Array> {
  const text = Buffer.from(data).toString('latin1')
  const pieces: Uint8Array[] = []
  let at = 0
  let growth = 0
  for (const { 0: whole, 1: name, 2: fallback, index } of text.matchAll(reference)) {
    const refuse = (problem: string) =>
      err(`${text.slice(0, index).split('\n').length}: ${problem}`)
    if (whole === '${') return refuse(`\${ must begin \${NAME} or \${NAME:-default}; ${toKeep}`)
    const value = name === undefined ? '${' : variables.valueOf(name)
    if (value === undefined && fallback === undefined)
      return refuse(unknown(name as string, variables))
    const piece = value ? Buffer.from(value) : Buffer.from(fallback ?? '', 'latin1')
    growth += piece.length
    if (growth > room) return refuse('the values make the file too large')
    pieces.push(data.subarray(at, index), piece)
    at = index + whole.length
  }
  return ok(Buffer.concat([...pieces, data.subarray(at)]))
}

const toKeep = 'to keep it as text, write $${'

function unknown(name: string, { names }: Variables): string {
  const near = nearest(name, names)
  const advice =
    near === undefined ? `add it to env, or ${toKeep}${name}}` : `did you mean ${near}?`
  return `the task has no variable ${name}; ${advice}`
}
