/** Hosts that lose power, are given up, and join anew with their volumes. */
import { hosts, type RestoringCluster } from '../../support/restoring.ts'

export interface Volume {
  readonly id: string
  readonly host: string
  readonly path: string
  readonly files: readonly string[]
}

export class Hosts {
  /** By name: the id that its agent had. */
  readonly off = new Map<string, string | undefined>()
  readonly gone = new Set<string>()
  returnedMs = Number.NEGATIVE_INFINITY
  readonly #cluster: RestoringCluster

  constructor(cluster: RestoringCluster) {
    this.#cluster = cluster
  }

  async agents(): Promise<Array<{ id: string; host: string; active: boolean }>> {
    const { agents = [] } = (await this.master('GET_AGENTS')).get_agents
    return agents.map(({ agent_info: { id, hostname }, active }) => ({
      id: id.value,
      host: hostname,
      active,
    }))
  }

  master(type: string, agent?: string) {
    const fields = agent && { [type.toLowerCase()]: { agent_id: { value: agent } } }
    return this.#cluster.w.request('meseta.master.call', { type, ...fields })
  }

  async powerOff(host: string): Promise<void> {
    const { w } = this.#cluster
    if (this.off.has(host)) return
    this.off.set(host, (await this.agents()).find((each) => each.host === host)?.id)
    await w.crash(host)
    w.world.ports(host).crashHost()
  }

  async giveUp(host: string): Promise<void> {
    if (!this.off.has(host) || this.gone.has(host)) return
    await this.master('MARK_AGENT_GONE', this.off.get(host))
    this.gone.add(host)
  }

  /** An agent that was given up ends, and its daemon then starts a new one. */
  async powerOn(host: string): Promise<void> {
    const { w } = this.#cluster
    const former = this.off.get(host)
    if (!this.off.delete(host)) return
    await w.boot(host)
    if (this.gone.delete(host)) {
      await w.world.until(() => w.nodes.get(host)?.cell('agent') === undefined, 120_000)
      await w.crash(host)
      await w.boot(host)
      await w.until(async () =>
        (await this.agents()).some((each) => each.host === host && each.id !== former),
      )
    } else await w.world.advance(3000)
    this.returnedMs = w.world.clock.monotonic()
  }

  /** All that the disks have, also those of hosts that are off. */
  async volumes(): Promise<Volume[]> {
    const { world } = this.#cluster.w
    const all: Volume[] = []
    for (const host of hosts) {
      const list = (path: string) =>
        world.run(
          world
            .ports(host)
            .disk.list(path)
            .catch(() => []),
        )
      for (const role of await list('/a/volumes/roles'))
        for (const id of await list(`/a/volumes/roles/${role}`)) {
          const path = `/a/volumes/roles/${role}/${id}`
          all.push({ id, host, path, files: await list(path) })
        }
    }
    return all
  }
}
