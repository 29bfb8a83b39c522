/** `meseta service info`: the state of a service, its instances, and why they failed. */

import { stripVTControlCharacters } from 'node:util'
import type {
  ServiceAccess,
  ServiceCompletion,
  ServiceFailure,
  ServiceState,
  WorkTask,
} from '../../../../protocol/work/index.ts'
import { roleOfName } from '../../../../protocol/work/names.ts'
import { CommandError } from '../../../base/command-error.ts'
import type { ClusterClient } from '../../../cluster/connection.ts'
import { ignoreRefusal } from '../../../cluster/refusals.ts'
import { silentAgents } from '../../../cluster/work-health.ts'
import { reportedProblems } from '../../../health/reported.ts'
import { describeAccess, describePrivatePorts } from '../../../health/service-access.ts'
import { shownState } from '../../../health/service-state.ts'
import { orphanNotices, unusedNotices } from '../../../health/unused-volumes.ts'
import { idOf } from '../../../sandbox/task-files.ts'
import { outputSettings, watchSettings } from '../../../settings/shared-settings.ts'
import { describeService, listInstances, roleSetting } from '../../../submit/client.ts'
import { failedChecks, renderFailedCheck } from '../../../submit/failed-checks.ts'
import { resolveWorkload } from '../../../submit/names.ts'
import { lastOutput } from '../../../submit/sandboxes.ts'
import { nameFacts } from '../../../submit/service-names.ts'
import { orphanedVolumesOf } from '../../../submit/unused-volumes.ts'
import {
  type Listing,
  type OutputFormat,
  printOrWatch,
  renderFacts,
  renderJson,
  renderListing,
} from '../../../terminal/listing.ts'
import type { Terminal } from '../../../terminal/terminal.ts'
import { age, timestamp } from '../../../terminal/times.ts'
import { imagesOf } from '../../../workloads/images.ts'
import { privatePorts } from '../../../workloads/network.ts'
import { hasPortsToClose } from '../../../workloads/network-policy.ts'
import { partsOf } from '../../../workloads/parts.ts'
import type { ServiceDocument } from '../../../workloads/spec.ts'
import { describeStorage } from '../../../workloads/storage.ts'
import { suspectTasks } from '../../../workloads/unhealthy-tasks.ts'
import { clusterCommand } from '../../options/cluster-command.ts'

export const info = clusterCommand({
  name: 'info',
  operands: '<name>',
  summary: 'Show one service, its instances and its recent failures.',
  examples: [['meseta service info web', 'including the reasons why instances do not start']],
  shared: { ...roleSetting, ...outputSettings, ...watchSettings },
  async run({ options, operands, client, terminal }) {
    const name = await resolveWorkload(client, 'service', operands[0]!).catch(async (error) => {
      throw await withUnusedVolumes(client, operands[0]!, error)
    })
    await printOrWatch(options, terminal, () => renderInfo(client, name, options.output, terminal))
  },
})

/** Adds the volumes that a removed service has left to the error that it does not exist. */
async function withUnusedVolumes(client: ClusterClient, given: string, error: unknown) {
  if (!(error instanceof CommandError) || error.code !== 'NOT_FOUND') return error
  const orphans = await orphanedVolumesOf(client, given).catch(ignoreRefusal)
  const lines = orphanNotices(orphans ?? []).map(({ cause, next }) => `warning: ${cause}. ${next}`)
  const advice = [error.advice, ...lines].filter(Boolean).join('\n')
  return new CommandError(error.code, error.message, advice, { details: error.details })
}

async function renderInfo(
  client: ClusterClient,
  name: string,
  output: OutputFormat,
  terminal: Terminal,
): Promise<string> {
  const described = await describeService(client, name)
  const instances = await listInstances(client, name)
  if (output === 'name') return instances.map(({ task_id }) => `${task_id}\n`).join('')
  const [failures, silent] = await Promise.all([
    withLastOutput(client, described.failures ?? []),
    silentAgents(client),
  ])
  const isUnknown = ({ agent_id }: { readonly agent_id?: string | undefined }) =>
    silent.has(agent_id ?? '')
  const suspects = suspectTasks(described.document as ServiceDocument, instances, failures)
  const failed_checks = await failedChecks(
    client,
    suspects.filter((task) => !isUnknown(task)),
  )
  if (output === 'json') return renderJson({ ...described, failures, instances, failed_checks })
  const { service, reverts_to, completed = [] } = described
  const state = shownState(service)
  const { reason, count, running, available, version, outcome, owner } = service
  const ended =
    outcome && `version ${outcome.version}, ${timestamp(outcome.ended * 1000)}: ${outcome.reason}`
  const unknown = instances.filter(isUnknown).length
  const doubt = unknown === 0 ? '' : `; ${unknown} of them on a host that does not answer`
  const done = service.completed === undefined ? '' : `, ${service.completed} completed`
  const { user } = described.document as ServiceDocument
  const facts = [
    ['service', service.name],
    ['role', roleOfName(service.name) ?? '-'],
    ['owner', owner ?? '-'],
    ...(user ? [['user', user] as const] : []),
    ['state', reason === undefined ? state : `${state}: ${reason}`],
    ['instances', `${count} wanted, ${running} running, ${available} available${done}${doubt}`],
    ...reportedProblems(service).map(
      ({ cause, next }) => ['problem', `${cause}. ${next}`] as const,
    ),
    ...unusedNotices(service).map(({ cause, next }) => ['unused', `${cause}. ${next}`] as const),
    ...scaleFacts(service, described.document as ServiceDocument),
    [
      'version',
      `${version}${reverts_to === undefined ? '' : `; a revert returns to ${reverts_to}`}`,
    ],
    ...imagesOf(described.document as ServiceDocument).map(
      (image) => ['image', `${image} ${described.images?.[image] ?? '(no digest yet)'}`] as const,
    ),
    ['last update', ended ?? '-'],
    ...preemptionFacts(service),
    ...partFacts(described.document as ServiceDocument),
    ...(await nameFacts(client, name, described.document as ServiceDocument)),
    ...accessFacts(service.name, described.document as ServiceDocument, described.access),
    ...privacyFacts(described.document as ServiceDocument),
  ] as const
  return [
    renderFacts(facts, terminal),
    ...(instances.length > 0 || completed.length === 0
      ? [renderListing(instanceListing(isUnknown), instances, output, terminal)]
      : []),
    ...(completed.length > 0
      ? [`Completed:\n${renderListing(completionListing, completed, output, terminal)}`]
      : []),
    ...failed_checks.map(renderFailedCheck),
    ...renderFailures(name, failures, output, terminal),
  ].join('\n')
}

function scaleFacts({ demand, scaling_problem }: ServiceState, { scale }: ServiceDocument) {
  if (scale === undefined) return []
  const range = `${scale.min} to ${scale.max} instances`
  const last = scaling_problem ?? (demand === undefined ? 'no answer yet' : `${demand} demanded`)
  const text = scale.demand === undefined ? `by load, ${range}` : `by demand, ${range}: ${last}`
  return [['scaling', text] as const]
}

function accessFacts(
  name: string,
  document: ServiceDocument,
  access: ServiceAccess | undefined,
): Array<readonly [string, string]> {
  if (access === undefined && !hasPortsToClose(document)) return []
  const refused = access?.refused.map(({ from, last }) => `${from} (${age(last * 1000)} ago)`) ?? []
  const advice = 'To admit one, add it to reachable_from'
  return [
    ['reachable from', describeAccess(name, document, access)],
    ...(refused.length > 0 ? [['refused', `${refused.join(', ')}. ${advice}`] as const] : []),
    ...(access?.policy.project?.internal
      ? [['internal', 'it reaches nothing outside the cluster'] as const]
      : []),
  ]
}

function privacyFacts(document: ServiceDocument): Array<readonly [string, string]> {
  const names = privatePorts(document)
  return names.length === 0 ? [] : [['private ports', describePrivatePorts(names)]]
}

function preemptionFacts({ preemptions }: ServiceState): Array<readonly [string, string]> {
  if (preemptions === undefined) return []
  const { count, last, role } = preemptions
  const many = count === 1 ? 'once,' : `${count} times, last`
  const whom = role === undefined ? '' : ` for the role ${role}`
  return [['preempted', `${many} ${age(last * 1000)} ago${whom}`]]
}

interface FailureWithOutput extends ServiceFailure {
  readonly output?: { readonly stdout: readonly string[]; readonly stderr: readonly string[] }
}

const linesShown = 8
const charactersShown = 300
const failuresWithOutput = 3

/** Reads the output of the last failures that differ: a crash loop repeats the same lines. */
function withLastOutput(
  client: ClusterClient,
  failures: readonly ServiceFailure[],
): Promise<FailureWithOutput[]> {
  const kindOf = ({ version, reason }: ServiceFailure) => `${version} ${reason}`
  const chosen = failures
    .filter((each, at) => !failures.slice(at + 1).some((later) => kindOf(later) === kindOf(each)))
    .slice(-failuresWithOutput)
  return Promise.all(
    failures.map(async (failure) => {
      const output = chosen.includes(failure) && (await lastOutput(client, failure, linesShown))
      return output ? { ...failure, output } : failure
    }),
  )
}

function renderFailures(
  name: string,
  failures: readonly FailureWithOutput[],
  format: OutputFormat,
  terminal: Terminal,
): string[] {
  const last = failures.at(-1)
  if (last === undefined) return []
  const newestFirst = failures.toReversed()
  const outputs = newestFirst.flatMap(({ output, ...failure }) =>
    (['stdout', 'stderr'] as const).flatMap((stream) => {
      const lines = (output?.[stream] ?? []).map((line) => `  ${printable(line)}\n`)
      const id = idOf({ ...failure, part: failure.failed_part })
      return lines.length === 0 ? [] : `Last lines of ${stream} of ${id}:\n${lines.join('')}`
    }),
  )
  const stream = last.output?.stdout.length && !last.output.stderr.length ? '' : ' --stderr'
  return [
    `Recent failures:\n${renderListing(failureListing, newestFirst, format, terminal)}`,
    ...outputs,
    `For the whole output: meseta service logs ${name} --task ${last.task_id}${stream}\n`,
  ]
}

/** A task's output must not control the reader's terminal. */
function printable(line: string): string {
  const text = stripVTControlCharacters(line).replaceAll(/[^\P{Cc}\t]/gu, '')
  return text.length > charactersShown ? `${text.slice(0, charactersShown)}...` : text
}

const instanceListing = (isUnknown: (instance: WorkTask) => boolean): Listing<WorkTask> => ({
  empty: 'No instances are running.',
  name: ({ task_id }) => task_id,
  columns: [
    { title: 'INDEX', value: ({ index }) => String(index), right: true },
    { title: 'STATE', value: (instance) => (isUnknown(instance) ? 'unknown' : instance.state) },
    { title: 'HOST', value: ({ hostname }) => hostname },
    {
      title: 'PORTS',
      value: ({ ports }) =>
        Object.entries(ports)
          .map(([name, port]) => `${name}:${port}`)
          .join(' ') || '-',
    },
    { title: 'VERSION', value: ({ version }) => String(version), right: true },
    { title: 'AGE', value: ({ launched }) => age(launched * 1000) },
    { title: 'TASK', value: ({ task_id }) => task_id },
  ],
})

const completionListing: Listing<ServiceCompletion> = {
  empty: 'No instance has completed.',
  name: ({ task_id }) => task_id,
  columns: [
    { title: 'INDEX', value: ({ index }) => String(index), right: true },
    { title: 'HOST', value: ({ hostname }) => hostname },
    { title: 'VERSION', value: ({ version }) => String(version), right: true },
    { title: 'ENDED', value: ({ ended }) => `${age(ended * 1000)} ago` },
    { title: 'TASK', value: ({ task_id }) => task_id },
  ],
}

const failureListing: Listing<ServiceFailure> = {
  empty: 'No instance has failed.',
  name: ({ task_id }) => task_id,
  columns: [
    { title: 'INDEX', value: ({ index }) => String(index), right: true },
    { title: 'EXIT CODE', value: ({ exit_code }) => String(exit_code ?? '-'), right: true },
    { title: 'HOST', value: ({ hostname }) => hostname },
    { title: 'VERSION', value: ({ version }) => String(version), right: true },
    { title: 'ENDED', value: ({ ended }) => `${age(ended * 1000)} ago` },
    { title: 'TASK', value: ({ task_id }) => task_id },
    { title: 'REASON', value: ({ reason }) => printable(reason) },
  ],
}

/** Only those that the service has. */
function partFacts(document: ServiceDocument): Array<readonly [string, string]> {
  const names = (wanted: string) =>
    partsOf(document).flatMap(({ kind, name }) => (kind === wanted ? name : []))
  const storage = describeStorage(document)
  const facts = {
    mode: document.mode === 'global' ? ['global: one instance on every matching host'] : [],
    'init tasks': names('init'),
    sidecars: names('sidecar'),
    storage,
  }
  return Object.entries(facts).flatMap(([title, values]) =>
    values.length === 0 ? [] : [[title, values.join(', ')] as const],
  )
}
