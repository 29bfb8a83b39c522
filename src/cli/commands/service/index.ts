/** `meseta service`: long-running programs. */

import { RemoveService, ScaleService, type ServiceState } from '../../../../protocol/work/index.ts'
import { usage } from '../../../base/command-error.ts'
import { withCluster } from '../../../cluster/connection.ts'
import { ignoreRefusal } from '../../../cluster/refusals.ts'
import { silentAgents } from '../../../cluster/work-health.ts'
import { shownState } from '../../../health/service-state.ts'
import * as option from '../../../settings/option.ts'
import {
  connectionSettings,
  outputSettings,
  yesSetting,
} from '../../../settings/shared-settings.ts'
import { applyWork, renderChanges } from '../../../submit/applying.ts'
import {
  callScheduler,
  describeService,
  listServices,
  overwriteSetting,
  roleSetting,
  withConsent,
} from '../../../submit/client.ts'
import { exactWorkload, resolveWorkload } from '../../../submit/names.ts'
import { fromSubmitter } from '../../../submit/submitter.ts'
import { documentHints, documentSettings, readOptions } from '../../../submit/tasks/document.ts'
import { wordsOf } from '../../../submit/variables.ts'
import { type Listing, renderListing } from '../../../terminal/listing.ts'
import { service as serviceField } from '../../../workloads/spec.ts'
import { clusterCommand, viewCommand } from '../../options/cluster-command.ts'
import { command, noun } from '../../options/command.ts'
import { sharingSetting } from '../../options/files.ts'
import { serviceChown } from '../../transfers/chown.ts'
import { transferCommands } from '../../transfers/commands.ts'
import { serviceExec } from './exec.ts'
import { serviceExport } from './export.ts'
import { history } from './history.ts'
import { serviceImport } from './import.ts'
import { info } from './info.ts'
import { serviceLogs } from './logs.ts'
import { pull } from './pull.ts'
import { keptDataNote, storage, wipe } from './storage.ts'
import { routes, traffic } from './traffic.ts'
import { promote, rebalance, restart, revert, update } from './updates.ts'

const shared = { ...connectionSettings, ...roleSetting, ...outputSettings }

const run = command({
  name: 'run',
  operands: '<name> [command...]',
  passThrough: 'name',
  summary: 'Run a command as a service that is kept running.',
  about:
    'For more options, write a document and use "meseta apply". A service that this command has made is updated, unless it has storage.',
  common: [
    '--count',
    '--cpus',
    '--mem',
    '--env',
    '--image',
    '--port',
    '--health',
    '--route',
    '--storage',
  ],
  examples: [
    ['meseta service run web -- python3 -m http.server 8080', 'one instance'],
    [
      "meseta service run --count 3 --port http web 'python3 -m http.server $PORT'",
      'three instances with separate ports; a single operand is a shell command',
    ],
    [
      'meseta service run --image docker://nginx --net bridge -p 80 --health http://localhost/ web',
      "an image's own command, with a health check",
    ],
  ],
  shared,
  own: {
    count: option.integer('number of instances', 1, { minimum: 0, short: 'n' }),
    route: option.text(
      'route through proxies: a port, or a host name on the shared port',
      'PORT|HOST',
    ),
    storage: option.text(
      'size of a persistent volume for each instance, in its directory data',
      'SIZE',
    ),
    reachable_from: option.text(
      'other teams and projects that may connect to it, as in lab,shop/blog; or all, or none',
      'WHO',
    ),
    ...documentSettings,
    ...overwriteSetting,
    ...sharingSetting,
  },
  unknownOptionHint: {
    ...documentHints,
    '--timeout': 'A service runs until it is removed. A job has --time-limit.',
  },
  run: ({ options, operands, terminal }) => {
    const [name = '', ...given] = operands
    const { count, route, storage, reachable_from } = options
    const task = fromSubmitter(options, terminal)
    const document = readOptions(['service', serviceField], task, wordsOf(given), {
      count,
      ...(route !== '' && { route }),
      ...(storage !== '' && { storage }),
      ...(reachable_from !== '' && { reachable_from }),
    })
    return withCluster(options, async (client) => {
      const { overwrite, share_data } = options
      const consent = { from_command: true, overwrite, share_data }
      const changes = await applyWork(withConsent(client, consent), {
        service: { [name]: document },
      })
      terminal.out(renderChanges(changes, options.output, terminal))
    })
  },
})

const ls = viewCommand({
  name: 'ls',
  summary: 'List the services.',
  examples: [['meseta service ls --watch', 'refreshed every two seconds']],
  shared: roleSetting,
  async render({ client, options: { output }, terminal }) {
    const services = await listServices(client)
    const text = renderListing(listing, services, output, terminal)
    if (output === 'json' || output === 'name' || services.length === 0) return text
    const { size } = await silentAgents(client)
    const hosts = size === 1 ? '1 agent does' : `${size} agents do`
    if (size > 0) terminal.note(`${hosts} not answer, so some instances may be down.`)
    return text
  },
})

const scale = command({
  name: 'scale',
  operands: '<name> <count>',
  summary: 'Set the number of instances of a service.',
  examples: [['meseta service scale web 5', 'five instances']],
  shared: { ...connectionSettings, ...roleSetting },
  run: ({ options, operands: [given = '', text = ''], terminal }) => {
    const count = Number(text)
    if (!/^\d+$/.test(text) || count > 10_000) {
      throw usage(`the count must be a number up to 10000, not ${text}`)
    }
    return withCluster(options, async (client) => {
      const name = await exactWorkload(client, 'service', given)
      const before = (await describeService(client, name)).service.count
      await callScheduler(client, ScaleService, { scale_service: { name, count } })
      terminal.out(`scaled ${name} from ${before} to ${count} instances\n`)
    })
  },
})

const rm = clusterCommand({
  name: 'rm',
  operands: '<name>',
  summary: 'Remove a service and end its instances.',
  examples: [['meseta service rm web', 'its persistent volumes are kept']],
  shared: roleSetting,
  own: yesSetting,
  async run({ options: { yes }, operands, client, terminal }) {
    const caution = { yes, terminal, strict: true }
    const name = await resolveWorkload(client, 'service', operands[0]!, caution)
    await callScheduler(client, RemoveService, { remove_service: { name } })
    terminal.out(`${name} is removed\n`)
    const kept = await keptDataNote(client, name).catch(ignoreRefusal)
    if (kept !== undefined) terminal.note(kept)
  },
})

export const serviceCommand = noun(
  'service',
  'Manage services, the programs that are kept running.',
  [
    run,
    ls,
    info,
    serviceLogs,
    serviceExec,
    scale,
    update,
    promote,
    revert,
    history,
    restart,
    pull,
    rebalance,
    traffic,
    routes,
    rm,
    storage,
    ...transferCommands,
    serviceChown,
    wipe,
    serviceExport,
    serviceImport,
  ],
)

/** Instances that have completed are not missing. */
function availableOf({ available, count, completed = 0 }: ServiceState): string {
  return completed > 0 && completed >= count ? '-' : `${available}/${count - completed}`
}

const listing: Listing<ServiceState> = {
  empty: 'There are no services. Start one with "meseta service run" or "meseta apply".',
  name: ({ name }) => name,
  columns: [
    { title: 'NAME', value: ({ name }) => name },
    { title: 'STATE', value: shownState },
    { title: 'AVAILABLE', value: availableOf, right: true },
    { title: 'VERSION', value: ({ version }) => String(version), right: true },
    { title: 'REASON', value: ({ reason }) => reason ?? '-' },
  ],
}
