/** What a pool needs to know about the agents. A login that may not ask the master gets a guess. */
import { GetAgents } from '../../../protocol/operator/index.ts'
import type { ClusterClient } from '../../cluster/connection.ts'
import { ignoreRefusal } from '../../cluster/refusals.ts'
import { glanceAt, silentAgents } from '../../cluster/work-health.ts'
import { vacancyOn } from '../../workloads/fit/vacancy.ts'
import { launchAmounts } from '../../workloads/parts.ts'
import type { JobDocument } from '../../workloads/spec.ts'
import { LOST_MS } from './follower.ts'

const SLOTS_GUESSED = 16

export class Hosts {
  /** How many tasks the agents could run at a time, if they ran nothing else. */
  slots = SLOTS_GUESSED
  readonly #client: ClusterClient
  readonly #document: JobDocument
  readonly #mayAsk: boolean
  /** By agent, since when (monotonic). */
  #silentMs = new Map<string, number>()

  constructor(client: ClusterClient, document: JobDocument, mayAsk: boolean) {
    this.#client = client
    this.#document = document
    this.#mayAsk = mayAsk
  }

  isLost(agentId: string): boolean {
    return performance.now() - (this.#silentMs.get(agentId) ?? Infinity) >= LOST_MS
  }

  async countSlots(): Promise<void> {
    if (!this.#mayAsk) return
    const answer = await glanceAt(this.#client)(GetAgents).catch(ignoreRefusal)
    const { cpus, mem, disk, gpus } = launchAmounts(this.#document)
    const needs = { cpus, mem, disk, gpus }
    const slots = (answer?.get_agents.agents ?? [])
      .filter(({ active }) => active)
      .map(({ total_resources = [] }) => vacancyOn({ total_resources }, needs).count)
      .reduce((sum, count) => sum + count, 0)
    if (slots > 0 && Number.isFinite(slots)) this.slots = slots
  }

  async findSilent(): Promise<void> {
    if (!this.#mayAsk) return
    const silent = [...(await silentAgents(this.#client))]
    this.#silentMs = new Map(silent.map((id) => [id, this.#silentMs.get(id) ?? performance.now()]))
  }
}
