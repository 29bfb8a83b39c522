/**
 * Keeps a server's broker supplied with the logins of running tasks (protocol/access/task-logins.ts).
 * While no scheduler answers, the broker keeps the logins that it has.
 */

import type { LoginsRevision, TaskLogin } from '../../../protocol/access/task-logins.ts'
import { GetTaskLogins, loginsHoldMs } from '../../../protocol/access/task-logins.ts'
import type { Reply } from '../../../protocol/schemas/message.ts'
import { leaseMs } from '../../../protocol/work/logins.ts'
import { sleepUnless } from '../../../src/base/time.ts'
import type { BrokerClient } from '../../../src/host/daemon/context.ts'
import type { ChildSpec } from '../../../src/runtime/index.ts'
import { issuerOf } from '../../../src/security/broker/accounts.ts'
import { keysOf } from '../../../src/security/servers/broker-files.ts'
import { certificateOf } from '../../../src/security/servers/shared-authority.ts'
import { periodic } from '../periodic.ts'
import { brokerClient } from './broker-client.ts'
import type { ServerState } from './state.ts'

const timeoutMs = loginsHoldMs + 2000
const retryMs = 1000
/** A reload checks every client again, so the broker gets this many times as long for its other work. */
const restFactor = 2
const restMsMax = 2000

export function followTaskLogins({ daemon, host, copy, file }: ServerState): ChildSpec {
  const { clock, natsKeys } = host.ports
  return periodic('task-logins', 0, (cx) => {
    const connect = brokerClient(daemon, cx)
    // Only new keys change the issuer, and they restart the server.
    const issuer = issuerOf(keysOf(copy.shared), natsKeys)
    let loaded: LoginsRevision | undefined
    let leased: readonly TaskLogin[] = []
    let heardMs = 0
    let restUntilMs = 0

    /** The scheduler holds its answer until the logins change. */
    async function update({ request, subjects }: BrokerClient, signal: AbortSignal): Promise<void> {
      // An older list may have logins that have ended.
      const isRecent = clock.monotonic() - heardMs < leaseMs
      const server = {
        server: file.id,
        issuer,
        certificate: certificateOf(copy.shared),
        ...(loaded && { loaded }),
        ...(isRecent && leased.length > 0 && { leased }),
      }
      const call = { type: GetTaskLogins.name, get_task_logins: server }
      const answer = await request(subjects.workLogins, call, timeoutMs)
      const { revision, logins } = answer as Reply<typeof GetTaskLogins>
      heardMs = clock.monotonic()
      if (logins === undefined) return
      leased = logins.filter(({ lease }) => lease !== undefined)
      if (!(await sleepUnless(signal, clock, Math.max(0, restUntilMs - clock.monotonic())))) return
      const startMs = clock.monotonic()
      await copy.acceptTaskLogins(logins)
      const endMs = clock.monotonic()
      restUntilMs = endMs + Math.min(restFactor * (endMs - startMs), restMsMax)
      loaded = revision
    }

    return async (signal) => {
      const client = await connect(signal)
      if (client === undefined) return retryMs
      return update(client, signal).then(
        () => 0,
        () => retryMs,
      )
    }
  })
}
