/**
 * A time-out that first reads the input that waits. Node runs timers before it reads, so on a busy host a
 * plain one would blame the peer for the slowness of this process. `expire` must check that it is still due.
 */
export function afterInput(ms: number, expire: () => void): NodeJS.Timeout {
  return setTimeout(() => setImmediate(expire), ms)
}
