/** The signals that end an application. */
import { isatty } from 'node:tty'

/** Returns a function that removes the listener. */
export function onStopSignals(listener: (signal: NodeJS.Signals) => void): () => void {
  const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const
  // Node undoes what `nohup` does to the signal, but its redirections show.
  const survivesHangUp = ![0, 1, 2].some((descriptor) => isatty(descriptor))
  const handle = (signal: NodeJS.Signals) => {
    if (signal !== 'SIGHUP' || !survivesHangUp) listener(signal)
  }
  for (const signal of signals) process.on(signal, handle)
  return () => {
    for (const signal of signals) process.off(signal, handle)
  }
}
