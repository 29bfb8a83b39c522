/** The parts of a cluster that can fall silent while its leader answers. */
import type { Message, Reply } from '../../protocol/message.ts'
import { GetAgents, GetMetrics } from '../../protocol/operator/index.ts'
import {
  GetJobs,
  GetServices,
  type JobState,
  type ServiceState,
} from '../../protocol/work/index.ts'
import { CommandError } from '../base/command-error.ts'
import { expectsScheduler } from '../client/work-scheduler.ts'
import { readList } from '../paging/reading.ts'
import type { ClusterClient } from './connection.ts'

export interface Silent {
  /** Names of the masters that do not answer the leader. */
  readonly masters: readonly string[]
  /** Number of agents that the leader has marked unreachable. They are not in its list. */
  readonly agents: number
}

/** Undefined if the login may not read metrics. */
export async function silentParts(client: ClusterClient): Promise<Silent | undefined> {
  try {
    const { metrics } = (await client.master(GetMetrics)).get_metrics
    return {
      masters: metrics.flatMap(({ name, value }) =>
        value ? [] : (/^registrar\/log\/replicas\/(.+)\/reachable$/.exec(name)?.[1] ?? []),
      ),
      agents: metrics.find(({ name }) => name === 'master/slaves_unreachable')?.value ?? 0,
    }
  } catch (error) {
    if (error instanceof CommandError && error.code === 'DENIED') return undefined
    throw error
  }
}

/** A display of the scheduler's state must also work while no master leads. */
const glanceMs = 2000

/**
 * Host names by agent id, of the agents that the leader has no contact with and has not given up yet.
 * The scheduler still counts their tasks as running. Empty if no leader tells.
 */
export async function silentHosts({
  request,
  subjects,
}: ClusterClient): Promise<ReadonlyMap<string, string>> {
  const page = (paging: object) =>
    request(subjects.masterCall, { type: GetAgents.name, ...paging }, glanceMs) as Promise<object>
  try {
    const { get_agents } = (await readList(page)) as Reply<typeof GetAgents>
    const away = get_agents.agents.filter(({ active, deactivated }) => !active && !deactivated)
    const infos = [...away.map(({ agent_info }) => agent_info), ...get_agents.recovered_agents]
    return new Map(infos.map(({ id, hostname }) => [id?.value ?? '', hostname]))
  } catch (error) {
    if (error instanceof CommandError) return new Map()
    throw error
  }
}

export type Work =
  | {
      readonly scheduler: 'up'
      readonly services: readonly ServiceState[]
      readonly jobs: readonly JobState[]
    }
  /** `none`: the cluster runs without one. `denied`: the login may not ask it. */
  | { readonly scheduler: 'silent' | 'none' | 'denied' }

/** How long to wait for a scheduler without work if the broker cannot tell that there is none. */
const guessMs = 1000

/** Services and jobs. Unlike other commands, it does not wait for a scheduler to take over. */
export async function readWork(
  client: ClusterClient,
  frameworks: Parameters<typeof expectsScheduler>[0],
): Promise<Work> {
  if (expectsScheduler(frameworks)) return askScheduler(client, 'silent')
  const asked = askScheduler(client, 'none')
  // Logins with an account of their own never hear that nobody listens: for them, an absent
  // scheduler is as silent as one that hangs. A call to an agent that does not exist reveals that.
  const guessed = client.request(client.subjects.agentCall('nobody'), {}, guessMs).then(
    () => asked,
    (error: CommandError): Work | Promise<Work> =>
      error.code === 'TIMEOUT' ? { scheduler: 'none' } : asked,
  )
  return Promise.race([asked, guessed])
}

/** @param ifAbsent what it means if nobody listens */
async function askScheduler(
  { request, subjects }: ClusterClient,
  ifAbsent: 'silent' | 'none',
): Promise<Work> {
  const list = <M extends Message>({ name }: M) =>
    readList(
      (paging) => request(subjects.workCall, { type: name, ...paging }) as Promise<object>,
    ) as Promise<Reply<M>>
  try {
    const [{ get_services }, { get_jobs }] = await Promise.all([list(GetServices), list(GetJobs)])
    return { scheduler: 'up', services: get_services.services, jobs: get_jobs.jobs }
  } catch (error) {
    if (!(error instanceof CommandError)) throw error
    if (error.code === 'DENIED') return { scheduler: 'denied' }
    return { scheduler: error.code === 'NO_RESPONDERS' ? ifAbsent : 'silent' }
  }
}
