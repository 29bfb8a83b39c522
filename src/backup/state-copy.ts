/** Saves one running state to a file, and restores it. Only names and a few pages are in memory. */
import { createReadStream, rmSync } from 'node:fs'
import { type FileHandle, open, rename, stat } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { pipeline } from 'node:stream/promises'
import {
  BATCH_BYTES,
  CommitVariables,
  FetchVariable,
  NAMES_MAX,
  RESTORING,
} from '../../protocol/state/index.ts'
import { syncToDisk } from '../adapters/storage/whole-file.ts'
import { CommandError, codeOf, usage } from '../base/command-error.ts'
import { onStopSignals } from '../base/signals.ts'
import type { RemoteState } from '../cluster/states.ts'
import {
  decodeState,
  encodeState,
  type NamedValue,
  type Origin,
  originOfState,
} from './state-file.ts'
import type { StateReader } from './state-reading.ts'

const commitsMax = 8
const restoreAgain = 'Its entities stay stopped. Run "meseta store restore" again.'

/** Resolves with the number of variables. `-` is standard output. */
export async function saveState(
  reader: StateReader,
  path: string,
  origin?: Origin,
): Promise<number> {
  const draft = `${path}.${crypto.randomUUID().slice(0, 8)}.tmp`
  // A slow reader of the output would let the snapshot expire.
  const file = await (path === '-' ? scratchFile() : open(draft, 'ax', 0o600))
  try {
    const count = await untilSignal(writeSnapshot(reader, file, origin))
    if (path === '-') {
      const bytes = file.createReadStream({ start: 0, autoClose: false })
      await pipeline(bytes, process.stdout, { end: false })
      bytes.destroy()
    } else {
      await file.sync()
      await rename(draft, path)
      syncToDisk(dirname(path))
    }
    return count
  } finally {
    rmSync(draft, { force: true })
    await file.close()
  }
}

function writeSnapshot(reader: StateReader, file: FileHandle, origin?: Origin): Promise<number> {
  return reader.read(async (pages) => {
    await file.truncate()
    for await (const bytes of encodeState(pages, origin)) await file.appendFile(bytes)
  })
}

export interface SavedFile {
  readonly origin?: Origin | undefined
  readonly names: ReadonlySet<string>
  variables(): Iterable<NamedValue>
}

/** Calls `use` once the whole file has been checked. `-` is standard input. */
export async function withSavedFile<T>(
  path: string,
  use: (saved: SavedFile) => Promise<T>,
): Promise<T> {
  const found = path === '-' ? undefined : await stat(path).catch(unreadable)
  if (found?.isDirectory()) throw usage(`${path} is a directory`)
  const file = await (found?.isFile() ? open(path).catch(unreadable) : scratchFile())
  try {
    // A pipe can be read only once.
    if (!found?.isFile())
      for await (const bytes of found ? createReadStream(path) : process.stdin)
        await file.appendFile(bytes)
    const title = found ? path : 'the input'
    const variables = () => decodeState(file.fd, title)
    const names = new Set(Array.from(variables(), ({ name }) => name))
    return await use({ origin: originOfState(file.fd, title), names, variables })
  } finally {
    await file.close()
  }
}

/** Makes the variables of the state equal to the saved ones. */
export async function restoreState(
  state: RemoteState,
  saved: SavedFile,
  force: boolean,
): Promise<void> {
  const wasInterrupted = (await state.ask(FetchVariable, { name: RESTORING })).version !== ''
  const mayReplace = force || wasInterrupted
  if (!mayReplace && (await state.names('', { limit: 1 })).length > 0) throw occupied()
  const mark = { name: RESTORING, value: new Uint8Array() }
  const { version } = await state.ask(CommitVariables, { store: [mark] })
  // No commit that was delayed, or that another restore has overtaken, can then change anything.
  const expect = [{ name: RESTORING, version }]
  const commit = async (change: { store?: NamedValue[]; expunge?: string[] }) => {
    if ((await state.ask(CommitVariables, { expect, ...change })).conflicts.length > 0)
      throw new CommandError('CONFLICT', 'another restore has taken over')
  }
  const replace = async () => {
    const present = (await state.names('')).filter((name) => name !== RESTORING)
    if (present.length > 0 && !mayReplace) return false
    // First, so that the state never has more variables than before or after.
    const surplus = present.filter((name) => !saved.names.has(name))
    while (surplus.length > 0) await commit({ expunge: surplus.splice(0, NAMES_MAX) })
    const batches = batchesOf(saved.variables())
    const write = async () => {
      for (const store of batches) await commit({ store })
    }
    await Promise.all(Array.from({ length: commitsMax }, write))
    return true
  }
  const finish = async () => {
    const isReplaced = await replace()
    await commit({ expunge: [RESTORING] }).catch(async (error) => {
      // An attempt whose answer was lost may have removed it.
      if ((await state.ask(FetchVariable, { name: RESTORING })).version !== '') throw error
    })
    return isReplaced
  }
  const isReplaced = await untilSignal(finish()).catch((error: Error) => {
    if (codeOf(error) === 'CONFLICT') throw error
    const problem = `the state is only partly restored: ${error.message}`
    throw new CommandError(codeOf(error), problem, restoreAgain)
  })
  if (!isReplaced) throw occupied()
}

function* batchesOf(variables: Iterable<NamedValue>): Generator<NamedValue[]> {
  let batch = [] as NamedValue[]
  let bytes = 0
  for (const variable of variables) {
    batch.push(variable)
    bytes += variable.name.length + variable.value.length
    if (bytes < BATCH_BYTES && batch.length < NAMES_MAX) continue
    yield batch
    batch = []
    bytes = 0
  }
  if (batch.length > 0) yield batch
}

function occupied(): CommandError {
  const next = 'Save them if you need them. Then replace them with --force.'
  return new CommandError('CONFLICT', 'the state already has variables', next)
}

function unreadable(error: Error): never {
  throw usage(`could not read the file: ${error.message}`)
}

/** It has no name, so nothing is left of it however the command ends. */
async function scratchFile(): Promise<FileHandle> {
  const path = join(tmpdir(), `meseta-state-${crypto.randomUUID()}`)
  const file = await open(path, 'ax+', 0o600)
  rmSync(path)
  return file
}

function untilSignal<T>(work: Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    const forget = onStopSignals((signal) => {
      forget()
      reject(new CommandError('INTERRUPTED', `the command got ${signal}`))
    })
    work.then(resolve, reject).finally(forget)
  })
}
