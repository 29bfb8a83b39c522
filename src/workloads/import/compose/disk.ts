/** Reads the files that a Compose file names. */
import { createHash } from 'node:crypto'
import { lstatSync, readdirSync, readFileSync, statSync } from 'node:fs'
import { homedir } from 'node:os'
import { join, relative, resolve } from 'node:path'
import { decodeText } from '../../../base/input/file-text.ts'
import { FILE_BYTES_MAX } from '../../limits.ts'
import { ComposeError, type Findings, type Location, type Value } from './value.ts'
import { type EnvFileOptions, parseEnvFile } from './variables.ts'

/** The absolute form of a path in a value. */
export function pathOf(value: Value, path = value.text()): string {
  return resolve(value.at.directory, path.replace(/^~(?=\/|$)/, homedir()))
}

/** For messages: relative to the current directory if it is below that. */
export function shownPath(path: string): string {
  const short = relative('.', path) || '.'
  return short.startsWith('..') ? resolve(path) : short
}

/** @param at the place that names the file */
export function bytesOf(path: string, at: Location): Buffer {
  const refusal = (why: string) => new ComposeError(at, `names ${shownPath(path)}, which ${why}`)
  try {
    const found = statSync(path, { throwIfNoEntry: false })
    if (found === undefined) throw refusal('does not exist')
    if (!found.isFile()) throw refusal('is not a file')
    if (found.size > FILE_BYTES_MAX) throw refusal('is too large')
    return readFileSync(path)
  } catch (error) {
    throw error instanceof ComposeError
      ? error
      : refusal(`cannot be read: ${(error as Error).message}`)
  }
}

/** An error of the text or syntax of a file, which begins with its line if it has one. */
export function unreadable(path: string, message: string): ComposeError {
  const [, line = 1, problem = message] = /^line (\d+)[:,]? (.*)$/s.exec(message) ?? []
  return new ComposeError({ file: shownPath(path), line: Number(line), path: [] }, problem)
}

export function fileTextOf(path: string, at: Location): string {
  const text = decodeText(bytesOf(path, at))
  if (!text.ok) throw unreadable(path, text.error)
  return text.value
}

export function readEnvFile(
  path: string,
  at: Location,
  findings: Findings,
  options: Omit<EnvFileOptions, 'onUnset'>,
): Map<string, string> {
  const text = fileTextOf(path, at)
  const lineAt = (line: number) => ({ file: shownPath(path), line, path: [] })
  const values = parseEnvFile(text, {
    ...options,
    onUnset: (name, line) => findings.warnOfUnset(lineAt(line), name),
  })
  if (values.ok) return values.value
  throw new ComposeError(lineAt(values.error.line), values.error.problem)
}

export interface FoundFile {
  readonly path: string
  readonly bytes: number
}

/** The files at or below a path, by name. Links to folders are not followed. */
export function* filesAt(path: string, skipped?: RegExp): Generator<FoundFile> {
  const found = statSync(path, { throwIfNoEntry: false })
  if (found?.isFile()) yield { path, bytes: found.size }
  if (!found?.isDirectory()) return
  for (const name of readdirSync(path).sort()) {
    const inner = join(path, name)
    const isLinkedFolder =
      lstatSync(inner).isSymbolicLink() && statSync(inner, { throwIfNoEntry: false })?.isDirectory()
    if (!skipped?.test(name) && !isLinkedFolder) yield* filesAt(inner, skipped)
  }
}

/** False if this user cannot tell, as below a folder that an instance has closed. */
export function isMissing(path: string): boolean {
  try {
    return statSync(path, { throwIfNoEntry: false }) === undefined
  } catch {
    return false
  }
}

/** Also true if it is missing, or has only the files that keep it in Git. */
export function isEmptyFolder(path: string): boolean {
  try {
    return filesAt(path, /^\.(?:git)?(?:keep|ignore)$/).next().done === true
  } catch {
    // Data of another user.
    return false
  }
}

const CONFIGURATION_BYTES_MAX = 2 ** 20

/**
 * Changes when a program must restart to see a mounted file: programs read their configuration once,
 * and a mount keeps showing a file that an editor has replaced. Empty for a folder.
 */
export function fingerprintOf(path: string): string {
  try {
    const found = statSync(path)
    if (!found.isFile()) return ''
    const isSmall = found.size <= CONFIGURATION_BYTES_MAX && !/\.(?:log|db|sqlite3?)$/.test(path)
    const bytes = isSmall ? readFileSync(path) : undefined
    // With the number of the file, so that the label does not give away a short password.
    const hash = createHash('sha256').update(`${found.ino} ${found.birthtimeMs}`)
    if (bytes?.includes(0) === false) hash.update(bytes)
    return hash.digest('hex').slice(0, 12)
  } catch {
    // Only the agent needs to read it.
    return ''
  }
}

const SEARCHED = { files: 500, bytes: 64 * 1024 }
const UNSEARCHED =
  /^(?:\.git|\.venv|node_modules|vendor|target|dist|build)$|\.md$|compose.*\.ya?ml$/

/** The small files at or below a path, to search for addresses. What cannot be read is left out. */
export function textsAt(path: string): string[] {
  const texts: string[] = []
  try {
    for (const file of filesAt(path, UNSEARCHED)) {
      if (file.bytes <= SEARCHED.bytes) texts.push(readFileSync(file.path, 'latin1'))
      if (texts.length === SEARCHED.files) break
    }
  } catch (error) {
    if (!('errno' in (error as Error))) throw error
  }
  return texts
}
