import {
  GetAgents,
  GetMaintenanceSchedule,
  GetMaintenanceStatus,
  StartMaintenance,
  StopMaintenance,
  UpdateMaintenanceSchedule,
} from '../../../protocol/operator/index.ts'
import type { Unavailability } from '../../../protocol/v1/ids.ts'
import {
  type InverseOfferStatus,
  type MaintenanceWindow,
  machineKey,
} from '../../../protocol/v1/maintenance.ts'
import { commandError } from '../../base/command-error.ts'
import { nearest } from '../../base/input/suggestions.ts'
import type { ClusterClient } from '../../cluster/connection.ts'
import { namesIn } from '../../cluster/ids.ts'
import * as option from '../../settings/option.ts'
import { confirmed, yesSetting } from '../../settings/shared-settings.ts'
import { type Listing, renderListing } from '../../terminal/listing.ts'
import type { Terminal } from '../../terminal/terminal.ts'
import { age, parseDuration, timeMs, timestamp } from '../../terminal/times.ts'
import { clusterCommand, viewCommand } from '../options/cluster-command.ts'
import { noun } from '../options/command.ts'

const status = viewCommand({
  name: 'status',
  summary: "List the scheduled machines and the frameworks' answers.",
  examples: [
    ['meseta maintenance status', 'a table'],
    ['meseta maintenance status -o name', 'host names only'],
  ],
  render: async ({ client, options, terminal }) =>
    renderListing(listing, await machinesOf(client), options.output, terminal),
})

const schedule = clusterCommand({
  name: 'schedule',
  operands: '<host...>',
  summary: 'Plan maintenance of machines.',
  about:
    'Frameworks that use these machines are asked to give them back in time, and offers contain the start time. Nothing happens automatically at that time. If a machine is already scheduled, its window is replaced.',
  examples: [
    ['meseta maintenance schedule host7 host8 --in 2h --for 30m', 'two machines, in two hours'],
    ['meseta maintenance schedule host7', 'from now on, without end'],
  ],
  own: {
    in: option.text('time until it starts (default: now)', 'string', { default: '0s' }),
    for: option.text('duration (default: without end)', 'DURATION'),
  },
  async run({ client, options, operands, terminal }) {
    const hosts = namesIn(operands)
    const startMs = Date.now() + parseDuration(options.in, '--in')
    const unavailability: Unavailability = {
      start: { nanoseconds: startMs * 1e6 },
      ...(options.for !== '' && {
        duration: { nanoseconds: parseDuration(options.for, '--for') * 1e6 },
      }),
    }
    await warnOfUnknownHosts(client, hosts, terminal)
    const others = without(await windowsOf(client), hosts)
    const machine_ids = hosts.map((hostname) => ({ hostname }))
    await update(client, [...others, { machine_ids, unavailability }])
    terminal.out(`maintenance of ${hosts.join(', ')} starts ${timestamp(startMs)}\n`)
  },
})

const cancel = clusterCommand({
  name: 'cancel',
  operands: '<host...>',
  summary: 'Remove machines from the schedule.',
  examples: [['meseta maintenance cancel host7', 'its maintenance is cancelled']],
  async run({ client, operands, terminal }) {
    const hosts = namesIn(operands)
    const windows = await windowsOf(client)
    const planned = windows.flatMap(({ machine_ids }) => machine_ids.map(machineKey))
    const unscheduled = hosts.find((hostname) => !planned.includes(machineKey({ hostname })))
    if (unscheduled !== undefined) {
      throw commandError('NOT_FOUND', { kind: 'scheduled machine', id: unscheduled })
    }
    await update(client, without(windows, hosts))
    terminal.out(`cancelled the maintenance of ${hosts.join(', ')}\n`)
  },
})

const start = clusterCommand({
  name: 'start',
  operands: '<host...>',
  summary: 'Start maintenance: shut down the agents on scheduled machines.',
  about:
    'Their tasks are lost. Agents on these machines cannot register until the maintenance is stopped.',
  examples: [['meseta maintenance start host7 --yes', 'then it can be switched off']],
  shared: yesSetting,
  async run({ client, options, operands, terminal }) {
    confirmed(options, 'all tasks on these machines will be lost')
    const hosts = namesIn(operands)
    const machines = hosts.map((hostname) => ({ hostname }))
    await client.master(StartMaintenance, { start_maintenance: { machines } })
    terminal.out(`${hosts.join(', ')} can be taken down\n`)
  },
})

const stop = clusterCommand({
  name: 'stop',
  operands: '<host...>',
  summary: 'End maintenance, so that agents on these machines can register again.',
  examples: [['meseta maintenance stop host7', 'then start its agent']],
  async run({ client, operands, terminal }) {
    const hosts = namesIn(operands)
    const machines = hosts.map((hostname) => ({ hostname }))
    await client.master(StopMaintenance, { stop_maintenance: { machines } })
    terminal.out(`${hosts.join(', ')} can be used again\n`)
  },
})

export const maintenanceCommand = noun(
  'maintenance',
  'Plan and control the maintenance of machines.',
  [status, schedule, cancel, start, stop],
)

/** The machine may join later, so this is only a warning. Usually it is a typing error. */
async function warnOfUnknownHosts(
  client: ClusterClient,
  hostnames: readonly string[],
  terminal: Terminal,
): Promise<void> {
  const { agents, recovered_agents } = (await client.master(GetAgents, { brief: true })).get_agents
  const known = [...agents.map(({ agent_info }) => agent_info), ...recovered_agents]
  const keys = new Set(known.map(machineKey))
  for (const hostname of hostnames) {
    if (keys.has(machineKey({ hostname }))) continue
    const byId = known.find(({ id }) => id?.value === hostname)?.hostname
    const near = byId ?? nearest(hostname, [...new Set(known.map((info) => info.hostname))])
    const hint = near === undefined ? '' : ` Did you mean ${near}?`
    terminal.note(`warning: no agent is registered on a host called ${hostname}.${hint}`)
  }
}

async function windowsOf(client: ClusterClient): Promise<MaintenanceWindow[]> {
  const { get_maintenance_schedule: answer } = await client.master(GetMaintenanceSchedule)
  return answer.schedule.windows ?? []
}

/** The windows without some machines. Empty windows are dropped. */
function without(
  windows: readonly MaintenanceWindow[],
  hostnames: readonly string[],
): MaintenanceWindow[] {
  const keys = new Set(hostnames.map((hostname) => machineKey({ hostname })))
  return windows
    .map(({ machine_ids, unavailability }) => ({
      machine_ids: machine_ids.filter((id) => !keys.has(machineKey(id))),
      unavailability,
    }))
    .filter(({ machine_ids }) => machine_ids.length > 0)
}

async function update(client: ClusterClient, windows: MaintenanceWindow[]): Promise<void> {
  await client.master(UpdateMaintenanceSchedule, {
    update_maintenance_schedule: { schedule: { windows } },
  })
}

interface Machine {
  readonly hostname: string
  readonly mode: 'draining' | 'down'
  readonly unavailability: Unavailability
  readonly answers: readonly InverseOfferStatus[]
}

async function machinesOf(client: ClusterClient): Promise<Machine[]> {
  const { get_maintenance_status: answer } = await client.master(GetMaintenanceStatus)
  const { draining_machines = [], down_machines = [] } = answer.status
  const down = new Set(down_machines.map(machineKey))
  const answers = new Map(
    draining_machines.map(({ id, statuses = [] }) => [machineKey(id), statuses]),
  )
  return (await windowsOf(client)).flatMap(({ machine_ids, unavailability }) =>
    machine_ids.map((id) => ({
      hostname: id.hostname ?? '',
      mode: down.has(machineKey(id)) ? 'down' : 'draining',
      unavailability,
      answers: answers.get(machineKey(id)) ?? [],
    })),
  )
}

function count(answers: readonly InverseOfferStatus[], wanted: InverseOfferStatus['status']) {
  return String(answers.filter(({ status }) => status === wanted).length)
}

const listing: Listing<Machine> = {
  empty: 'No maintenance is scheduled. To schedule it: meseta maintenance schedule HOST',
  name: ({ hostname }) => hostname,
  columns: [
    { title: 'HOST', value: ({ hostname }) => hostname },
    { title: 'MODE', value: ({ mode }) => mode },
    { title: 'BEGINS', value: ({ unavailability }) => timestamp(timeMs(unavailability.start)) },
    {
      title: 'LASTS',
      value: ({ unavailability }) =>
        unavailability.duration === undefined ? '-' : age(0, timeMs(unavailability.duration)),
      right: true,
    },
    { title: 'ACCEPTED', value: ({ answers }) => count(answers, 'ACCEPT'), right: true },
    { title: 'DECLINED', value: ({ answers }) => count(answers, 'DECLINE'), right: true },
  ],
}
