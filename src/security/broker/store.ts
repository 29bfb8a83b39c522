/**
 * Changes the directory of an authority atomically. A change first writes the new state and the
 * contents of all other files into one file. If the command dies after that, the next one to read
 * the state writes the rest.
 */
import { dirname, join } from 'node:path'
import type { SyncFiles } from '../../adapters/storage/sync-files.ts'
import { systemFiles } from '../../adapters/storage/sync-files.ts'

/** Contents by path. Only `.creds` files and the keys of certificates are secret. */
export type Files = Readonly<Record<string, string>>

interface Unfinished {
  readonly unwritten?: Files
}

const stateFile = 'authority.json'

/** Undefined if there is none. */
export function readState<State extends object>(
  directory: string,
  disk: SyncFiles = systemFiles,
): State | undefined {
  const stored = load<State>(directory, disk)
  if (stored?.unwritten === undefined) return stored
  return changeState<State>(directory, (state) => ({ state: state as State, files: {} }), disk)
}

/** Simultaneous commands take turns. Returns the new state. */
export function changeState<State extends object>(
  directory: string,
  change: (state: State | undefined) => { readonly state: State; readonly files: Files },
  disk: SyncFiles = systemFiles,
): State {
  const unlock = disk.lock(join(directory, 'authority.lock'))
  try {
    const stored = load<State>(directory, disk)
    const { unwritten = {}, ...former } = stored ?? {}
    const { state, files } = change(stored && (former as State))
    const all = { ...unwritten, ...files }
    save(directory, { ...state, unwritten: all }, disk)
    for (const [path, text] of Object.entries(all)) {
      disk.makeDirectory(dirname(join(directory, path)), 0o700)
      if (path.endsWith('.creds')) disk.write(join(directory, path), text, 0o600)
      else disk.rewrite(join(directory, path), text, path.endsWith('key.pem') ? 0o600 : 0o644)
    }
    save(directory, state, disk)
    return state
  } finally {
    unlock()
  }
}

/** Empty if the directory has no such file. */
export function readIn(directory: string, path: string, disk: SyncFiles = systemFiles): string {
  const file = join(directory, path)
  return disk.exists(file) ? disk.read(file) : ''
}

function load<State>(directory: string, disk: SyncFiles): (State & Unfinished) | undefined {
  try {
    return JSON.parse(disk.read(join(directory, stateFile)))
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined
    throw error
  }
}

function save(directory: string, state: object, disk: SyncFiles): void {
  disk.write(join(directory, stateFile), `${JSON.stringify(state, undefined, 2)}\n`, 0o600)
}
