/** The commands that replace the instances of a service. */

import { setTimeout as sleep } from 'node:timers/promises'
import {
  PromoteService,
  type Reason,
  RebalanceService,
  RestartService,
  RevertService,
  type ServiceFailure,
  type ServiceState,
} from '../../../../protocol/work/index.ts'
import { usage } from '../../../base/command-error.ts'
import { defined } from '../../../base/defined.ts'
import {
  type ClusterClient,
  type ConnectionOptions,
  withCluster,
} from '../../../cluster/connection.ts'
import { listed } from '../../../health/problems.ts'
import { availabilityText, shownState } from '../../../health/service-state.ts'
import * as option from '../../../settings/option.ts'
import { connectionSettings, outputSettings } from '../../../settings/shared-settings.ts'
import { applyWork, localAuthor, renderChanges } from '../../../submit/applying.ts'
import {
  advisedName,
  callScheduler,
  describeService,
  leaveStorageSetting,
  listInstances,
  listVersions,
  roleSetting,
  withConsent,
} from '../../../submit/client.ts'
import { exactWorkload } from '../../../submit/names.ts'
import { exactName, fieldChanges, renderFieldChanges } from '../../../submit/planning.ts'
import { readWork } from '../../../submit/reading.ts'
import { unreadableEntities } from '../../../submit/reverts.ts'
import type { Terminal } from '../../../terminal/terminal.ts'
import { percent } from '../../../workloads/fields.ts'
import type { ServiceDocument, WorkloadDocuments } from '../../../workloads/spec.ts'
import { routesOf } from '../../../workloads/traffic.ts'
import { clusterCommand } from '../../options/cluster-command.ts'
import { command } from '../../options/command.ts'
import { sharingSetting } from '../../options/files.ts'
import { reportUnreadable } from './after-revert.ts'
import { noteLastErrors } from './failure-output.ts'

export const update = command({
  name: 'update',
  operands: '<file>',
  summary: 'Update services from a document and wait for the result.',
  about:
    'Like "apply", but waits until the update is complete, and exits with 1 if it fails. After a revert, it tells how many entities are unreadable. It leaves out the jobs of the file.',
  examples: [
    ['meseta service update shop.toml', 'returns when all instances are updated'],
    [
      'meseta service update --canary 5% shop.toml',
      'one new instance gets 5 % of the traffic; then use "promote" or "revert"',
    ],
  ],
  shared: { ...connectionSettings, ...roleSetting, ...outputSettings },
  own: {
    canary: option.text(
      'start with one canary instance that gets this share of the traffic',
      'PERCENT',
    ),
    ...leaveStorageSetting,
    ...sharingSetting,
  },
  run: ({ options, operands, terminal }) => {
    const work = readWork(operands)
    const service = withCanaries(work.service, options.canary)
    const jobs = Object.keys(work.job)
    if (jobs.length > 0)
      terminal.note(
        `warning: this updates only services, and leaves out ${jobs.length === 1 ? 'the job' : 'the jobs'} ${listed(jobs)}. For jobs: meseta apply -f ${operands[0]}`,
      )
    return withCluster(options, async (client) => {
      const { leave_storage, share_data } = options
      const changes = await applyWork(withConsent(client, { leave_storage, share_data }), {
        service,
      })
      terminal.out(renderChanges(changes, options.output, terminal))
      // A service whose instances stay may still show the failure of an earlier update.
      const earlier = new Map<string, number | undefined>()
      for (const { name, change } of changes) {
        const exact = exactName(client, name)
        const described = change === 'replace' ? undefined : await describeService(client, exact)
        earlier.set(exact, described?.service.outcome?.ended)
      }
      return follow(client, earlier, terminal, { connection: options })
    })
  },
})

/** Gives the services updates that first try a canary on a share of the traffic. */
function withCanaries(
  services: WorkloadDocuments['service'],
  share: string,
): WorkloadDocuments['service'] {
  if (share === '') return services
  const traffic = percent().read(share)
  if (!traffic.ok) throw usage(`--canary ${traffic.error[0]?.problem}`)
  return Object.fromEntries(
    Object.entries(services).map(([name, { update, ...rest }]) => {
      if (routesOf(rest).length === 0)
        throw usage(`--canary: ${name} has no route, so its traffic cannot be shared`)
      const canary = Math.max(1, update.canary)
      return [name, { ...rest, update: { ...update, canary, traffic: traffic.value } }]
    }),
  )
}

/** Pause between two checks. */
const lookMs = 500

/**
 * Prints each change until all instances are replaced, or the update waits for the user.
 * @param services by name, the end of an earlier update whose outcome does not count
 * @param givesUp whether to stop waiting for an update that the scheduler cannot revert. It goes on
 * @param connection with it, a failed update also tells whether its revert has left entities unreadable
 */
export async function follow(
  client: ClusterClient,
  services: ReadonlyMap<string, number | undefined>,
  terminal: Terminal,
  { givesUp = false, connection }: { givesUp?: boolean; connection?: ConnectionOptions } = {},
): Promise<number> {
  const said = new Map<string, string>()
  const explained = new Set<string>()
  const startMs = performance.now()
  for (; ; await sleep(lookMs)) {
    const all: ServiceState[] = []
    for (const [name, earlier] of services) {
      const described = await describeService(client, name)
      const { outcome, ...service } = described.service
      const isOver = outcome?.ended === earlier && service.state !== 'paused'
      all.push(outcome === undefined || isOver ? service : { ...service, outcome })
      const line = progressLine(service)
      if (said.get(name) !== line) terminal.out(line)
      said.set(name, line)
      const failure = causeOf(all.at(-1)!, described.failures)
      if (failure !== undefined && !explained.has(name)) {
        explained.add(name)
        await noteLastErrors(client, failure, terminal)
      }
      // No update is left to revert or pause, and nothing will change any more.
      if (service.failed !== undefined && (isOver || (outcome?.reason ?? 'done') === 'done')) {
        terminal.note(`For the details: meseta service info ${name}`)
        return 1
      }
      const problem = givesUp && (await deadEndOf(client, name, described, startMs))
      if (!problem) continue
      terminal.note(`${name} has no version that worked to return to, and ${problem}`)
      terminal.note(`It keeps trying. For the details: meseta service info ${name}`)
      return 1
    }
    if (all.some(({ outcome }) => outcome !== undefined && outcome.reason !== 'done')) {
      for (const service of all) printOutcome(service, terminal)
      for (const [index, name] of [...services.keys()].entries())
        if (connection && wasReverted(all[index]!))
          await reportUnreadable(client, connection, name, all[index]!, terminal)
      return 1
    }
    const isSettled = ({ state, moving }: ServiceState) =>
      ['running', 'canary', 'stopped'].includes(state) && moving === undefined
    if (!all.every(isSettled)) continue
    for (const { name } of all.filter(({ state }) => state === 'canary')) {
      terminal.note(`To finish the update: meseta service promote ${name}`)
      terminal.note(`To undo it: meseta service revert ${name}`)
    }
    return 0
  }
}

/** The last failed task of an update that has failed, or of a version that keeps failing. */
function causeOf(
  { outcome, keeps_failing, version }: ServiceState,
  failures: readonly ServiceFailure[] = [],
): ServiceFailure | undefined {
  const hasFailed = outcome !== undefined && outcome.reason !== 'done'
  if (!hasFailed && keeps_failing !== true) return undefined
  return failures.findLast((each) => each.version === (hasFailed ? outcome.version : version))
}

/** Why the update would have failed by now, if no version of the service has ever worked. */
async function deadEndOf(
  client: ClusterClient,
  name: string,
  { service, document, failures = [] }: Awaited<ReturnType<typeof describeService>>,
  startMs: number,
): Promise<string | undefined> {
  const { update } = document as ServiceDocument
  const failed = failures.filter(({ version }) => version === service.version).length
  const isBroken = service.keeps_failing === true && failed >= update.failures
  const isLate = performance.now() - startMs >= update.deadline * 1000
  if (service.state !== 'updating' || !(isBroken || isLate)) return undefined
  const versions = await listVersions(client, name)
  if (versions.some(({ outcome }) => outcome?.state === 'worked')) return undefined
  const problem = isBroken ? 'this one fails too' : `this one is not up after ${update.deadline} s`
  return service.reason === undefined ? problem : `${problem}: ${service.reason}`
}

function progressLine(service: ServiceState): string {
  const { name, reason, version } = service
  const state = shownState(service)
  const ready = availabilityText(service)
  return `${name}: ${state}, version ${version}, ${ready}${reason === undefined ? '' : `: ${reason}`}\n`
}

function wasReverted({ outcome, state }: ServiceState): boolean {
  return outcome !== undefined && outcome.reason !== 'done' && state !== 'paused'
}

function printOutcome({ name, outcome, state, version }: ServiceState, terminal: Terminal): void {
  if (outcome === undefined) return
  terminal.out(`${name}: ${outcome.reason}\n`)
  if (outcome.reason === 'done') return
  const next = state === 'paused' ? 'is paused' : `was reverted to version ${version}`
  terminal.out(`${name}: the update to version ${outcome.version} failed and ${next}\n`)
  terminal.note(`For the details: meseta service info ${name}`)
}

export function noteRoom(
  name: string,
  answer: { warnings?: readonly Reason[] },
  terminal: Terminal,
): void {
  for (const { message } of answer.warnings ?? [])
    terminal.note(`warning: service ${name} ${message}`)
}

export const promote = clusterCommand({
  name: 'promote',
  operands: '<name>',
  summary: 'Approve the canaries and continue the update.',
  examples: [['meseta service promote web', 'all instances are updated']],
  shared: roleSetting,
  async run({ operands, client, terminal }) {
    const name = await exactWorkload(client, 'service', operands[0]!)
    const { version } = (await describeService(client, name)).service
    await callScheduler(client, PromoteService, { promote_service: { name } })
    terminal.out(`updating all instances of ${name} to version ${version}\n`)
  },
})

export const revert = clusterCommand({
  name: 'revert',
  operands: '<name> [version]',
  summary: 'Return to an earlier version: the last one that worked, or the given one.',
  about:
    'Restores the whole document of that version. "service history" lists the versions. Warns if that version cannot read the entities that a newer one has stored.',
  examples: [['meseta service revert web', 'also during an update']],
  shared: roleSetting,
  async run({ operands: [given = '', text], client, terminal }) {
    const version = text === undefined ? undefined : Number(text)
    if (version !== undefined && !Number.isInteger(version))
      throw usage(`the version must be a number, not ${text}`)
    const name = await exactWorkload(client, 'service', given)
    const before = await describeService(client, name)
    const versions = await listVersions(client, name)
    const wanted = versions.find(({ number }) => number === (version ?? before.reverts_to))
    const revert_service = defined({ name, author: localAuthor(), version })
    const answer = await callScheduler(client, RevertService, { revert_service })
    const after = await describeService(client, name)
    terminal.out(`${name} returns to version ${after.service.version}\n`)
    terminal.out(renderFieldChanges(fieldChanges(before.document, after.document)))
    if (wanted?.outcome?.state === 'failed')
      terminal.note(`warning: version ${wanted.number} has failed before: ${wanted.outcome.reason}`)
    const unreadable = wanted ? unreadableEntities(wanted, versions) : []
    for (const line of unreadable) terminal.note(`warning: ${line}`)
    if (unreadable.length > 0)
      terminal.note(
        `They refuse requests, but nothing is lost. To use them again, apply a corrected newer version, or run: meseta service revert ${advisedName(client, name)} ${before.service.version}`,
      )
    noteRoom(name, answer, terminal)
  },
})

export const restart = clusterCommand({
  name: 'restart',
  operands: '<name>',
  summary: 'Replace all instances step by step, and wait for the result.',
  about:
    'The new instances keep their images, and get the current secrets. If they do not work, the update is reverted, and the command exits with 1.',
  examples: [
    ['meseta service restart web', 'even if nothing has changed'],
    ['meseta service pull web', 'to take a newer image instead'],
  ],
  shared: roleSetting,
  own: {
    keep_images: option.flag('no effect: a restart always keeps the images'),
  },
  async run({ operands, options, client, terminal }) {
    const name = await exactWorkload(client, 'service', operands[0]!)
    const answer = await callScheduler(client, RestartService, {
      // COMPAT(0.9.0): without `images`, its scheduler takes the newest ones.
      restart_service: { name, author: localAuthor(), images: {} },
    })
    noteRoom(name, answer, terminal)
    return follow(client, new Map([[name, undefined]]), terminal, { connection: options })
  },
})

export const rebalance = clusterCommand({
  name: 'rebalance',
  operands: '<name>',
  summary: 'Spread the instances evenly over the hosts, and wait for the result.',
  about:
    'Moves instances step by step, within the limits of an update, to the hosts that have the fewest. Instances with storage cannot move.',
  examples: [['meseta service rebalance web', 'after hosts have joined']],
  shared: roleSetting,
  async run({ operands, client, terminal }) {
    const name = await exactWorkload(client, 'service', operands[0]!)
    const earlier = (await describeService(client, name)).service.outcome?.ended
    const answer = await callScheduler(client, RebalanceService, { rebalance_service: { name } })
    if (answer.rebalance_service.moving === 0) {
      terminal.out(`${name} stays as it is: no host with fewer instances has room for one\n`)
      return 0
    }
    const code = await follow(client, new Map([[name, earlier]]), terminal)
    const byHost = Map.groupBy(await listInstances(client, name), ({ hostname }) => hostname)
    const hosts = [...byHost.keys()].sort().map((host) => `${byHost.get(host)?.length} on ${host}`)
    terminal.out(`${name} runs ${hosts.join(', ')}\n`)
    return code
  },
})
