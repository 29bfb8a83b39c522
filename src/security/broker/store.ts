/**
 * Changes the directory of an authority atomically. A change first writes the new state and the
 * contents of all other files into one file. If the command dies after that, the next one to read
 * the state writes the rest.
 */
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { MesetaError } from '../../../protocol/errors.ts'
import { rewrite, writeWhole } from '../../adapters/storage/whole-file.ts'

/** Contents by path. Only `.creds` files and the keys of certificates are secret. */
export type Files = Readonly<Record<string, string>>

interface Unfinished {
  readonly unwritten?: Files
}

const stateFile = 'authority.json'
/** How long to wait for other commands, ms. */
const lockTimeoutMs = 10_000
const lockPollMs = 20

/** Undefined if there is none. */
export function readState<State extends object>(directory: string): State | undefined {
  const stored = load<State>(directory)
  if (stored?.unwritten === undefined) return stored
  return changeState<State>(directory, (state) => ({ state: state as State, files: {} }))
}

/** Simultaneous commands take turns. Returns the new state. */
export function changeState<State extends object>(
  directory: string,
  change: (state: State | undefined) => { readonly state: State; readonly files: Files },
): State {
  const unlock = lock(join(directory, 'authority.lock'))
  try {
    const stored = load<State>(directory)
    const { unwritten = {}, ...former } = stored ?? {}
    const { state, files } = change(stored && (former as State))
    const all = { ...unwritten, ...files }
    save(directory, { ...state, unwritten: all })
    for (const [path, text] of Object.entries(all)) {
      mkdirSync(dirname(join(directory, path)), { recursive: true, mode: 0o700 })
      if (path.endsWith('.creds')) writeWhole(join(directory, path), text, 0o600)
      else rewrite(join(directory, path), text, path.endsWith('key.pem') ? 0o600 : 0o644)
    }
    save(directory, state)
    return state
  } finally {
    unlock()
  }
}

function load<State>(directory: string): (State & Unfinished) | undefined {
  try {
    return JSON.parse(readFileSync(join(directory, stateFile), 'utf8'))
  } catch (error) {
    if (codeOf(error) === 'ENOENT') return undefined
    throw error
  }
}

function save(directory: string, state: object): void {
  writeWhole(join(directory, stateFile), `${JSON.stringify(state, undefined, 2)}\n`, 0o600)
}

/**
 * Returns a function that releases the lock. If the owner has died, the lock is removed. Commands
 * do that one at a time and check again first: another may just have replaced it with its own.
 */
function lock(path: string): () => void {
  const pause = new Int32Array(new SharedArrayBuffer(4))
  for (let waitedMs = 0; ; waitedMs += lockPollMs) {
    try {
      writeFileSync(path, `${process.pid}\n`, { flag: 'wx', mode: 0o600 })
      return () => rmSync(path, { force: true })
    } catch (error) {
      if (codeOf(error) !== 'EEXIST') throw error
    }
    if (hasDeadOwner(path)) {
      const unlock = lock(`${path}.dead`)
      try {
        if (hasDeadOwner(path)) rmSync(path, { force: true })
      } finally {
        unlock()
      }
    } else if (waitedMs >= lockTimeoutMs) {
      const problem = `process ${ownerOf(path) ?? 'unknown'} has held ${path} for long: wait for it, or remove the file if that is not a meseta command`
      throw new MesetaError('CONFLICT', { problem })
    }
    Atomics.wait(pause, 0, 0, lockPollMs)
  }
}

function hasDeadOwner(path: string): boolean {
  const owner = ownerOf(path)
  return owner !== undefined && !isAlive(owner)
}

/** Undefined while it is being written, or if it is gone. */
function ownerOf(path: string): number | undefined {
  try {
    return Number.parseInt(readFileSync(path, 'utf8'), 10) || undefined
  } catch {
    return undefined
  }
}

function isAlive(pid: number): boolean {
  try {
    return process.kill(pid, 0)
  } catch (error) {
    return codeOf(error) === 'EPERM'
  }
}

function codeOf(error: unknown): string | undefined {
  return (error as NodeJS.ErrnoException).code
}
