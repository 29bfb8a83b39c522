/** `meseta service`: long-running programs. */
import Type from 'typebox'
import {
  GetInstances,
  GetService,
  GetServices,
  PromoteService,
  RemoveService,
  RestartService,
  RevertService,
  ScaleService,
  type ServiceState,
  type WorkTask,
} from '../../../../protocol/work.ts'
import { percent } from '../../../workloads/fields.ts'
import { importDocuments } from '../../../workloads/import/index.ts'
import { service as serviceField, type WorkloadDocuments } from '../../../workloads/spec.ts'
import { clusterCommand } from '../../cluster/cluster-command.ts'
import { type ClusterClient, withCluster } from '../../cluster/connection.ts'
import { notFound, resolveId, resolveToEnd } from '../../cluster/ids.ts'
import { usage } from '../../errors.ts'
import { command, noun } from '../../options/command.ts'
import {
  connectionSettings,
  outputSettings,
  watchSettings,
  yesSetting,
} from '../../options/shared-settings.ts'
import {
  type Listing,
  printOrWatch,
  renderFacts,
  renderJson,
  renderListing,
} from '../../output/listing.ts'
import type { Terminal } from '../../output/terminal.ts'
import { age, timestamp } from '../../output/times.ts'
import { applyWork, contentOf, readWork, renderChanges } from '../../workloads/applying.ts'
import { callScheduler } from '../../workloads/client.ts'
import { renderWork } from '../../workloads/importing.ts'
import { followSettings, followTask, lastEnded } from '../../workloads/output.ts'
import { commandFields, variableSettings, wordsOf } from '../../workloads/variables.ts'
import { storage, wipe } from './storage.ts'
import { routes, traffic } from './traffic.ts'

const shared = { ...connectionSettings, ...outputSettings }

/** Finds a service by its name or a unique prefix of it. */
async function find(
  client: ClusterClient,
  given: string,
): Promise<ServiceState & { readonly id: string }> {
  return resolveId('service', given, await candidates(client))
}

async function candidates(client: ClusterClient) {
  const { get_services } = await callScheduler(client, GetServices, {})
  return get_services.services.map((service) => ({ id: service.name, ...service }))
}

const run = command({
  name: 'run',
  operands: '<name> <command...>',
  passThrough: 'name',
  summary: 'Run a command as a service that is kept running.',
  about:
    'For more options, write a document and use "meseta apply". If the service exists, it is updated.',
  examples: [
    ['meseta service run web -- python3 -m http.server 8080', 'one instance'],
    [
      "meseta service run --count 3 --port http web 'python3 -m http.server $PORT'",
      'three instances with separate ports; a single operand is a shell command',
    ],
  ],
  shared,
  own: {
    count: Type.Integer({ description: 'number of instances', default: 1, minimum: 0, short: 'n' }),
    cpus: Type.Number({
      description: 'cpus for each instance',
      default: 0.1,
      minimum: 0,
      amount: 'cpus',
    }),
    mem: Type.Number({
      description: 'memory for each instance, in MB',
      default: 32,
      minimum: 0,
      amount: 'mem',
    }),
    gpus: Type.Integer({ description: 'GPUs for each instance', default: 0, minimum: 0 }),
    port: Type.Array(Type.String(), {
      description:
        'name of a port; its number is in the variable PORT_NAME, and for the first one also in PORT',
      default: [],
      placeholder: 'NAME',
    }),
    route: Type.String({
      description: 'route through proxies: a port, or a host name on the shared port',
      default: '',
      placeholder: 'PORT|HOST',
    }),
    storage: Type.String({
      description: 'size of a persistent volume for each instance, in its directory data',
      default: '',
      placeholder: 'SIZE',
    }),
    ...variableSettings('instances'),
  },
  run: ({ options, operands, terminal }) => {
    const [name = '', ...given] = operands
    const { count, cpus, mem, gpus, port: ports, route, storage } = options
    const read = serviceField.read({
      ...commandFields(wordsOf(given), options),
      ...{ count, cpus, mem, ports },
      ...(gpus > 0 && { gpus }),
      ...(route !== '' && { route }),
      ...(storage !== '' && { storage }),
    })
    if (!read.ok) {
      const faults = read.error.map(({ path: [field], problem }) =>
        field === undefined ? `the service ${problem}` : `--${field} ${problem}`,
      )
      throw usage(faults.join('\n'))
    }
    return withCluster(options, async (client) => {
      const changes = await applyWork(client, { service: { [name]: read.value } })
      terminal.out(renderChanges(changes, options.output, terminal))
    })
  },
})

const ls = command({
  name: 'ls',
  summary: 'List the services.',
  examples: [['meseta service ls --watch', 'refreshed every two seconds']],
  shared: { ...shared, ...watchSettings },
  run: ({ options, terminal }) =>
    withCluster(options, (client) =>
      printOrWatch(options, terminal, async () => {
        const { get_services } = await callScheduler(client, GetServices, {})
        return renderListing(listing, get_services.services, options.output, terminal)
      }),
    ),
})

const info = command({
  name: 'info',
  operands: '<name>',
  summary: 'Show one service, its status and its instances.',
  examples: [['meseta service info web', 'including the reasons why instances do not start']],
  shared: { ...shared, ...watchSettings },
  run: ({ options, operands, terminal }) =>
    withCluster(options, async (client) => {
      const { name } = await find(client, operands[0]!)
      await printOrWatch(options, terminal, async () => {
        const { get_service } = await callScheduler(client, GetService, { get_service: { name } })
        const instances = await instancesOf(client, name)
        if (options.output === 'json') return renderJson({ ...get_service, instances })
        if (options.output === 'name')
          return instances.map(({ task_id }) => `${task_id}\n`).join('')
        const { service, versions } = get_service
        const { state, reason, count, running, available, version, outcome, failing } = service
        const ended =
          outcome &&
          `version ${outcome.version}, ${timestamp(outcome.ended * 1000)}: ${outcome.reason}`
        const facts = [
          ['service', name],
          ['state', reason === undefined ? state : `${state}: ${reason}`],
          ['instances', `${count} wanted, ${running} running, ${available} available`],
          ['version', versionText(version, versions)],
          ['last update', ended ?? '-'],
          ...(failing === undefined
            ? []
            : [['its errors', `meseta service logs ${name} ${failing} --stderr`] as const]),
        ] as const
        const table = renderListing(instanceListing, instances, options.output, terminal)
        return `${renderFacts(facts, terminal)}\n${table}`
      })
    }),
})

function versionText(version: number, versions: readonly number[]): string {
  const others = versions.filter((each) => each !== version)
  return others.length === 0
    ? String(version)
    : `${version}; you can revert to ${others.join(', ')}`
}

async function instancesOf(client: ClusterClient, name: string): Promise<readonly WorkTask[]> {
  const answer = await callScheduler(client, GetInstances, { get_instances: { name } })
  return answer.get_instances.instances
}

const logs = clusterCommand({
  name: 'logs',
  operands: '<name> [index]',
  summary: 'Print the output of an instance.',
  examples: [
    ['meseta service logs web', 'the first instance'],
    ['meseta service logs web 2 --follow', 'follow instance 2'],
    ['meseta service logs web --stderr', 'standard error, for example if it does not start'],
  ],
  own: followSettings,
  async run({ client, options, operands, terminal }) {
    const { name } = await find(client, operands[0]!)
    const all = await instancesOf(client, name)
    const index = operands[1] ?? String(all[0]?.index ?? 0)
    const instance = all.findLast((each) => String(each.index) === index)
    // The last attempt contains the reason if an instance cannot start.
    const taskId = instance?.task_id ?? (await lastEnded(client, name, index))
    if (taskId === undefined) {
      throw notFound(
        'instance',
        index,
        all.map((each) => ({ id: String(each.index) })),
      )
    }
    await followTask(client, taskId, options, terminal)
  },
})

const scale = command({
  name: 'scale',
  operands: '<name> <count>',
  summary: 'Set the number of instances of a service.',
  examples: [['meseta service scale web 5', 'five instances']],
  shared: connectionSettings,
  run: ({ options, operands: [given = '', text = ''], terminal }) => {
    const count = Number(text)
    if (!/^\d+$/.test(text) || count > 10_000) {
      throw usage(`the count must be a number up to 10000, not ${text}`)
    }
    return withCluster(options, async (client) => {
      const { name, count: before } = await find(client, given)
      await callScheduler(client, ScaleService, { scale_service: { name, count } })
      terminal.out(`scaled ${name} from ${before} to ${count} instances\n`)
    })
  },
})

const update = command({
  name: 'update',
  operands: '<file>',
  summary: 'Update services from a document and wait for the result.',
  about: 'Like "apply", but waits until the update is complete, and exits with 1 if it fails.',
  examples: [
    ['meseta service update shop.toml', 'returns when all instances are updated'],
    [
      'meseta service update --canary 5% shop.toml',
      'one new instance gets 5 % of the traffic; then use "promote" or "revert"',
    ],
  ],
  shared,
  own: {
    canary: Type.String({
      description: 'start with one canary instance that gets this share of the traffic',
      default: '',
      placeholder: 'PERCENT',
    }),
  },
  run: ({ options, operands, terminal }) => {
    const service = withCanaries(readWork(operands).service, options.canary)
    return withCluster(options, async (client) => {
      const changes = await applyWork(client, { service })
      terminal.out(renderChanges(changes, options.output, terminal))
      return follow(client, Object.keys(service), terminal)
    })
  },
})

/** The same services, with updates that first try a canary on a share of the traffic. */
function withCanaries(
  services: WorkloadDocuments['service'],
  share: string,
): WorkloadDocuments['service'] {
  if (share === '') return services
  const traffic = percent().read(share)
  if (!traffic.ok) throw usage(`--canary ${traffic.error[0]?.problem}`)
  return Object.fromEntries(
    Object.entries(services).map(([name, { update, ...rest }]) => {
      if (rest.route === undefined)
        throw usage(`--canary: ${name} has no route, so its traffic cannot be shared`)
      const canary = Math.max(1, update.canary)
      return [name, { ...rest, update: { ...update, canary, traffic: traffic.value } }]
    }),
  )
}

/** Pause between two checks. */
const lookMs = 500

/** Prints each change until all instances are updated, or the update waits for the user. */
async function follow(
  client: ClusterClient,
  names: readonly string[],
  terminal: Terminal,
): Promise<number> {
  const said = new Map<string, string>()
  for (;;) {
    const all = (await candidates(client)).filter(({ name }) => names.includes(name))
    for (const service of all) {
      const { name, state, available, count, reason, version } = service
      const why = reason === undefined ? '' : `: ${reason}`
      const ready =
        available > count
          ? `${available} available, ${count} wanted`
          : `${available} of ${count} available`
      const line = `${name}: ${state}, version ${version}, ${ready}${why}`
      if (said.get(name) !== line) terminal.out(`${line}\n`)
      said.set(name, line)
    }
    const isFailed = all.some(
      ({ state, outcome }) =>
        state === 'paused' || (outcome !== undefined && outcome.reason !== 'done'),
    )
    if (isFailed) {
      for (const { name, outcome, state, version } of all) {
        if (outcome === undefined) continue
        terminal.out(`${name}: ${outcome.reason}\n`)
        if (outcome.reason === 'done') continue
        const next = state === 'paused' ? 'is paused' : `was reverted to version ${version}`
        terminal.out(`${name}: the update to version ${outcome.version} failed and ${next}\n`)
      }
      return 1
    }
    if (all.every(({ state }) => ['running', 'canary', 'stopped'].includes(state))) {
      for (const { name, state } of all) {
        if (state !== 'canary') continue
        terminal.note(`To finish the update: meseta service promote ${name}`)
        terminal.note(`To undo it: meseta service revert ${name}`)
      }
      return 0
    }
    await new Promise((resolve) => setTimeout(resolve, lookMs))
  }
}

const promote = clusterCommand({
  name: 'promote',
  operands: '<name>',
  summary: 'Approve the canaries and continue the update.',
  examples: [['meseta service promote web', 'all instances are updated']],
  async run({ client, operands, terminal }) {
    const { name, version } = await find(client, operands[0]!)
    await callScheduler(client, PromoteService, { promote_service: { name } })
    terminal.out(`updating all instances of ${name} to version ${version}\n`)
  },
})

const revert = clusterCommand({
  name: 'revert',
  operands: '<name> [version]',
  summary: 'Return to an earlier version: the last one that worked, or the given one.',
  examples: [['meseta service revert web', 'also during an update']],
  async run({ client, operands, terminal }) {
    const { name } = await find(client, operands[0]!)
    const version = operands[1] === undefined ? {} : { version: Number(operands[1]) }
    await callScheduler(client, RevertService, { revert_service: { name, ...version } })
    terminal.out(`${name} returns to version ${(await find(client, name)).version}\n`)
  },
})

const restart = clusterCommand({
  name: 'restart',
  operands: '<name>',
  summary: 'Replace all instances step by step, and wait for the result.',
  about:
    'The new instances use the current image and secrets. If they do not work, the update is reverted, and the command exits with 1.',
  examples: [['meseta service restart web', 'after a push of the same image tag']],
  async run({ client, operands, terminal }) {
    const { name } = await find(client, operands[0]!)
    await callScheduler(client, RestartService, { restart_service: { name } })
    return follow(client, [name], terminal)
  },
})

const rm = clusterCommand({
  name: 'rm',
  operands: '<name>',
  summary: 'Remove a service and end its instances.',
  examples: [['meseta service rm web', 'its persistent volumes are kept']],
  own: yesSetting,
  async run({ client, options, operands, terminal }) {
    const all = await candidates(client)
    const { name } = await resolveToEnd('service', operands[0]!, all, {
      yes: options.yes,
      terminal,
      strict: true,
      describe: ({ count }) => `with ${count} instances`,
    })
    await callScheduler(client, RemoveService, { remove_service: { name } })
    terminal.out(`${name} is removed\n`)
  },
})

const importing = command({
  name: 'import',
  operands: '<files...>',
  summary: 'Convert Marathon apps and Chronos jobs to documents.',
  about:
    'Prints a document for "apply", and all differences on standard error. The files contain answers of the APIs of Marathon or Chronos: one app or job, a list, or a group.',
  examples: [
    ['meseta service import apps.json > shop.toml', 'then: meseta plan -f shop.toml'],
    ['curl -s marathon:8080/v2/apps | meseta service import -', 'from standard input'],
  ],
  shared: outputSettings,
  async run({ options, operands, terminal }) {
    const all = operands.flatMap((path) => importDocuments(contentOf(path)))
    if (all.length === 0) {
      throw usage(
        `${operands.join(', ')}: no apps or jobs found`,
        'Use the answer to GET /v2/apps of Marathon or GET /v1/scheduler/jobs of Chronos.',
      )
    }
    for (const { name, notes } of all) for (const note of notes) terminal.note(`${name}: ${note}`)
    terminal.out(renderWork(all, options.output === 'json'))
  },
})

export const serviceCommand = noun(
  'service',
  'Manage services, the programs that are kept running.',
  [
    run,
    ls,
    info,
    logs,
    scale,
    update,
    promote,
    revert,
    restart,
    traffic,
    routes,
    rm,
    storage,
    wipe,
    importing,
  ],
)

const listing: Listing<ServiceState> = {
  empty: 'There are no services. Start one with "meseta service run" or "meseta apply".',
  name: ({ name }) => name,
  document: (service) => service,
  columns: [
    { title: 'NAME', value: ({ name }) => name },
    { title: 'STATE', value: ({ state }) => state },
    { title: 'AVAILABLE', value: ({ available, count }) => `${available}/${count}`, right: true },
    { title: 'VERSION', value: ({ version }) => String(version), right: true },
    { title: 'REASON', value: ({ reason }) => reason ?? '-' },
  ],
}

const instanceListing: Listing<WorkTask> = {
  empty: 'No instances are running.',
  name: ({ task_id }) => task_id,
  document: (instance) => instance,
  columns: [
    { title: 'INDEX', value: ({ index }) => String(index), right: true },
    { title: 'STATE', value: ({ state }) => state },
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
}
