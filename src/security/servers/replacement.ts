/**
 * New keys for the servers of a cluster. A thief may have changed the old authority, so the new one
 * takes only the generation and the servers from it. docs/internals/servers.md has the steps.
 */
import { MesetaError } from '../../../protocol/errors.ts'
import {
  hostAddressPattern,
  hostNamePattern,
  serverPortMax,
} from '../../../protocol/hosts/servers.ts'
import type { KeyPorts } from '../broker/ports.ts'
import { systemKeyPorts } from '../broker/ports.ts'
import { nameProblem } from '../broker/roles.ts'
import { noticesOf } from './generations.ts'
import type { JoinTokenRecord } from './join-tokens.ts'
import { agentName, loginsOf, type Server } from './server.ts'
import type { Draft } from './shared-authority.ts'
import {
  certificateOf,
  createShared,
  revise,
  type SharedAuthority,
  setServers,
} from './shared-authority.ts'

export interface Replacing {
  readonly cluster: string
  /** Whether a server runs an agent. */
  hasAgent(server: Server): boolean
  /** @param certificate of the new authority */
  joinTokens(certificate: string): readonly JoinTokenRecord[]
}

/** @throws MesetaError CONFLICT if the list of servers has an entry that no join could have made */
export function replaceShared(
  old: SharedAuthority,
  { cluster, hasAgent, joinTokens }: Replacing,
  scratch: string,
  now: Date,
  ports: KeyPorts = systemKeyPorts,
): SharedAuthority {
  const servers = checkedServers(old)
  const fresh = createShared(cluster, scratch, now, ports)
  const carryOver = (draft: Draft) => {
    setServers(draft, servers, now)
    for (const server of servers) {
      for (const login of loginsOf(server)) draft.authority.issue(login, now)
      if (hasAgent(server))
        draft.authority.issue({ role: 'agent', name: agentName(server.name) }, now)
    }
    draft.removed = old.removed
    draft.join_tokens = joinTokens(certificateOf(fresh))
    draft.replacement = {
      at: now.toISOString(),
      former: pinsOf(old, ports),
      pending: ports.entropy.uuid(),
    }
  }
  const { shared } = revise(fresh, scratch, carryOver, ports)
  const { generation, old_servers } = old
  return generation
    ? { ...shared, generation, old_servers, notices: noticesOf(old, ports) }
    : shared
}

/** Of its present keys, and of those that they have replaced. */
export function pinsOf(shared: SharedAuthority, ports: KeyPorts = systemKeyPorts): string[] {
  return [
    ports.certificates.pinOf(certificateOf(shared)),
    ...(shared.replacement?.former ?? []),
  ].slice(0, pinsMax)
}

/** They must fit into a request to join. */
const pinsMax = 20

/** These texts become part of the brokers' files. */
export function checkedServers({ servers }: SharedAuthority): Server[] {
  return servers.map(({ name, id, address, port }) => {
    const isNamed = new RegExp(hostNamePattern).test(name) && nameProblem(id) === undefined
    const isPort = Number.isInteger(port) && port > 0 && port <= serverPortMax
    if (isNamed && isPort && new RegExp(hostAddressPattern).test(address))
      return { name, id, address, port }
    const problem = `the list of servers has been tampered with, at ${JSON.stringify(name)}: restore an earlier backup, and replace the keys there`
    throw new MesetaError('CONFLICT', { problem })
  })
}
