/**
 * The two places for the line of a crash note. Each write has reached the kernel when it returns, so that it outlasts
 * the process. Neither holds up the event loop when the data disk hangs.
 */
import { closeSync, openSync, writeSync } from 'node:fs'
import { open } from 'node:fs/promises'
import { Worker } from 'node:worker_threads'

export interface Line {
  readonly path: string
  /** Replaces the first line of the file. A failure must not stop the process, so it is ignored. */
  write(text: string): void
  close(): Promise<void>
}

/** A line in a file system in memory, which never waits. */
export function lineInMemory(path: string): Line {
  const file = openSync(path, 'wx', 0o600)
  try {
    // Takes its page now, because the file system may be full later.
    writeSync(file, '\n')
  } catch (error) {
    closeSync(file)
    throw error
  }
  return {
    path,
    write(text) {
      try {
        writeSync(file, `${text}\n`, 0)
      } catch {
        // This turn goes without a note.
      }
    },
    close: async () => closeSync(file),
  }
}

/** How long a write may take before the disk counts as hanging. */
const PATIENCE_MS = 100
const LINE_BYTES_MAX = 4096

/** The numbers that both threads share. A version is odd while its bytes change. */
const WANTED = 0
const WRITTEN = 1
const LENGTH = 2

/** Writes the latest version, and skips those that came while it waited for the disk. */
const writing = `
const { writeSync } = process.getBuiltinModule('node:fs')
const { file, numbers, bytes } = process.getBuiltinModule('node:worker_threads').workerData
for (let version = 0; ; ) {
  Atomics.wait(numbers, ${WANTED}, version)
  version = Atomics.load(numbers, ${WANTED})
  const line = bytes.slice(0, numbers[${LENGTH}])
  if (version & 1 || version !== Atomics.load(numbers, ${WANTED})) continue
  try { writeSync(file, line, 0, line.length, 0) } catch {}
  Atomics.store(numbers, ${WRITTEN}, version)
  Atomics.notify(numbers, ${WRITTEN})
}`

/**
 * A line on a disk. A thread writes it, and the caller waits for that. Once a write is late, nobody waits until the
 * disk has taken it, and the line is out of date meanwhile.
 */
export async function lineOnDisk(path: string): Promise<Line> {
  const file = await open(path, 'w', 0o600)
  const numbers = new Int32Array(new SharedArrayBuffer(3 * Int32Array.BYTES_PER_ELEMENT))
  const bytes = new Uint8Array(new SharedArrayBuffer(LINE_BYTES_MAX))
  const buffer = Buffer.from(bytes.buffer)
  const workerData = { file: file.fd, numbers, bytes }
  // The program's own flags and preloaded modules are not for this thread.
  const thread = new Worker(writing, { eval: true, execArgv: [], env: {}, workerData })
  const close = async (): Promise<void> => {
    await thread.terminate()
    await file.close()
  }
  /** The version at which the thread stood when a write was late. */
  let stuckAt: number | undefined
  const post = (text: string): number => {
    Atomics.add(numbers, WANTED, 1)
    const length = buffer.write(text, 0, LINE_BYTES_MAX - 1)
    numbers[LENGTH] = length + buffer.write('\n', length)
    const version = (Atomics.add(numbers, WANTED, 1) + 1) | 0
    Atomics.notify(numbers, WANTED)
    return version
  }
  post('')
  const failed = new Promise<never>((_, reject) => thread.on('error', reject))
  try {
    await Promise.race([Atomics.waitAsync(numbers, WRITTEN, 0).value, failed])
  } catch (error) {
    await close()
    throw error
  }
  thread.unref()
  return {
    path,
    write(text) {
      const version = post(text)
      for (;;) {
        const written = Atomics.load(numbers, WRITTEN)
        if (written === version || written === stuckAt) return
        const isLate = Atomics.wait(numbers, WRITTEN, written, PATIENCE_MS) === 'timed-out'
        stuckAt = isLate ? written : undefined
      }
    },
    close,
  }
}
