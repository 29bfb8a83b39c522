/**
 * `meseta start --watch`: runs the node in a child process, and replaces that when the module's code changes. The old
 * node stops in order before the new one starts, so the new one finds all that was stored. Code that does not compile
 * leaves the old node running. The child ends when its channel to this process closes, so it is never orphaned.
 */
import { spawn } from 'node:child_process'
import { realpathSync } from 'node:fs'
import { inOrder } from '../../base/in-order.ts'
import { nextSignal } from '../../base/signals.ts'
import { installedCommand } from '../../installed.ts'
import { watchModule } from '../../modules/bundle.ts'

/** The child gets the same arguments, and this variable. */
const WATCHER_VARIABLE = '_MESETA_WATCHER'
/** The edit may be the fix for a loop that keeps the node from stopping. */
const STOP_MS = 10_000

export function isWatched(): boolean {
  return WATCHER_VARIABLE in process.env && process.send !== undefined
}

/** Resolves after a signal, when the node has stopped. */
export async function serveAndWatch(file: string, say: (line: string) => void): Promise<void> {
  const ending = nextSignal()
  const inTurn = inOrder()
  let stop: (() => Promise<void>) | undefined
  let isRestartDue = false
  const restart = async () => {
    if (isRestartDue) await stop?.()
    // A signal may have come meanwhile.
    if (!isRestartDue) return
    isRestartDue = false
    stop = startNode(say)
  }
  say(`watching ${file} and its imports`)
  const unwatch = await watchModule(realpathSync(file), (problem) => {
    if (stop !== undefined) {
      if (problem !== undefined) return say(`${problem}\nnot reloaded; waiting for a change`)
      say('the code has changed: reloading')
    }
    isRestartDue = true
    void inTurn(restart)
  })
  await ending
  unwatch()
  isRestartDue = false
  await inTurn(async () => stop?.())
}

/** Returns the function that stops it. */
function startNode(say: (line: string) => void): () => Promise<void> {
  const [program = '', ...args] = installedCommand()
  const child = spawn(program, [...args, ...process.argv.slice(2)], {
    env: { ...process.env, [WATCHER_VARIABLE]: '1' },
    stdio: ['inherit', 'inherit', 'inherit', 'ipc'],
    // Otherwise Ctrl-C would be a second signal, which ends a node at once.
    detached: true,
  })
  let isStopping = false
  const ended = new Promise<string>((resolve) => {
    child.once('exit', (code, signal) => resolve(signal ?? `exit code ${code}`))
    child.on('error', ({ message }) => resolve(message))
  })
  void ended.then((how) => isStopping || say(`the node has ended (${how}); waiting for a change`))
  return async () => {
    isStopping = true
    child.kill('SIGTERM')
    const timer = setTimeout(() => child.kill('SIGKILL'), STOP_MS)
    await ended
    clearTimeout(timer)
  }
}
