/** The daemon's side of a process that outlives it. `node/hot-restart.ts` describes the whole. */
import { once } from 'node:events'
import { existsSync, readdirSync, statSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { connect, type Socket } from 'node:net'
import { join } from 'node:path'
import { codeOf } from '../../base/command-error.ts'
import { SocketChannel } from './channel.ts'
import { probeOf, terminate } from './child.ts'
import type { Process } from './ports.ts'

/** A process that this one has not started. Its socket closes when it ends. */
class Adopted extends SocketChannel implements Process {
  readonly pid: number

  constructor(pid: number, socket: Socket) {
    super(socket)
    this.pid = pid
    this.once('disconnect', () => this.emit('exit', null, 'cause unknown'))
  }

  kill(signal: NodeJS.Signals): void {
    try {
      process.kill(this.pid, signal)
    } catch {
      // It has just ended.
    }
  }
}

/** The process that listens in the directory, if any. The kernel also accepts for one that hangs. */
export async function findOrphan(directory: string): Promise<Process | undefined> {
  const ownerOf = (path: string) => statSync(path, { throwIfNoEntry: false })?.uid
  for (const name of existsSync(directory) ? readdirSync(directory) : []) {
    const socket = connect(join(directory, name))
    const problem = await once(socket, 'connect').then(() => undefined, codeOf)
    // The name comes from a user with fewer rights, who must not get another's process killed.
    const isOwn = /^\d+$/.test(name) && ownerOf(`/proc/${name}`) === ownerOf(directory)
    if (problem === undefined && isOwn) return new Adopted(Number(name), socket)
    socket.destroy()
    // Not awaited, because the disk may hang.
    if (problem === 'ECONNREFUSED') rm(join(directory, name)).catch(() => {})
  }
  return undefined
}

/** Resolves when no process is left that listens in the directory. */
export async function endOrphans(directory: string, stopMs: number): Promise<void> {
  for (let found = await findOrphan(directory); found; found = await findOrphan(directory))
    await terminate(found, stopMs, probeOf(found))
}
