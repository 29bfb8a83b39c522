/** The signals that end a program. */
import { isatty } from 'node:tty'
import { CommandError } from './command-error.ts'

type Listener = (signal: NodeJS.Signals) => void

const stopSignals: readonly NodeJS.Signals[] = ['SIGINT', 'SIGTERM', 'SIGHUP']

/** Returns a function that removes the listener. */
export function onSignals(listener: Listener): () => void {
  for (const signal of stopSignals) process.on(signal, listener)
  return () => {
    for (const signal of stopSignals) process.off(signal, listener)
  }
}

/** Ignores SIGHUP under `nohup`. Node undoes what that does to the signal, but its redirections show. */
export function onStopSignals(listener: Listener): () => void {
  const survivesHangUp = ![0, 1, 2].some((descriptor) => isatty(descriptor))
  return onSignals((signal) => {
    if (signal !== 'SIGHUP' || !survivesHangUp) listener(signal)
  })
}

/** Resolves with the first of the signals. If it comes again, it ends the process. */
export function nextSignal(signals = stopSignals): Promise<NodeJS.Signals> {
  return new Promise((resolve) => {
    for (const signal of signals) process.once(signal, resolve)
  })
}

/** The first stop signal aborts the work, so that it can clean up. A second one ends the process. */
export async function untilStopped<T>(work: (signal: AbortSignal) => Promise<T>): Promise<T> {
  const stopped = new AbortController()
  const forget = onStopSignals((signal) => {
    forget()
    stopped.abort(new CommandError('INTERRUPTED', `the command got ${signal}`))
  })
  return work(stopped.signal).finally(forget)
}
