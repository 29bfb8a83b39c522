/**
 * A crash note: a line that says what the process runs. Nothing is synced: the kernel keeps a write when the
 * process dies, and that is all the note must survive. A process that stops in order removes the note's file.
 *
 * The line changes in every turn, so it is kept in /dev/shm, and the second line of the file says where. A container's
 * /dev/shm ends with the container. There, the line is the first of the file itself (note-lines.ts).
 *
 * Noted code may also go on later, in promises and callbacks. Following those slows every promise down, so a
 * process does it only for a while after its predecessor has died. Code that keeps ending processes is caught then.
 */
import { createHook, executionAsyncResource } from 'node:async_hooks'
import { existsSync, promises as fs, readlinkSync, rmSync, statfsSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { attempt } from '../../base/attempt.ts'
import { inOrder } from '../../base/in-order.ts'
import type { CrashNote } from '../../runtime/ports.ts'
import { type Line, lineInMemory, lineOnDisk } from './note-lines.ts'

const FOLLOW_MS = 600_000
/** The watchdog creates a file with this suffix if the noted code has hung. */
export const HUNG_SUFFIX = '.hung'

const SHARED_MEMORY = '/dev/shm'
/** From statfs(2), and from the kernel's nsfs.h. */
const TMPFS_MAGIC = 0x01021994
const HOST_IPC_NAMESPACE = 'ipc:[4026531839]'
/** A private folder for one line, named after its process. */
const FOLDER = /^meseta-note-(\d+)-\w{6}$/
/** A folder that no successor has read for so long will not be read any more. */
const ABANDONED_MS = 86_400_000

let openPath: string | undefined
let watcher: ((path: string) => void) | undefined
/** An actor that restarts opens the file that its predecessor is still removing. */
const inTurn = inOrder()

/** Tells the watchdog where the line of this process is, now or once it is open. */
export function watchCrashNote(found: (path: string) => void): void {
  watcher = found
  if (openPath !== undefined) found(openPath)
}

/** @param memory a folder in memory that the next process will see too, or null if there is none */
export function openCrashNote(path: string, memory: string | null = memoryOfHost()): CrashNote {
  return new Note(path, memory)
}

/** Docker, Kubernetes and our agent give a /dev/shm of its own to whatever has its own IPC namespace. */
function memoryOfHost(): string | null {
  const isOfHost = attempt(() => readlinkSync('/proc/self/ns/ipc')) === HOST_IPC_NAMESPACE
  const isMemory = attempt(() => statfsSync(SHARED_MEMORY).type) === TMPFS_MAGIC
  return isOfHost && isMemory ? SHARED_MEMORY : null
}

class Note implements CrashNote {
  readonly previous: CrashNote['previous']
  text = ''
  readonly #path: string
  #line: Line | undefined
  /** Of the line, if that is in memory. */
  #folder: string | undefined
  #stopFollowing: (() => void) | undefined

  constructor(path: string, memory: string | null) {
    this.#path = path
    this.previous = inTurn(() => this.#open(memory))
  }

  during<T>(text: string, run: () => T): T {
    const outer = this.text
    this.write(text)
    try {
      return run()
    } finally {
      this.write(outer)
    }
  }

  write(text: string): void {
    if (text === this.text) return
    this.text = text
    this.#line?.write(text)
  }

  close(): void {
    // If a file stays, the next process takes this one for crashed, which is harmless.
    const removeNow = (): void => {
      for (const path of this.#files) attempt(() => rmSync(path, { recursive: true }))
    }
    process.once('exit', removeNow)
    void inTurn(async () => {
      const line = this.#line
      this.#line = undefined
      this.#stopFollowing?.()
      await Promise.allSettled([line?.close(), ...this.#files.map(remove)])
      process.off('exit', removeNow)
    })
  }

  get #files(): string[] {
    return this.#folder === undefined ? [this.#path] : [this.#path, this.#folder]
  }

  async #open(memory: string | null): CrashNote['previous'] {
    const path = this.#path
    await fs.mkdir(dirname(path), { recursive: true })
    const left = await linesOf(path)
    const folder = await ownFolder(memory, left?.[1])
    const last = folder === undefined ? path : join(folder, 'running')
    const text = (await linesOf(last))?.[0]
    const hasHung = (await linesOf(last + HUNG_SUFFIX)) !== undefined
    await remove(folder ?? path + HUNG_SUFFIX)
    this.#line = (await this.#openInMemory(memory)) ?? (await lineOnDisk(path))
    if (left !== undefined) this.#stopFollowing = follow(this)
    openPath = this.#line.path
    watcher?.(openPath)
    return text ? { text, hasHung } : undefined
  }

  /** Undefined if the memory is missing, full or read-only. */
  async #openInMemory(memory: string | null): Promise<Line | undefined> {
    if (memory === null) return undefined
    let line: Line | undefined
    try {
      await removeAbandoned(memory)
      this.#folder = await fs.mkdtemp(join(memory, `meseta-note-${process.pid}-`))
      line = lineInMemory(join(this.#folder, 'running'))
      await fs.writeFile(this.#path, `\n${basename(this.#folder)}\n`, { mode: 0o600 })
      return line
    } catch {
      await line?.close()
      if (this.#folder !== undefined) await remove(this.#folder)
      this.#folder = undefined
      return undefined
    }
  }
}

/** Undefined if the file cannot be read. */
async function linesOf(path: string): Promise<string[] | undefined> {
  return (await fs.readFile(path, 'utf8').catch(() => undefined))?.split('\n')
}

function remove(path: string): Promise<void> {
  return fs.rm(path, { recursive: true, force: true })
}

/** The path of a line's folder. Anybody can create one in /dev/shm, so only those of this user count. */
async function ownFolder(memory: string | null, name = ''): Promise<string | undefined> {
  if (memory === null || !FOLDER.test(name)) return undefined
  const path = join(memory, name)
  const stat = await fs.lstat(path).catch(() => undefined)
  return stat?.isDirectory() && stat.uid === process.geteuid?.() ? path : undefined
}

/** A node that is killed and never starts again leaves its folder behind. */
async function removeAbandoned(memory: string): Promise<void> {
  for (const name of await fs.readdir(memory)) {
    const pid = FOLDER.exec(name)?.[1]
    if (pid === undefined || existsSync(`/proc/${pid}`)) continue
    const folder = await ownFolder(memory, name)
    const line = folder && (await fs.stat(join(folder, 'running')).catch(() => undefined))
    if (folder && line && Date.now() - line.mtimeMs > ABANDONED_MS) await remove(folder)
  }
}

/** Passes the text on to the promises and callbacks that noted code creates. Returns the function that ends this. */
function follow(note: Note): () => void {
  const texts = new WeakMap<object, string>()
  const outer: string[] = []
  const enter = () => note.write(texts.get(executionAsyncResource()) ?? note.text)
  const hook = createHook({
    init(_id, _type, _trigger, resource) {
      if (note.text !== '') texts.set(resource, note.text)
    },
    before() {
      outer.push(note.text)
      enter()
    },
    after: () => note.write(outer.pop() ?? ''),
  }).enable()
  // Node reports an unhandled rejection in the context of its promise, but without calling `before`.
  const die = () => process.listenerCount('uncaughtException') === 0 && enter()
  process.on('uncaughtExceptionMonitor', die)
  const stop = () => {
    hook.disable()
    process.off('uncaughtExceptionMonitor', die)
    clearTimeout(timer)
  }
  const timer = setTimeout(stop, FOLLOW_MS).unref()
  return stop
}
