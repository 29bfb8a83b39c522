/** Keeps a server's copy of the authority level with the other servers, and with the replicated state. */

import { isLater, serverPaths } from '../../../protocol/hosts/servers.ts'
import { sleepUnless } from '../../../src/base/time.ts'
import { ProblemLog } from '../../../src/host/daemon/problem-log.ts'
import { addressProblem, forgetPeers } from '../../../src/host/files/new-address.ts'
import { callServer, listOf, trustOfServer } from '../../../src/host/files/requests.ts'
import type { StoredAuthority } from '../../../src/host/ports/cluster.ts'
import type { Trust } from '../../../src/host/ports/https.ts'
import type { ChildSpec } from '../../../src/runtime/index.ts'
import { generationOf } from '../../../src/security/servers/generations.ts'
import type { Address } from '../../../src/security/servers/server.ts'
import { hasKeysOf, parseShared } from '../../../src/security/servers/shared-authority.ts'
import { periodic } from '../periodic.ts'
import type { ServerState } from './state.ts'

const followMs = 5000

/** This uses HTTPS, because a server that has missed changes may be unable to log in to a broker. */
export function followAuthority(server: ServerState): ChildSpec {
  return periodic('authority', 0, () => {
    const errors = new ProblemLog(server.daemon.log, 'error')
    const warnings = new ProblemLog(server.daemon.log, 'warn')
    return async (signal) => {
      try {
        await catchUp(server, signal)
        // This repeats a write that has failed, and renews the certificate.
        await server.copy.accept()
        signal.throwIfAborted()
        const problem = await addressProblem(server.host)
        warnings.note(problem === undefined ? '' : `${problem.cause}. ${problem.next}`)
        errors.note('')
      } catch (error) {
        if (!signal.aborted) errors.report(error)
      }
      return followMs
    }
  })
}

/**
 * A command may end between the storing of a version and its distribution. Then no server has it.
 * A read of the state makes its node the writer, which disturbs commands. So a server reads only
 * at its start, and when its replica has taken an entry and then had a round without any.
 */
export function followStoredAuthority(server: ServerState): ChildSpec {
  const { host, copy } = server
  return periodic('stored-authority', followMs, () => {
    const problems = new ProblemLog(
      server.daemon.log,
      'debug',
      'cannot read the stored authority: ',
    )
    /** The progress of the replica in the last round, and before the last read. */
    let seen: string | undefined
    let read: string | undefined

    async function follow(stored: StoredAuthority, signal: AbortSignal): Promise<void> {
      do {
        const progress = await stored.progress(server.file)
        if (read === undefined || (progress !== read && progress === seen)) {
          const { text } = await stored.fetch(server.file)
          read = progress
          // The state keeps the old keys until the first change under new ones.
          if (hasKeysOf(copy.shared, text)) await copy.accept(parseShared(text))
        }
        seen = progress
      } while (await sleepUnless(signal, host.ports.clock, followMs))
    }

    return async (signal) => {
      if (server.file.stage === 'member')
        await host.ports.cluster
          .withAuthority(host.connection, (stored) => follow(stored, signal))
          .catch((error) => problems.report(error))
      return followMs
    }
  })
}

/** Fetches a later version from any server that has one, and gives its own to those that lack it. */
export async function catchUp(server: ServerState, signal: AbortSignal): Promise<void> {
  const { host, copy, file } = server
  const trust = trustOfServer(host)
  const others = copy.shared.servers.filter(({ id }) => id !== file.id)
  const answered = await Promise.all(others.map((other) => compareWith(server, other, trust)))
  const isListed = ({ address }: Address) =>
    copy.shared.servers.some((each) => each.address === address)
  if (signal.aborted || copy.peers.length === 0) return
  if (!answered.every(Boolean) || !copy.peers.every(isListed)) return
  forgetPeers(host)
  copy.peers = []
}

/** Returns whether the other server has answered as a peer. */
async function compareWith(
  { host, copy }: ServerState,
  other: Address,
  trust: Trust,
): Promise<boolean> {
  const list = await listOf(host, other, trust, { isRepeated: true })
  if (!list || generationOf(list) !== generationOf(copy.shared) || copy.checkRemoval(list))
    return false
  const path = serverPaths.authority
  if (isLater(list, copy.shared)) {
    const fetched = await callServer(host, other, trust, { path }).catch(() => undefined)
    if (fetched !== undefined) await copy.accept(parseShared(JSON.stringify(fetched)))
  } else if (isLater(copy.shared, list)) {
    // The other server cannot fetch it if all that it knows have new addresses. Its reload is not awaited.
    callServer(host, other, trust, { method: 'PUT', path, body: copy.shared }).catch(() => {})
  }
  return true
}
