/** `/state`, `/state-summary`, `/slaves`, `/frameworks` and `/tasks`: all of them from the mirror. */

import type { GetFlags, GetMaster, GetOffers } from '../../../protocol/operator/index.ts'
import type { Reply } from '../../../protocol/schemas/message.ts'
import type { FrameworkState, VersionInfo } from '../../../protocol/v1/index.ts'
import { entryOf } from '../entry-of.ts'
import { masterLog } from '../files/handlers.ts'
import { lazyMap } from '../http/lazy-json.ts'
import type { Query } from '../http/query.ts'
import type { Contents, TaskList } from '../mirror/index.ts'
import {
  type Document,
  type MasterAddress,
  masterCapabilities,
  mesosBuild,
} from '../v1/documents.ts'
import { agentInfoObject, agentObject, fullAgentObject } from './agents.ts'
import { frameworkObject, frameworkSummary } from './frameworks.ts'
import { executorObject, offerObject, taskObject } from './tasks.ts'

/** The data behind an endpoint. */
export interface Sources {
  readonly contents: Contents
  readonly offers: Reply<typeof GetOffers>['get_offers']['offers']
  readonly master: Reply<typeof GetMaster>['get_master']
  readonly build: VersionInfo
  readonly flags: Document
  readonly address: MasterAddress
  readonly cluster: string
  readonly unreachableAgents: number
}

/** Empty without an answer: Mesos leaves out of its state what the login may not see. */
export function flagsObject(answer?: Reply<typeof GetFlags>): Record<string, string | undefined> {
  return Object.fromEntries(answer?.get_flags.flags?.map(({ name, value }) => [name, value]) ?? [])
}

/** Programs written for Mesos look for all of these. */
export function buildObject(info: VersionInfo) {
  const { version, git_tag, build_date = '', build_time = 0, build_user = '' } = mesosBuild(info)
  return { version, git_tag, build_date, build_time, build_user }
}

export function stateDocument(sources: Sources): Document {
  const { contents, master, build, flags, address, cluster } = sources
  const { hostname, ip, port } = address
  const { id = '', domain } = master.master_info ?? {}
  const pid = `master@${ip}:${port}`
  const active = [...contents.agents.values()].filter((agent) => agent.active).length
  return {
    ...buildObject(build),
    start_time: master.start_time ?? 0,
    ...(master.elected_time !== undefined && { elected_time: master.elected_time }),
    id,
    pid,
    hostname,
    capabilities: masterCapabilities,
    activated_slaves: active,
    deactivated_slaves: contents.agents.size - active,
    unreachable_slaves: sources.unreachableAgents,
    ...(domain !== undefined && { domain }),
    leader: pid,
    leader_info: { id, pid, port, hostname, ...(domain !== undefined && { domain }) },
    cluster,
    // If this is set, Mesos' web pages link to the log.
    flags: { external_log_file: masterLog, ...flags },
    external_log_file: masterLog,
    slaves: lazyMap(contents.agents.values(), agentObject),
    recovered_slaves: lazyMap(contents.recoveredAgents, agentInfoObject),
    ...frameworksDocument(sources),
    orphan_tasks: [],
  }
}

export function slavesDocument({ agents, recoveredAgents }: Contents, id: string | null): Document {
  const isMeant = (each: { id?: { value: string } }) => id === null || each.id?.value === id
  const registered = [...agents.values()].filter(({ agent_info }) => isMeant(agent_info))
  return {
    slaves: lazyMap(registered, fullAgentObject),
    recovered_slaves: recoveredAgents.filter(isMeant).map(agentInfoObject),
  }
}

/** All frameworks, or one. */
export function frameworksDocument(
  { contents, offers }: Pick<Sources, 'contents' | 'offers'>,
  id: string | null = null,
): Document {
  const rows = [...contents.tasks].filter((row) => id === null || row.framework === id)
  const tasks = Map.groupBy(rows, ({ framework }) => framework)
  const offered = Map.groupBy(offers, (offer) => offer.framework_id.value)
  const executors = Map.groupBy(
    contents.executors,
    ({ executor_info }) => executor_info.framework_id?.value ?? '',
  )
  const whole = (framework: FrameworkState) => {
    const own = framework.framework_info.id?.value ?? ''
    const lists = Map.groupBy(tasks.get(own) ?? [], ({ list }) => list)
    const ofList = (list: TaskList) =>
      lazyMap(lists.get(list) ?? [], (row) => taskObject(row.document()))
    return {
      ...frameworkObject(framework),
      tasks: ofList('active'),
      unreachable_tasks: ofList('unreachable'),
      completed_tasks: ofList('completed'),
      offers: (offered.get(own) ?? []).map((offer) =>
        offerObject(offer, framework.framework_info.role),
      ),
      executors: (executors.get(own) ?? []).map(executorObject),
    }
  }
  const meant = (frameworks: ReadonlyMap<string, FrameworkState>) =>
    lazyMap(id === null ? frameworks.values() : [frameworks.get(id) ?? []].flat(), whole)
  return {
    frameworks: meant(contents.frameworks),
    completed_frameworks: meant(contents.completedFrameworks),
    unregistered_frameworks: [],
  }
}

/** `/tasks`: newest first, unless `order=asc`. */
export function tasksDocument({ tasks }: Contents, query: Query): Document {
  const framework = query.text('framework_id')
  const task = query.text('task_id')
  const rows = [...tasks].filter(
    (row) => (framework ?? row.framework) === row.framework && (task ?? row.id) === row.id,
  )
  const direction = query.choice('order', ['asc', 'desc', 'des']) === 'asc' ? 1 : -1
  rows.sort((left, right) => direction * (left.begun - right.begun))
  const offset = query.integer('offset', 0) ?? 0
  const limit = query.integer('limit') ?? 100
  const end = limit < 0 ? rows.length : offset + limit
  return { tasks: lazyMap(rows.slice(offset, end), (row) => taskObject(row.document())) }
}

/** The states that `/state-summary` counts. */
const countedStates = [
  'STAGING',
  'STARTING',
  'RUNNING',
  'KILLING',
  'FINISHED',
  'KILLED',
  'FAILED',
  'LOST',
  'ERROR',
  'UNREACHABLE',
].map((name) => `TASK_${name}`)

export function summaryDocument(contents: Contents, { hostname }: MasterAddress, cluster: string) {
  const summaries = { agents: new Map<string, Tally>(), frameworks: new Map<string, Tally>() }
  for (const { framework, agent, state } of contents.tasks) {
    if (!contents.frameworks.has(framework)) continue
    countIn(summaries.agents, agent, state, framework)
    countIn(summaries.frameworks, framework, state, agent)
  }
  return {
    hostname,
    cluster,
    slaves: lazyMap(contents.agents, ([id, agent]) => {
      const { states, others } = summaries.agents.get(id) ?? newTally()
      return { ...agentObject(agent), ...states, framework_ids: [...others] }
    }),
    frameworks: lazyMap(contents.frameworks, ([id, framework]) => {
      const { states, others } = summaries.frameworks.get(id) ?? newTally()
      return { ...frameworkSummary(framework), ...states, slave_ids: [...others] }
    }),
  }
}

interface Tally {
  readonly states: Record<string, number>
  /** Agents of a framework, frameworks of an agent. */
  readonly others: Set<string>
}

function newTally(): Tally {
  return { states: Object.fromEntries(countedStates.map((state) => [state, 0])), others: new Set() }
}

function countIn(tallies: Map<string, Tally>, id: string, state: string, other: string): void {
  const tally = entryOf(tallies, id, newTally)
  const count = tally.states[state]
  if (count !== undefined) tally.states[state] = count + 1
  tally.others.add(other)
}
