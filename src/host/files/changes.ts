/**
 * Changes the shared authority. A version counts once the replicated state has stored it in place
 * of the one before. Only then do servers get it, so their copies may be old but never differ.
 */
import { serverPaths } from '../../../protocol/hosts/servers.ts'
import { CommandError } from '../../base/command-error.ts'
import { sleep } from '../../base/time.ts'
import { changesBetween } from '../../security/servers/changes.ts'
import type { Server } from '../../security/servers/server.ts'
import {
  type Draft,
  hasKeysOf,
  parseShared,
  type Revised,
  revise,
  type SharedAuthority,
} from '../../security/servers/shared-authority.ts'
import type { StoredAuthority } from '../ports/cluster.ts'
import { auditOnServer } from './audit.ts'
import { type Host, locally } from './host.ts'
import { callServer, trustOfServer } from './requests.ts'

/** Enough for an election, and for many hosts that join at once. */
const changeTimeoutMs = 45_000
const retryMs = 500

/**
 * Stores the next version. `edit` may be called several times.
 * @param without the id of a server whose replica is not to be asked
 * @throws CommandError NO_LEADER without a majority of the servers; what `edit` throws
 */
export async function storeChange<T>(
  host: Host,
  edit: (draft: Draft) => T,
  without?: string,
): Promise<Revised<T>> {
  const own = host.requireServer()
  const others = host.shared.servers.filter(({ id }) => id !== own.id)
  const replicas = [own, ...others].filter(({ id }) => id !== without)
  const stored = await host.ports.cluster.withAuthority(host.connection, async (state) => {
    const endMs = host.ports.clock.monotonic() + changeTimeoutMs
    const sent: Array<Attempt<T>> = []
    for (let failures = 0; ;) {
      const outcome = await tryChange(
        host,
        state,
        replicas[failures % replicas.length]!,
        edit,
        sent,
      )
      if (outcome !== undefined && !(outcome instanceof Error)) return outcome
      if (outcome !== undefined) failures++
      if (host.ports.clock.monotonic() > endMs)
        throw new CommandError(
          'NO_LEADER',
          `the servers could not agree on the change: ${outcome?.message ?? 'they are too busy'}`,
          'A majority of the servers must be up: see "meseta server ls". Then repeat the command.',
        )
      await sleep(host.ports.clock, host.ports.random.next() * retryMs)
    }
  })
  await auditOnServer(host, changesBetween(stored.former, stored.shared, host.ports.clock.now()))
  return stored
}

interface Attempt<T> extends Revised<T> {
  readonly former: SharedAuthority
}

/**
 * Undefined if another change came first.
 * @param sent earlier attempts, which may have been stored although their answer was lost
 */
async function tryChange<T>(
  host: Host,
  state: StoredAuthority,
  replica: Server,
  edit: (draft: Draft) => T,
  sent: Array<Attempt<T>>,
): Promise<Attempt<T> | Error | undefined> {
  const found = await state.fetch(replica).catch(asError)
  if (found instanceof Error) return found
  const { text, version } = found
  // The keys of a new cluster, and those that replace others, are stored with their first change.
  const present = hasKeysOf(host.shared, text) ? parseShared(text) : host.shared
  const stored = sent.find(({ shared }) => shared.change === present.change)
  if (stored !== undefined) return stored
  const revised = { ...revise(present, host.keys, edit, host.ports), former: present }
  sent.push(revised)
  const answer = await state.store(replica, JSON.stringify(revised.shared), version).catch(asError)
  if (answer instanceof Error) return answer
  return answer ? revised : undefined
}

const asError = (error: unknown) => error as Error

/**
 * Gives a stored version to servers, and waits until their brokers have loaded it. Returns a
 * sentence for each server where that failed. Those that are down fetch it when they start.
 */
export async function distribute(
  host: Host,
  shared: SharedAuthority,
  servers = shared.servers,
): Promise<string[]> {
  const { id } = host.requireServer()
  const trust = trustOfServer(host)
  const call = { method: 'PUT', path: serverPaths.authority, body: shared } as const
  const give = async (server: Server) => {
    try {
      await callServer(host, server.id === id ? locally(server) : server, trust, call)
      return []
    } catch (error) {
      return [`The server ${server.name} has not applied this yet: ${(error as Error).message}`]
    }
  }
  return (await Promise.all(servers.map(give))).flat()
}

/** Stores and distributes the next version. */
export async function changeShared<T>(
  host: Host,
  edit: (draft: Draft) => T,
  note: (problem: string) => void,
): Promise<Revised<T>> {
  const revised = await storeChange(host, edit)
  for (const problem of await distribute(host, revised.shared)) note(problem)
  return revised
}
