/** The addresses at which Mesos clients find agents. */

import { LRUCache } from 'lru-cache'
import type { ClusterEvent } from '../../../protocol/master/events.ts'
import { GetAgents } from '../../../protocol/operator/index.ts'
import type { AgentInfo } from '../../../protocol/v1/index.ts'
import { isIpAddress } from '../../../src/base/input/ip-address.ts'
import { documentIn } from './answers.ts'
import type { ReadCache } from './read-cache.ts'

/** Mesos' default port for agents. */
const agentPort = 5051
/** Number of cached addresses. Beyond that, agents that have left are forgotten. */
const knownMax = 100_000
/** With `max`, a cache takes all of its memory at once. */
const growing = { maxSize: knownMax, sizeCalculation: () => 1 }

export interface AgentAddress {
  readonly hostname: string
  /** The host name if the address is unknown, since clients can resolve it. */
  readonly ip: string
  readonly port: number
}

export function agentAddress(info: AgentInfo & { readonly ip?: string }): AgentAddress {
  const { hostname, ip = hostname, port = agentPort } = info
  return { hostname, ip, port }
}

/** How Mesos names the process of an agent. */
export function agentPid(info: AgentInfo): string {
  const { ip, port } = agentAddress(info)
  return `slave(1)@${ip}:${port}`
}

/** For offers, which name only their agent and its host. */
export class AgentAddresses {
  readonly #known = new LRUCache<string, AgentAddress>(growing)
  /** The latest agent on each host. */
  readonly #ids = new LRUCache<string, string>(growing)
  #loaded: Promise<void> | undefined
  #revision = {}

  /** Another object after each change of an address. */
  get revision(): object {
    return this.#revision
  }

  /** Resolves when the current agents are known. Rejects with CallRefused. */
  load(reads: ReadCache): Promise<void> {
    this.#loaded ??= reads.read(GetAgents).then(
      ({ get_agents }) => {
        for (const info of get_agents.recovered_agents ?? []) this.#take(info)
        for (const { agent_info } of get_agents.agents) this.#take(agent_info)
      },
      (error) => {
        this.#loaded = undefined
        throw error
      },
    )
    return this.#loaded
  }

  /** The registered agent with this host name or id. Rejects with CallRefused. */
  async find(name: string, reads: ReadCache): Promise<string | undefined> {
    const known = () => this.#ids.get(name) ?? (this.#known.has(name) ? name : undefined)
    if (known() === undefined) {
      this.#loaded = undefined
      await this.load(reads)
    }
    return known()
  }

  /**
   * An agent does not answer. Another one may have taken over its host name, and the event was
   * lost. The known ones stay, so that executors reach a restarted agent while no master leads.
   */
  refresh(reads: ReadCache): void {
    this.#loaded = undefined
    this.load(reads).catch(() => {})
  }

  /** The master does not know it any more. */
  forget(id: string): void {
    const address = this.#known.get(id)
    this.#known.delete(id)
    this.#revision = {}
    if (address !== undefined && this.#ids.get(address.hostname) === id)
      this.#ids.delete(address.hostname)
  }

  /** Handles an event about an agent. */
  hear(data: Uint8Array): void {
    const event = documentIn<ClusterEvent>(data)
    if (event?.type === 'AGENT_ADDED') this.#take(event.agent_added.agent.agent_info)
    if (event?.type === 'AGENT_REREGISTERED') this.#take(event.agent_reregistered.agent_info)
  }

  /** The same object for as long as the address stays the same. */
  ofId(id: string): AgentAddress | undefined {
    return this.#known.get(id)
  }

  /** The form in Mesos' documents; `ip` only if it is known. */
  ofOffer({ agent_id, hostname }: { agent_id?: { value: string }; hostname?: string }): object {
    const known =
      this.#known.get(agent_id?.value ?? '') ?? agentAddress({ hostname: hostname ?? '' })
    const { ip, port } = known
    return { hostname: hostname ?? known.hostname, ...(isIpAddress(ip) && { ip }), port }
  }

  #take(info: AgentInfo): void {
    const id = info.id?.value ?? ''
    this.#known.set(id, agentAddress(info))
    this.#ids.set(info.hostname, id)
    this.#revision = {}
  }
}
