/** Whether the scheduler answers a command, its services and jobs, and the agents on which it cannot see them. */
import type { Message, Reply } from '../../protocol/schemas/message.ts'
import { isList } from '../../protocol/schemas/paging.ts'
import { expectsScheduler } from '../../protocol/work/framework.ts'
import {
  type FailingHost,
  GetJobs,
  GetServices,
  type JobState,
  type ServiceState,
} from '../../protocol/work/index.ts'
import type { Selection } from '../../protocol/work/selection.ts'
import { CommandError } from '../base/command-error.ts'
import { readList } from '../base/paging.ts'
import { type AskMaster, readAgents } from '../health/facts.ts'
import type { ClusterClient } from './connection.ts'
import { ignoreRefusal } from './refusals.ts'

export type Work =
  | {
      readonly scheduler: 'up'
      readonly services: readonly ServiceState[]
      readonly without_proxy?: readonly string[]
      readonly jobs: readonly JobState[]
      readonly failing_hosts?: readonly FailingHost[]
      /** How many there are, whether or not they are selected. */
      readonly totals: { readonly services: number; readonly jobs: number }
    }
  /** `none`: the cluster runs without one. `denied`: the login may not ask it. */
  | { readonly scheduler: 'silent' | 'none' | 'denied' }

/** How long to wait for a scheduler without work if the broker cannot tell that there is none. */
const guessMs = 1000

/**
 * Services and jobs. Unlike other commands, it does not wait for a scheduler to take over.
 * @param selection COMPAT(0.9.0): its schedulers list all, and without a total.
 */
export async function readWork(
  client: ClusterClient,
  frameworks: Parameters<typeof expectsScheduler>[0],
  selection: Selection = {},
): Promise<Work> {
  if (expectsScheduler(frameworks)) return askScheduler(client, selection, 'silent')
  const asked = askScheduler(client, selection, 'none')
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
  selection: Selection,
  ifAbsent: 'silent' | 'none',
): Promise<Work> {
  const list = <M extends Message>({ name }: M) =>
    readList(
      (paging) =>
        request(subjects.workCall, { type: name, ...selection, ...paging }) as Promise<object>,
    ) as Promise<Reply<M>>
  try {
    const [{ get_services }, { get_jobs }] = await Promise.all([list(GetServices), list(GetJobs)])
    const totals = {
      services: get_services.total ?? get_services.services.length,
      jobs: get_jobs.total ?? get_jobs.jobs.length,
    }
    return { scheduler: 'up', ...get_services, ...get_jobs, totals }
  } catch (error) {
    if (!(error instanceof CommandError)) throw error
    if (error.code === 'DENIED') return { scheduler: 'denied' }
    return { scheduler: error.code === 'NO_RESPONDERS' ? ifAbsent : 'silent' }
  }
}

/** A display of the scheduler's state must also work while no master leads. */
const glanceMs = 2000

type Glancing = Pick<ClusterClient, 'request' | 'subjects'>

/** Asks the leading master once, and waits only briefly. */
export function glanceAt({ request, subjects }: Glancing): AskMaster {
  return <M extends Message>(call: M) => {
    const page = (paging: object) =>
      request(subjects.masterCall, { type: call.name, ...paging }, glanceMs) as Promise<object>
    return (isList(call) ? readList(page) : page({})) as Promise<Reply<M>>
  }
}

/**
 * Ids of the agents that the leader has no contact with, and has not given up yet. The scheduler
 * still counts their tasks as running. Empty if no leader tells.
 */
export async function silentAgents(client: Glancing): Promise<ReadonlySet<string>> {
  const { agents = [] } = (await readAgents(glanceAt(client)).catch(ignoreRefusal)) ?? {}
  const silent = agents.filter(({ state }) => state === 'disconnected' || state === 'awaited')
  return new Set(silent.map(({ id }) => id))
}
