/** What the SDK's executor needs of its process outside any node: a second thread, and I/O that does not wait. */
import { readFileSync, writeSync } from 'node:fs'
import { parentPort, Worker, workerData } from 'node:worker_threads'

/** The other thread. */
export interface Thread<Sent, Received> {
  postMessage(message: Sent): void
  on(event: 'message', listener: (message: Received) => void): unknown
  /** A child thread has crashed. */
  on(event: 'error', listener: (error: unknown) => void): unknown
}

export function startThread<Sent, Received>(file: string, data: unknown): Thread<Sent, Received> {
  return new Worker(file, { workerData: data })
}

/** In a thread of `startThread`. */
export function parentThread<Sent, Received>(): { parent: Thread<Sent, Received>; data: unknown } {
  if (parentPort === null) throw new Error('this is the main thread')
  return { parent: parentPort, data: workerData }
}

/** Removes a variable, so that child processes do not inherit it, and returns its value. */
export function takeVariable(name: string): string | undefined {
  const value = process.env[name]
  delete process.env[name]
  return value
}

export function readFileNow(path: string): Buffer {
  return readFileSync(path)
}

/** The streams of a child thread pass through the main thread, which may be blocked. */
export function writeErrorNow(text: string): void {
  writeSync(2, text)
}
