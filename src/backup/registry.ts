/** The registry of the masters as a part of a backup. */
import type { Leader } from '../../protocol/master/leader.ts'
import { Registry, RestoreRegistry } from '../../protocol/master/registrar.ts'
import { GetUsage } from '../../protocol/operator/index.ts'
import { checker } from '../../protocol/schemas/message.ts'
import { GetJob, GetJobs } from '../../protocol/work/index.ts'
import { CommandError, codeOf, commandError } from '../base/command-error.ts'
import { counted } from '../base/counted.ts'
import type { ClusterClient } from '../cluster/connection.ts'
import type { Ask } from '../framework/asking.ts'
import { readRegistry } from '../registry/backup.ts'
import { fromRegistry, isMember, occupiedBy, restore } from '../registry/index.ts'
import { parsePid, pid } from '../runtime/index.ts'
import type { RecordedTask } from '../sandbox/task-files.ts'
import { callScheduler } from '../submit/client.ts'
import { tasksOfRun } from '../submit/sandboxes.ts'
import type { PartKind } from './parts.ts'
import { isReadAlone, logsAmong } from './replicas.ts'

/** A large registry is written in one go. */
const restoreMs = 60_000

export const registry: PartKind<Registry> = {
  kind: 'registry',
  check: checker('registry', Registry),
  describe: ({ admitted, unreachable, quotas, policy, usage }) =>
    [
      counted(admitted.length + unreachable.length, 'agent'),
      counted(quotas.length, 'quota'),
      ...(policy?.teams.length ? [counted(policy.teams.length, 'team')] : []),
      ...(policy?.acls ? ['rules'] : []),
      ...(usage ? [`${counted(new Set(usage.map(({ day }) => day)).size, 'day')} of usage`] : []),
    ].join(', '),

  async save(cluster, { stale, wants }) {
    if (!wants('registry')) return []
    const { client, ask, nodes } = cluster
    const masters = nodes.filter(({ actors }) => actors.some(({ label }) => label === 'registrar'))
    const replicas = masters.map(({ node }) => ({ node, log: 'log' }))
    const [log] = await logsAmong(cluster, replicas)
    if (log === undefined) throw commandError('NO_LEADER', { cluster: client.subjects.cluster })
    const alone = isReadAlone(cluster, 'registry', log, stale)
    const source = { cluster: client.subjects.cluster, node: log.best.node, alone, withUsage: true }
    if (!alone) await collectUsage(client)
    const { registry: content } = await readRegistry(ask, source, new Date())
    return [{ name: 'registry', kind: 'registry', content }]
  },

  async prepare({ client, ask }, { content }, { force }) {
    const node = await leadingNode(client)
    const source = { cluster: client.subjects.cluster, node, alone: false }
    const present = fromRegistry((await readRegistry(ask, source, new Date())).registry)
    const kind = occupiedBy(present)
    // After an interrupted restore, the decisions come from the backup.
    const differs = restore(present, fromRegistry(content)).some(
      (change) => change.kind !== 'admitted' && change.kind !== 'unreachable',
    )
    if (kind !== undefined && differs && !force) {
      throw new CommandError(
        'CONFLICT',
        `the registry of this cluster is in use: it contains records of ${kind}`,
        'Keep it with --skip registry, or replace it with --force.',
      )
    }
    return { write: () => restoreRegistry(client, ask, content, true) }
  },
}

/** A report makes the leader ask the agents. Without one, the backup only lacks the last minute. */
async function collectUsage(client: ClusterClient): Promise<void> {
  const call = { type: GetUsage.name, get_usage: { until: '1970-01-01' } }
  await client.request(client.subjects.masterCall, call).catch((error) => {
    if (!(error instanceof CommandError)) throw error
  })
}

/** @throws CommandError NO_LEADER */
export async function leadingNode(client: ClusterClient, next?: string): Promise<string> {
  try {
    const { pid: leader } = (await client.request(client.subjects.leader, {})) as Leader
    return parsePid(leader as Parameters<typeof parsePid>[0]).node
  } catch (error) {
    if (codeOf(error) !== 'NO_RESPONDERS') throw error
    const { message, advice } = commandError('NO_LEADER', { cluster: client.subjects.cluster })
    throw new CommandError('NO_LEADER', message, next ?? advice)
  }
}

/** @throws CommandError CONFLICT if operators have made decisions, unless forced */
export async function restoreRegistry(
  client: ClusterClient,
  ask: Ask,
  saved: Registry,
  force: boolean,
): Promise<void> {
  const registrar = pid('registrar', await leadingNode(client))
  const body = { registry: withAgentsOf(saved, await tasksOfActiveRuns(client)), force }
  await ask(registrar, RestoreRegistry, body, restoreMs)
}

/**
 * A scheduler that has outlived the masters knows agents that joined after the backup. If the
 * registry lacked one that is cut off, the masters would report its tasks as unknown, which ends
 * their runs. With a record, the agent is awaited and then unreachable, like any other. It completes
 * the record when it returns.
 */
export function withAgentsOf(saved: Registry, tasks: readonly RecordedTask[]): Registry {
  const contents = fromRegistry(saved)
  const hosts = new Map(tasks.map(({ agent_id = '', hostname }) => [agent_id, hostname]))
  const added = [...hosts]
    .filter(([id]) => id !== '' && !isMember(contents, id) && !contents.gone.has(id))
    .map(([value, hostname]) => ({ id: { value }, hostname }))
  return { ...saved, admitted: [...saved.admitted, ...added] }
}

/** None if no scheduler answers. */
async function tasksOfActiveRuns(client: ClusterClient): Promise<RecordedTask[]> {
  const tasks: RecordedTask[] = []
  try {
    // Without the usual wait for a scheduler, because many clusters have none.
    await client.request(client.subjects.workCall, { type: 'GET_SCHEDULER' })
    for (const { name } of (await callScheduler(client, GetJobs, {})).get_jobs.jobs) {
      const { runs } = (await callScheduler(client, GetJob, { get_job: { name } })).get_job
      for (const run of runs.filter(({ state }) => state === 'running'))
        for (const task of await tasksOfRun(client, name, run, { state: 'running' }))
          tasks.push(task)
    }
  } catch (error) {
    if (!(error instanceof CommandError)) throw error
  }
  return tasks
}
