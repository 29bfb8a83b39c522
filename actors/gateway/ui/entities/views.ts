/** Reads the pages of entities from the nodes of their service. */

import { FindSent } from '../../../../protocol/entities/history.ts'
import { DescribeHost, type EntityAddress } from '../../../../protocol/entities/index.ts'
import { ShowEntity, ShowType } from '../../../../protocol/entities/pages.ts'
import type { Reply } from '../../../../protocol/schemas/message.ts'
import { defined } from '../../../../src/base/defined.ts'
import { shellWord } from '../../../../src/base/input/shell.ts'
import { CallError, type Pid } from '../../../../src/runtime/index.ts'
import type { PageLocation } from '../../../../src/ui/address.ts'
import type {
  EntitiesView,
  EntityServicesView,
  EntityView,
  MissingView,
} from '../../../../src/ui/view-models/index.ts'
import { byText } from '../pagination.ts'
import { ask } from './ask.ts'
import type { Reach } from './connection.ts'
import { readStuck } from './stuck.ts'

const HOSTS_MAX = 500
/** A host that needs longer to describe itself is left out. */
const DESCRIBE_MS = 3_000
/** A page is read again and again, so its search for sent messages is short. */
const SEARCH_MS = 1_500

interface Host extends Reply<typeof DescribeHost> {
  readonly pid: Pid
}

/** `/entities` */
export async function listServices(reach: Reach): Promise<EntityServicesView> {
  const { hosts } = await hostsOf(reach, ({ service }) => service !== '')
  const names = [...new Set(hosts.map(({ service }) => service))].sort(byText)
  const rows = names.map((name) => {
    const own = hosts.filter(({ service }) => service === name)
    const isByHand = own.every(({ is_by_hand }) => is_by_hand)
    return { name, isByHand, nodes: own.length, types: typesOn(own) }
  })
  return { page: 'entity-services', rows }
}

/**
 * `/entities/SERVICE[/TYPE[/ID]]`. Rejects with a CallError.
 * @param isByHand the scheduler has not allowed this, so the nodes of a service do not count
 */
export async function readEntities(
  reach: Reach,
  service: string,
  { path, query }: PageLocation,
  isByHand = false,
): Promise<EntitiesView | EntityView | MissingView> {
  const isOwn = (host: Host) => host.service === service && (!isByHand || host.is_by_hand)
  const { hosts, silent } = await hostsOf(reach, isOwn)
  const types = typesOn(hosts)
  if (types[0] === undefined) return withoutHosts(service, isByHand, silent)
  const [, , type = types[0], id] = path
  const pid = newestHost(hosts, type)
  const pids = hosts.map((host) => host.pid)
  const common = { service, isByHand, type }
  const command = (...words: string[]) =>
    ['meseta', 'entity', ...words, '--service', service].map(shellWord).join(' ')

  if (id !== undefined) {
    const address = { entity: type, id }
    const unknown = () => ({ sent: [], gaps: ['a node does not answer'] })
    const [found, sent, stuck] = await Promise.all([
      readEntity(reach, pid, address),
      ask(reach, pid, FindSent, { from: address, search_ms: SEARCH_MS }).catch(unknown),
      readStuck(reach, pids, silent, address),
    ])
    const commands = [
      ...(found.exists ? [command('get', type, id)] : []),
      ...(found.exists && found.entity.history ? [command('history', type, id)] : []),
      ...(stuck.total + stuck.gaps.length > 0 ? [command('stuck', type, id)] : []),
      ...(sent.sent.length + sent.gaps.length > 0 ? [command('stuck', type, id, '--sent')] : []),
    ]
    return { page: 'entity', ...common, id, found, sent, stuck, commands }
  }
  if (!types.includes(type)) {
    const text = `The types of ${service} are ${types.join(', ')}.`
    return { page: 'missing', title: `No node hosts the type ${type}`, text }
  }
  const field = (name: string) => query.get(name) || undefined
  const state = field('state')
  const prefix = field('q')
  const [listing, stuck] = await Promise.all([
    ask(reach, pid, ShowType, defined({ entity: type, state, prefix, after: field('page') })),
    readStuck(reach, pids, silent),
  ])
  const filter = state ? ['--state', state] : prefix ? ['--prefix', prefix] : []
  const commands = [command('ls', type, ...filter), command('stuck')]
  return { page: 'entities', ...common, types, listing, stuck, commands }
}

/** A stopped node leaves no trace, so its name cannot be told from a mistyped one. */
function withoutHosts(service: string, isByHand: boolean, silent: number): MissingView {
  const kept = 'Entities keep their state, and this page shows them as soon as a node'
  const view = (title: string, text: string): MissingView => ({ page: 'missing', title, text })
  if (silent > 0) return view(`No node of ${service} answers`, `${kept} answers.`)
  if (isByHand)
    return view(
      `${service} is not running`,
      `Its nodes have stopped, or the name is wrong. ${kept} runs.`,
    )
  return view(`No running node of ${service} hosts entities`, `${kept} runs.`)
}

/** During an update, only the newest version can read every entity. */
function newestHost(hosts: readonly Host[], type: string): Pid {
  const versionOn = (host: Host) => host.types.find(({ label }) => label === type)?.version ?? 0
  return hosts.reduce((best, host) => (versionOn(host) > versionOn(best) ? host : best)).pid
}

/** An entity that does not exist has a page too, because messages to it may be stuck. */
async function readEntity(
  reach: Reach,
  host: Pid,
  address: EntityAddress,
): Promise<EntityView['found']> {
  try {
    return { exists: true, entity: await ask(reach, host, ShowEntity, address) }
  } catch (error) {
    if (!(error instanceof CallError) || error.code !== 'NOT_FOUND') throw error
    return { exists: false, reason: error.message }
  }
}

function typesOn(hosts: readonly Host[]): string[] {
  return [...new Set(hosts.flatMap(({ types }) => types.map(({ label }) => label)))].sort(byText)
}

async function hostsOf(
  reach: Reach,
  isWanted: (host: Host) => boolean,
): Promise<{ hosts: Host[]; silent: number }> {
  const described = await Promise.all(
    reach.hosts.slice(0, HOSTS_MAX).map((pid) =>
      ask(reach, pid, DescribeHost, {}, DESCRIBE_MS).then(
        (host) => ({ ...host, pid }),
        () => undefined,
      ),
    ),
  )
  return {
    hosts: described.flatMap((host) => (host !== undefined && isWanted(host) ? host : [])),
    silent: described.filter((host) => host === undefined).length,
  }
}
