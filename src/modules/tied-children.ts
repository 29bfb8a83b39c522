/**
 * Ends a library's child process with this process, even after SIGKILL. A watching esbuild does not always do that
 * itself: if its parent dies before it has answered a ping, it waits for that answer for ever.
 */
import { type ChildProcess, spawn } from 'node:child_process'
import { subscribe, unsubscribe } from 'node:diagnostics_channel'

/** Applies to the processes that `start` spawns before it returns. */
export function withTiedChildren<T>(start: () => T): T {
  const children: ChildProcess[] = []
  const collect = (event: unknown) => children.push((event as { process: ChildProcess }).process)
  subscribe('child_process', collect)
  try {
    return start()
  } finally {
    unsubscribe('child_process', collect)
    children.forEach(tie)
  }
}

function tie(child: ChildProcess): void {
  if (child.pid === undefined) return
  // The shell's input closes when this process ends.
  const guard = spawn('/bin/sh', ['-c', 'read _; kill -KILL "$0"', String(child.pid)], {
    stdio: ['pipe', 'ignore', 'ignore'],
  })
  // An image without a shell can still watch.
  guard.on('error', () => {})
  guard.unref()
  // Another process may get the id.
  child.once('exit', () => guard.kill('SIGKILL'))
}
