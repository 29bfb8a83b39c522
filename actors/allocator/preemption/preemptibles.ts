/**
 * Turns the master's listing into preemptibles: the things that a preemption can kill as a whole.
 * The master lists units. A unit is a command task, or an executor with all of its tasks. A unit is
 * a preemptible by itself, unless it belongs to a gang. All units of a gang are one preemptible,
 * because the rest is of no use once one is killed.
 *
 * For a gang with one task of 2 CPUs on each of four agents, each agent has a preemptible that
 * frees 2 CPUs there, loses its role 8 CPUs, and by default costs 4.
 */

import type { GangMember, ListedUnit } from '../../../protocol/allocator/listing.ts'
import { merge, quantitiesOf } from '../../../src/resources/index.ts'
import { type Bundle, bundleOf } from '../bundles/bundle.ts'
import type { Cluster } from '../cluster.ts'
import type { Agent } from '../model.ts'
import type { PreemptionCost } from '../shares/policies.ts'
import type { Preemptible } from './state.ts'

interface Member {
  readonly agent: Agent
  readonly listed: ListedUnit
}

export class Preemptibles {
  readonly #cluster: Cluster
  readonly #cost: PreemptionCost | undefined
  /** By the id of a gang: its units on all agents, except those that are being killed already. */
  readonly #members: ReadonlyMap<string | undefined, Member[]>
  /** By the id of a gang. Cached, so that the policy is asked once for the cost of each gang. */
  readonly #gangs = new Map<string, Preemptible | undefined>()

  constructor(cluster: Cluster, members: readonly GangMember[], cost: PreemptionCost | undefined) {
    this.#cluster = cluster
    this.#cost = cost
    const staying = members.flatMap(({ agent_id, unit: listed }) => {
      const agent = cluster.agents.get(agent_id)
      return agent === undefined || listed.state === 'ENDING' ? [] : { agent, listed }
    })
    this.#members = Map.groupBy(staying, ({ listed }) => listed.gang)
  }

  /** The preemptibles on the agent, youngest first. Those with an infinite cost are left out. */
  on(agent: Agent, all: readonly ListedUnit[]): Preemptible[] {
    const running = all.filter(({ state }) => state === 'RUNNING')
    const seen = new Set<string>()
    const preemptibles = running.flatMap((listed) => {
      const { gang } = listed
      if (gang === undefined) return this.#preemptibleOf([{ agent, listed }]) ?? []
      if (seen.has(gang)) return []
      seen.add(gang)
      const whole = this.#gangOf(gang)
      const bundle = this.#bundleOf(running.filter((each) => each.gang === gang))
      return whole === undefined ? [] : { ...whole, bundle }
    })
    return preemptibles.filter(({ cost }) => Number.isFinite(cost)).sort((a, b) => a.age - b.age)
  }

  #gangOf(id: string): Preemptible | undefined {
    if (!this.#gangs.has(id)) this.#gangs.set(id, this.#preemptibleOf(this.#members.get(id) ?? []))
    return this.#gangs.get(id)
  }

  /**
   * Undefined if the members must not be killed: one of them is exempt, for example because it has
   * a persistent volume, or their roles differ, or their framework is unknown.
   */
  #preemptibleOf(members: readonly Member[]): Preemptible | undefined {
    const [first] = members
    if (first === undefined) return undefined
    const { framework_id, framework_name, role, executor_id, gang } = first.listed
    const all = members.map(({ listed }) => listed)
    const client = this.#cluster.frameworks.get(framework_id)?.clients.get(role)
    const isExempt = all.some((each) => each.state === 'EXEMPT' || each.role !== role)
    if (client === undefined || isExempt) return undefined
    const bundle = this.#bundleOf(all)
    const tasks = all.flatMap((each) => each.tasks)
    const seconds = all.reduce((oldest, each) => Math.max(oldest, each.seconds), 0)
    const amounts = () =>
      Object.fromEntries([...quantitiesOf(bundle.resources)].map(([name, n]) => [name, n / 1000]))
    const framework = { id: framework_id, name: framework_name }
    const { hostname } = first.agent
    return {
      key:
        gang ??
        JSON.stringify([framework_id, executor_id, executor_id === undefined && tasks[0]?.id]),
      client,
      isGang: gang !== undefined,
      units: members.map(({ agent, listed }) => ({
        agent,
        executorId: listed.executor_id,
        taskIds: listed.tasks.map(({ id }) => id),
      })),
      bundle,
      loss: bundle,
      age: seconds,
      cost:
        this.#cost?.({ framework, role, hostname, tasks, seconds, resources: amounts() }) ??
        Math.max(1, tasks.length),
    }
  }

  #bundleOf(listed: readonly ListedUnit[]): Bundle {
    return bundleOf(merge(listed.flatMap(({ resources }) => resources)), this.#cluster.names)
  }
}
