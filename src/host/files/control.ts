/** The socket of a running daemon. Commands on its host ask it there, and no second one can start. */
import { once } from 'node:events'
import { chmodSync, rmSync } from 'node:fs'
import { createServer } from 'node:net'
import type { NodeInfo } from '../../../protocol/node.ts'
import { CommandError, usage } from '../../base/command-error.ts'
import type { Restarts } from '../processes/liveness.ts'
import type { Host } from './host.ts'
import type { Waiting } from './waiting.ts'

/** `reload` restarts the agent, and the server unless it works and has no new keys to take. */
export type Order = 'status' | 'reload' | 'actors'

export interface DaemonStatus {
  readonly pid: number
  readonly waiting?: Waiting | undefined
  /** The processes that it has restarted within the last hour. */
  readonly restarts: readonly Restarts[]
  /** The answer to `actors`. */
  readonly node?: NodeInfo | undefined
}

/** Linux cuts longer paths of sockets. */
const pathBytesMax = 107

/** @throws CommandError USAGE if the path is too long */
export function socketOf(host: Host): string {
  const path = host.path('daemon.sock')
  if (Buffer.byteLength(path) > pathBytesMax) throw usage(`--dir: ${host.directory} is too long`)
  return path
}

/** Undefined if no daemon runs, or if it does not answer within a given time. */
export async function askDaemon(
  host: Host,
  order: Order,
  timeoutMs = 0,
): Promise<DaemonStatus | undefined> {
  const answer = await host.ports.machine.askSocket(socketOf(host), order, timeoutMs)
  return answer as DaemonStatus | undefined
}

/**
 * Returns a function that closes the socket.
 * @throws CommandError CONFLICT if another daemon runs
 */
export async function serveControl(
  host: Host,
  answer: (order: Order) => DaemonStatus | Promise<DaemonStatus>,
): Promise<() => void> {
  const other = await askDaemon(host, 'status')
  if (other !== undefined)
    throw new CommandError(
      'CONFLICT',
      `the daemon of this host already runs (process ${other.pid})`,
    )
  const path = socketOf(host)
  rmSync(path, { force: true })
  const server = createServer((socket) => {
    socket.on('error', () => undefined)
    socket.once('data', async (order) =>
      socket.end(JSON.stringify(await answer(String(order) as Order))),
    )
  })
  await once(server.listen(path), 'listening')
  chmodSync(path, 0o600)
  return () => void server.close()
}
