/** Collects what is stuck in a service, by entity, so that no entity pushes the others off the page. */
import { type EntityAddress, ListStuck } from '../../../../protocol/entities/index.ts'
import { type GivenUpRow, ListGivenUp } from '../../../../protocol/entities/pages.ts'
import { defined } from '../../../../src/base/defined.ts'
import { type Pid, parsePid } from '../../../../src/runtime/index.ts'
import type { StuckCause, StuckList } from '../../../../src/ui/view-models/index.ts'
import { byText } from '../pagination.ts'
import { ask } from './ask.ts'
import type { Reach } from './connection.ts'

const ENTITIES_MAX = 200
/** In the list of a service. The page of an entity has all its causes. */
const CAUSES_MAX = 3
const SENDERS_MAX = 3

interface Page {
  readonly stuck: readonly GivenUpRow[]
  readonly more: boolean
  readonly is_checking?: boolean
}

/**
 * Reads one page from each host. Never rejects, but says what it has missed.
 * @param silent the number of further hosts, which do not answer
 * @param to only this entity
 */
export async function readStuck(
  reach: Reach,
  hosts: readonly Pid[],
  silent: number,
  to?: EntityAddress,
): Promise<StuckList> {
  const gaps = new Set(silent > 0 ? ['a node does not answer'] : [])
  const read = async (pid: Pid, page: Promise<Page>) => {
    const { node } = parsePid(pid)
    const answer = await page.catch(() => undefined)
    if (answer === undefined) gaps.add(`${node} does not tell what is stuck`)
    if (answer?.is_checking) gaps.add(`${node} is still checking its entities`)
    if (answer?.more) gaps.add('more is stuck than this page reads')
    return answer?.stuck ?? []
  }
  const only = defined({ to })
  const pages = await Promise.all([
    ...hosts.map((pid) => read(pid, ask(reach, pid, ListStuck, { offset: 0, ...only }))),
    ...hosts.slice(0, 1).map((pid) => read(pid, ask(reach, pid, ListGivenUp, only))),
  ])
  const items = pages.flat().filter((item) => to === undefined || nameOf(item.to) === nameOf(to))
  if (items.some(({ unread }) => unread)) gaps.add('some messages were only counted')
  const byEntity = [...Map.groupBy(items, (item) => nameOf(item.to))].sort(([a], [b]) =>
    byText(a, b),
  )
  const entities = byEntity.slice(0, ENTITIES_MAX).map(([, own]) => {
    const all = causesOf(own)
    const causes = to === undefined ? all.slice(0, CAUSES_MAX) : all
    return { to: own[0]!.to, causes, omitted: all.length - causes.length }
  })
  return { entities, total: byEntity.length, gaps: [...gaps].sort() }
}

/** Merges the items of one entity that differ only in their time and their sender. */
function causesOf(items: readonly GivenUpRow[]): StuckCause[] {
  const equal = Map.groupBy(items, ({ kind, event, reason }) =>
    JSON.stringify([kind, event, reason]),
  )
  return [...equal.values()].map((group) => {
    const { kind, event, reason } = group[0]!
    const times = group.flatMap(({ since_ms }) => since_ms ?? [])
    const senders = new Map(group.flatMap(({ from }) => (from ? [[nameOf(from), from]] : [])))
    return defined({
      kind,
      event,
      reason,
      count: group.reduce((sum, { count, unread }) => sum + (count ?? unread ?? 1), 0),
      since: times.length > 0 ? Math.min(...times) : undefined,
      senders: [...senders.values()].slice(0, SENDERS_MAX),
      senderCount: senders.size,
    })
  })
}

function nameOf({ entity, id }: EntityAddress): string {
  return `${entity}/${id}`
}
