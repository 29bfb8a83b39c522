/** Reads the pages of entities from the nodes of their service. */

import { FindSent } from '../../../../protocol/entities/history.ts'
import { DescribeHost, ListStuck, type Stuck } from '../../../../protocol/entities/index.ts'
import { ListGivenUp, ShowEntity, ShowType } from '../../../../protocol/entities/pages.ts'
import {
  type Check,
  checker,
  type Message,
  type Payload,
  type Reply,
} from '../../../../protocol/schemas/message.ts'
import { defined } from '../../../../src/base/defined.ts'
import { shellWord } from '../../../../src/base/input/shell.ts'
import { CallError, type Pid, parsePid } from '../../../../src/runtime/index.ts'
import type { PageLocation } from '../../../../src/ui/address.ts'
import type {
  EntitiesView,
  EntityServicesView,
  EntityView,
  StuckList,
} from '../../../../src/ui/view-models/index.ts'
import { entryOf } from '../../entry-of.ts'
import { byText } from '../pagination.ts'
import type { Reach } from './connection.ts'

const HOSTS_MAX = 500
const STUCK_SHOWN = 50
/** A host that needs longer to describe itself is left out. */
const DESCRIBE_MS = 3_000
/** A page is read again and again, so its search for sent messages is short. */
const SEARCH_MS = 500
const ANSWER_MS = 12_000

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
): Promise<EntitiesView | EntityView> {
  const isOwn = (host: Host) => host.service === service && (!isByHand || host.is_by_hand)
  const { hosts, silent } = await hostsOf(reach, isOwn)
  const types = typesOn(hosts)
  if (types[0] === undefined && isByHand)
    throw new CallError(
      'NOT_FOUND',
      `no service is called ${service}, and no running node with entities`,
      '',
    )
  if (types[0] === undefined)
    throw new CallError('NO_ACTOR', `no running node of ${service} hosts entities`, '')
  const [, , type = types[0], id] = path
  if (!types.includes(type))
    throw new CallError(
      'NOT_FOUND',
      `the types of ${service} are ${types.join(', ')}, and not ${type}`,
      '',
    )
  // During an update, only the newest version can read every entity.
  const versionOn = (host: Host) => host.types.find(({ label }) => label === type)?.version ?? 0
  const { pid } = hosts.reduce((best, host) => (versionOn(host) > versionOn(best) ? host : best))
  const command = (...words: string[]) =>
    ['meseta', 'entity', ...words, ...(isByHand ? [] : ['--service', service])]
      .map(shellWord)
      .join(' ')
  const stuck = stuckOn(
    reach,
    hosts,
    silent,
    ({ to }) => id === undefined || (to.entity === type && to.id === id),
  )

  if (id !== undefined) {
    const from = { entity: type, id }
    const unknown = () => ({ sent: [], gaps: ['a node does not answer'] })
    const [entity, sent] = await Promise.all([
      ask(reach, pid, ShowEntity, from),
      ask(reach, pid, FindSent, { from, search_ms: SEARCH_MS }).catch(unknown),
    ])
    const commands = [
      command('get', type, id),
      ...(entity.history ? [command('history', type, id)] : []),
    ]
    return {
      page: 'entity',
      service,
      isByHand,
      type,
      id,
      entity,
      sent,
      stuck: await stuck,
      commands,
    }
  }
  const field = (name: string) => query.get(name) || undefined
  const wanted = defined({
    entity: type,
    state: field('state'),
    prefix: field('q'),
    after: field('page'),
  })
  const listing = await ask(reach, pid, ShowType, wanted)
  const commands = [command('ls', type), command('stuck')]
  return { page: 'entities', service, isByHand, type, types, listing, stuck: await stuck, commands }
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

/** Reads one page from each host. Never rejects, but says what it has missed. */
async function stuckOn(
  reach: Reach,
  hosts: readonly Host[],
  silent: number,
  isWanted: (item: Stuck) => boolean,
): Promise<StuckList> {
  const gaps = new Set(silent > 0 ? ['a node does not answer'] : [])
  const read = async (
    pid: Pid,
    page: Promise<{ stuck: Stuck[]; more: boolean; is_checking?: boolean }>,
  ) => {
    const { node } = parsePid(pid)
    const answer = await page.catch(() => undefined)
    if (answer === undefined) gaps.add(`${node} does not tell what is stuck`)
    if (answer?.is_checking) gaps.add(`${node} is still checking its entities`)
    if (answer?.more) gaps.add('more is stuck than this page reads')
    return answer?.stuck.filter(isWanted) ?? []
  }
  const lists = await Promise.all([
    ...hosts.map(({ pid }) => read(pid, ask(reach, pid, ListStuck, { offset: 0 }))),
    ...hosts.slice(0, 1).map(({ pid }) => read(pid, ask(reach, pid, ListGivenUp, {}))),
  ])
  const all = lists
    .flat()
    .sort(({ to: a }, { to: b }) => byText(a.entity, b.entity) || byText(a.id, b.id))
  return { rows: all.slice(0, STUCK_SHOWN), total: all.length, gaps: [...gaps].sort() }
}

const answerChecks = new Map<Message, Check>()

/** The nodes run a team's own code, so the gateway checks their answers. */
async function ask<M extends Message>(
  { actors }: Reach,
  host: Pid,
  message: M,
  body: Payload<M>,
  timeoutMs = ANSWER_MS,
): Promise<Reply<M>> {
  const answer = await actors.ask(host, message, body, { timeoutMs })
  const check = entryOf(answerChecks, message as Message, () =>
    checker(`the answer to ${message.name}`, message.reply!),
  )
  const problem = check(answer)
  if (problem !== undefined) throw new CallError('INVALID_MESSAGE', problem, '')
  return answer
}
