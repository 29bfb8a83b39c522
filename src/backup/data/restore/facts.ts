/** Reads what decides whether a part is restored (plan.ts). It changes nothing. */
import {
  type AgentHealth,
  GetAgentHealth,
  GetHealth,
  GetMaintenanceStatus,
} from '../../../../protocol/operator/index.ts'
import type { AgentState } from '../../../../protocol/v1/state.ts'
import type { Unrestored, WorkStorage, WorkTask } from '../../../../protocol/work/index.ts'
import { CommandError, codeOf } from '../../../base/command-error.ts'
import { retry } from '../../../base/time.ts'
import { agentsOf, idOf } from '../../../cluster/agents.ts'
import { ignoreRefusal } from '../../../cluster/refusals.ts'
import { volumesOf } from '../../../cluster/reserved.ts'
import { readAgents } from '../../../health/facts.ts'
import { homeOfVolume } from '../../../resources/service-storage.ts'
import { describeService, listInstances, unlessMissing } from '../../../submit/client.ts'
import { homesOf, type Location, listNamedStorage, locationOf } from '../../../submit/storage.ts'
import type { ServiceDocument } from '../../../workloads/spec.ts'
import { ownStorage } from '../../../workloads/storage.ts'
import { namedStorageOf, writtenStorageOf } from '../coverage.ts'
import { markOf } from '../unrestored.ts'
import type { RestorePorts, Step } from './ports.ts'

/** An agent that restarts answers again within this time. */
const ANSWER_MS = 5000

/**
 * What is known of the volumes in one place.
 * - `present`: the master lists them, and their agent has just answered.
 * - `silent`: the master lists them, but their agent does not answer.
 * - `disconnected`, `awaited`, `unreachable`: the master misses their agent.
 * - `left`, `maintenance`: their host has left the cluster, and keeps them.
 * - `lost`: their agent is marked as gone, or their host is in the cluster without them.
 */
export type PlaceState =
  | 'present'
  | 'silent'
  | Exclude<AgentHealth['state'], 'active' | 'deactivated'>
  | 'left'
  | 'maintenance'
  | 'lost'

export interface Place extends Pick<Location, 'id' | 'agent_id' | 'hostname'> {
  /** Of the instance. Absent for named storage. */
  readonly index?: number
  /** The name of named storage. */
  readonly storage?: string
  readonly state: PlaceState
}

export interface Facts {
  readonly document: ServiceDocument
  readonly count: number
  /** Of the instance that gets the part. It may have got storage of its own since the backup. */
  readonly index: number | undefined
  /** The indexes that have a task. */
  readonly running: readonly number[]
  readonly places: readonly Place[]
  /** `held`: most replicas of its state run. `lost`: most say that they lack their data. */
  readonly quorum: 'held' | 'lost' | 'unknown'
  readonly unfinished: Unrestored | undefined
  /** The ids of the places that it does not use, and that an operator may adopt. */
  readonly unused?: readonly string[]
}

type Located = Location & Omit<Place, 'state'> & { readonly used?: boolean }

/** One look at the cluster. It asks the master for its agents, and each agent for an answer, only once. */
export class Survey {
  readonly #ports: RestorePorts
  readonly #answers = new Map<string, Promise<boolean>>()
  #agents: Promise<[AgentState[], Awaited<ReturnType<typeof readAgents>>]> | undefined

  constructor(ports: RestorePorts) {
    this.#ports = ports
  }

  /**
   * Undefined if there is no such service.
   * @param asksReplicas whether to find out if the quorum is lost, which may take a minute
   */
  async factsOf(step: Step, asksReplicas: boolean): Promise<Facts | undefined> {
    const { client } = this.#ports
    const { service, saved, contents } = step
    const found = await unlessMissing(describeService(client, service))
    if (found === undefined) return undefined
    const document = found.document as ServiceDocument
    const isOwn = saved.source !== 'state' && ownStorage(document) !== undefined
    const index = saved.index ?? (isOwn ? 0 : undefined)
    const instances = await listInstances(client, service)
    // Other storage may just have been restored, which says nothing about this part.
    const places = (await this.placesOf(service, document, index)).filter(
      (place) => place.state !== 'present' || isInPart(step, document, place),
    )
    const replicas = replicasOf(step, document)
    const isHeld = await this.#hasQuorum(instances, replicas)
    const mayBeLost = !isHeld && asksReplicas && places.some(({ state }) => state === 'present')
    const isLost = mayBeLost && (await contents.hasLostQuorum(replicas))
    return {
      document,
      count: found.service.count,
      index,
      places,
      running: instances.map((each) => each.index),
      quorum: isHeld ? 'held' : isLost ? 'lost' : 'unknown',
      unfinished: markOf(found.service, index),
      unused: (found.service.unused_volumes ?? []).flatMap(
        ({ volume }) => homeOfVolume(volume) ?? [],
      ),
    }
  }

  /** @param index undefined: of all instances */
  async placesOf(
    service: string,
    document: ServiceDocument,
    index: number | undefined,
  ): Promise<Place[]> {
    const { client } = this.#ports
    const homes = await homesOf(client, service)
    const own = homes.filter((home) => home.index === (index ?? home.index))
    const mounted = namedStorageOf(service, document)
    const named = mounted.length > 0 ? await listNamedStorage(client) : []
    return this.#withStates([...own, ...locate(named.filter(({ name }) => mounted.includes(name)))])
  }

  placesOfStorage(all: readonly WorkStorage[]): Promise<Place[]> {
    return this.#withStates(locate(all))
  }

  #withStates(all: readonly Located[]): Promise<Place[]> {
    return Promise.all(all.map(async (each) => ({ ...each, state: await this.#stateOf(each) })))
  }

  async #stateOf(place: Located): Promise<PlaceState> {
    const { agent_id, hostname, volumes, used } = place
    const [agents, health] = await this.#readAgents()
    const { state = 'active' } = health.agents.find(({ id }) => id === agent_id) ?? {}
    if (state !== 'active' && state !== 'deactivated') return state
    const keeper =
      agents.find((agent) => volumesOf([agent]).some(({ id }) => id in volumes)) ??
      // The master lists the volumes of a first task only when its agent has created them.
      agents.find((agent) => used === true && idOf(agent) === agent_id)
    if (keeper !== undefined) return (await this.#isAnswering(idOf(keeper))) ? 'present' : 'silent'
    const isHere = agents.some(
      (agent) => idOf(agent) === agent_id || agent.agent_info.hostname === hostname,
    )
    return isHere ? 'lost' : this.#stateOfAbsent(place)
  }

  async #stateOfAbsent({ agent_id, hostname: host }: Located): Promise<PlaceState> {
    const { master } = this.#ports.client
    const health = await master(GetAgentHealth, { gone_among: [agent_id] }).catch(ignoreRefusal)
    const maintenance = await master(GetMaintenanceStatus).catch(ignoreRefusal)
    const down = maintenance?.get_maintenance_status.status.down_machines ?? []
    const isDown = down.some(({ hostname }) => hostname?.toLowerCase() === host.toLowerCase())
    // The login may not be allowed to ask which agents are gone.
    if (health?.get_agent_health.gone?.includes(agent_id) ?? !isDown) return 'lost'
    return isDown ? 'maintenance' : 'left'
  }

  /** Neither the scheduler nor the master may have heard yet that an agent is lost. */
  async #hasQuorum(instances: readonly WorkTask[], count: number): Promise<boolean> {
    if (count === 0) return false
    const [agents] = await this.#readAgents()
    const active = agents.filter((agent) => agent.active).map(idOf)
    const replicas = instances.filter(
      ({ index, state, agent_id }) =>
        index < count && state === 'available' && active.includes(agent_id),
    )
    const answers = await Promise.all(replicas.map(({ agent_id }) => this.#isAnswering(agent_id)))
    return answers.filter(Boolean).length > count / 2
  }

  #readAgents() {
    const { client } = this.#ports
    this.#agents ??= Promise.all([agentsOf(client), readAgents(client.master)])
    return this.#agents
  }

  #isAnswering(agent: string): Promise<boolean> {
    const { client, clock, signal } = this.#ports
    const mayPass = (error: unknown) => ['TIMEOUT', 'NO_RESPONDERS'].includes(codeOf(error))
    const schedule = { everyMs: 500, forMs: ANSWER_MS, signal, mayPass }
    const answer =
      this.#answers.get(agent) ??
      retry(clock, schedule, () => client.agent(agent, GetHealth)).then(
        () => true,
        (error: unknown) => {
          if (signal.aborted || !(error instanceof CommandError)) throw error
          // A refusal is an answer too.
          return !mayPass(error)
        },
      )
    this.#answers.set(agent, answer)
    return answer
  }
}

function locate(all: readonly WorkStorage[]): Located[] {
  return all.flatMap((storage) => {
    const location = locationOf(storage)
    return location ? { ...location, storage: storage.name, used: storage.used } : []
  })
}

/** Whether a restore of the part would write there. In doubt, it would. */
function isInPart(
  { saved, service }: Step,
  document: ServiceDocument,
  { storage }: Place,
): boolean {
  if (storage === undefined) return true
  if (saved.source === 'state') return false
  if (saved.source === 'storage' && saved.live === undefined) return true
  // A single volume fits any single volume, also one that it only reads.
  const written = writtenStorageOf(service, document)
  return written.includes(storage) || (written.length === 0 && !ownStorage(document))
}

/** How many instances hold the data of this part together. 0 unless it is a state. */
export function replicasOf({ saved }: Pick<Step, 'saved'>, document: ServiceDocument): number {
  return saved.source === 'state' ? (document.state_replicas ?? 0) : 0
}
