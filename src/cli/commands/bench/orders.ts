/** What the command tells the tasks of `--on-cluster`, and which of them runs which part. Pure. */
import type { Plan } from '../../../bench/plan.ts'

export const ordersVariable = 'BENCH_ORDERS'
export const tokenVariable = 'BENCH_TOKEN'

export interface Orders {
  /** Of the command. The tasks must have the same, because nothing here is kept between releases. */
  readonly version: string
  readonly plan: Plan
  /** Host name -> IP address, because agents need not resolve each other's names. */
  readonly addresses: Readonly<Record<string, string>>
}

/** The number of hosts that a benchmark can use. */
export function hostsWanted({ benchmark }: Plan): number {
  return benchmark === 'actors' ? 3 : 4
}

/**
 * The task of each part. The last one makes the load and reports. If hosts are few, the agents join
 * the broker first and then the master, so that offers cross the network for as long as possible.
 */
export function tasksOfParts(
  count: number,
): Record<'broker' | 'master' | 'agents' | 'here', number> {
  return { broker: 0, master: count > 2 ? 1 : 0, agents: count > 3 ? 2 : 0, here: count - 1 }
}

/** Part -> host. @param hosts in the order of the tasks */
export function placementOf({ benchmark }: Plan, hosts: readonly string[]): Record<string, string> {
  const { broker, master, agents, here } = tasksOfParts(hosts.length)
  const ofMaster = { broker, master, agents, frameworks: here }
  const parts = {
    offers: ofMaster,
    tasks: ofMaster,
    actors: { broker, peer: master, node: here },
    entities: {
      broker,
      'replica-0': master,
      'replica-1': agents,
      'replica-2': broker,
      client: here,
    },
  }[benchmark]
  return Object.fromEntries(Object.entries(parts).map(([part, task]) => [part, hosts[task] ?? '']))
}
