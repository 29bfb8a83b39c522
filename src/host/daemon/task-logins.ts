/** Keeps a server's broker supplied with the logins of running tasks (protocol/task-logins.ts). */
import type { Payload, Reply } from '../../../protocol/message.ts'
import {
  GetTaskLogins,
  type LoginsRevision,
  loginsHoldMs,
  type TaskLogin,
} from '../../../protocol/task-logins.ts'
import { type ClusterClient, connectCluster } from '../../cluster/connection.ts'
import type { Host } from './host.ts'
import { pauseUnless } from './service.ts'

export interface LoginsFollower {
  /** What the scheduler needs to know of this server. */
  describe(): Omit<Payload<typeof GetTaskLogins>['get_task_logins'], 'loaded'>
  /** Resolves when the broker accepts these logins, and no others. */
  load(logins: readonly TaskLogin[]): Promise<void>
}

const timeoutMs = loginsHoldMs + 2000
const retryMs = 1000
/** A reload checks every client again, so the broker gets this many times as long for its other work. */
const restFactor = 2
const restMsMax = 2000

/** While no scheduler answers, the broker keeps the logins that it has. */
export async function followTaskLogins(
  host: Host,
  follower: LoginsFollower,
  signal: AbortSignal,
): Promise<void> {
  let loaded: LoginsRevision | undefined
  let restedMs = 0
  const stopped = new Promise<void>((resolve) => signal.addEventListener('abort', () => resolve()))

  async function follow(client: ClusterClient): Promise<void> {
    for (let waitMs = 0; await pauseUnless(signal, waitMs); ) {
      waitMs = await update(client).then(
        () => 0,
        () => retryMs,
      )
    }
  }

  async function update(client: ClusterClient): Promise<void> {
    const server = { ...follower.describe(), ...(loaded && { loaded }) }
    const call = { type: GetTaskLogins.name, get_task_logins: server }
    const answer = await client.request(client.subjects.workLogins, call, timeoutMs)
    const { revision, logins } = answer as Reply<typeof GetTaskLogins>
    if (logins === undefined) return
    if (!(await pauseUnless(signal, Math.max(0, restedMs - performance.now())))) return
    const startMs = performance.now()
    await follower.load(logins)
    const endMs = performance.now()
    restedMs = endMs + Math.min(restFactor * (endMs - startMs), restMsMax)
    loaded = revision
  }

  // With the broker of another host, it would report on a broker that is down.
  const connection = { ...host.connection, nats_discovery: false }
  let client: ClusterClient | undefined
  while (client === undefined) {
    client = await connectCluster(connection).catch(() => undefined)
    if (client === undefined && !(await pauseUnless(signal, retryMs))) return
  }
  await Promise.race([follow(client), stopped])
  await client.close()
}
