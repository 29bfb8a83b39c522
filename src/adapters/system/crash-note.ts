/**
 * A crash note in a file, whose first line is the text. Nothing is synced: the kernel keeps a write when the
 * process dies, and that is all the note must survive. A process that stops in order removes the file.
 *
 * Noted code may also go on later, in promises and callbacks. Following those slows every promise down, so a
 * process does it only for a while after its predecessor has died. Code that keeps ending processes is caught then.
 */
import { createHook, executionAsyncResource } from 'node:async_hooks'
import {
  closeSync,
  existsSync,
  mkdirSync,
  openSync,
  readFileSync,
  rmSync,
  writeSync,
} from 'node:fs'
import { dirname } from 'node:path'
import type { CrashNote } from '../../runtime/ports.ts'

const FOLLOW_MS = 600_000
/** The watchdog creates a file with this suffix if the noted code has hung. */
export const HUNG_SUFFIX = '.hung'

let openPath: string | undefined
let watcher: ((path: string) => void) | undefined

/** Tells the watchdog where the note of this process is, now or once it is open. */
export function watchCrashNote(found: (path: string) => void): void {
  watcher = found
  if (openPath !== undefined) found(openPath)
}

export function openCrashNote(path: string): CrashNote {
  mkdirSync(dirname(path), { recursive: true })
  const hasDied = existsSync(path)
  const [last] = hasDied ? readFileSync(path, 'utf8').split('\n', 1) : []
  const hasHung = existsSync(path + HUNG_SUFFIX)
  rmSync(path + HUNG_SUFFIX, { force: true })
  const line = new Line(path)
  const stopFollowing = hasDied ? follow(line) : undefined
  openPath = path
  watcher?.(path)
  return {
    previous: last ? { text: last, hasHung } : undefined,
    during(text, run) {
      const outer = line.text
      line.write(text)
      try {
        return run()
      } finally {
        line.write(outer)
      }
    },
    close() {
      stopFollowing?.()
      line.remove()
    },
  }
}

/** A disk that refuses the note must not stop the process, so errors only end the noting. */
class Line {
  text = ''
  readonly #path: string
  #file: number | undefined

  constructor(path: string) {
    this.#path = path
    this.#file = openSync(path, 'w', 0o600)
  }

  write(text: string): void {
    if (text === this.text || this.#file === undefined) return
    this.text = text
    try {
      writeSync(this.#file, `${text}\n`, 0)
    } catch {
      this.remove()
    }
  }

  remove(): void {
    const file = this.#file
    if (file === undefined) return
    this.#file = undefined
    try {
      closeSync(file)
      rmSync(this.#path)
    } catch {
      // The next process takes this one for crashed, which is harmless.
    }
  }
}

/** Passes the text on to the promises and callbacks that noted code creates. Returns the function that ends this. */
function follow(line: Line): () => void {
  const texts = new WeakMap<object, string>()
  const outer: string[] = []
  const enter = () => line.write(texts.get(executionAsyncResource()) ?? line.text)
  const hook = createHook({
    init(_id, _type, _trigger, resource) {
      if (line.text !== '') texts.set(resource, line.text)
    },
    before() {
      outer.push(line.text)
      enter()
    },
    after: () => line.write(outer.pop() ?? ''),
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
