/**
 * Turns offers into tasks: finds a place for each wanted task, records it, and launches it.
 *
 * A gang needs places for all of its tasks at once, but offers arrive one by one. So the first gang
 * in line keeps useful offers for a while. If they are still not enough, it returns them all and
 * tries again after a random pause. Otherwise two gangs, or a gang and another framework, could
 * block each other for ever.
 */
import type { Offer } from '../../../protocol/v1/index.ts'
import { networkOf } from '../../../src/workloads/network.ts'
import type { Want } from '../services/reconciler.ts'
import type { Home } from '../services/storage.ts'
import { changed, type Desk, LEAVE_MS, maintenanceMs, type Work } from '../state.ts'
import type { Member } from '../task-records.ts'
import { Counts, Rules } from './constraints.ts'
import { type Placed, place, Space } from './fit.ts'
import type { Group } from './groups.ts'
import { taskInfo } from './task-info.ts'

/** How a gang collects offers; times are monotonic. */
export interface Gathering {
  tries: number
  /** When it returns its offers. */
  untilMs: number
  /** When it may try again. */
  againMs: number
}

const REFUSE_SECONDS = 5
const GATHER_MS = 30_000
const PAUSE_MS = 2000
const PAUSE_MS_MAX = 120_000

interface Launch {
  readonly group: Group
  readonly want: Want
  readonly placed: Placed
  /** For a task of a gang: variables with the addresses of all of its tasks. */
  readonly peers?: Readonly<Record<string, string>>
}

/**
 * Launches what fits, and declines the remaining offers. Returns how long a gang may keep some of
 * them, ms.
 */
export function launchAll(desk: Desk, nowMs: number): number {
  const hungry = hungryGroups(desk)
  for (const name of desk.gangs.keys()) {
    if (!hungry.some((group) => group.name === name)) desk.gangs.delete(name)
  }
  if (desk.offers.size === 0) return Number.POSITIVE_INFINITY
  const spaces = [...desk.offers.values()]
    .filter((offer) => maintenanceMs(offer) - nowMs > LEAVE_MS)
    .map((offer) => new Space(offer))
  const launches = hungry
    .filter(({ together }) => !together)
    .flatMap((group) => fit(desk, group, spacesFor(desk, group, spaces)))
  let holdMs = Number.POSITIVE_INFINITY
  const held = new Set<Offer>()
  for (const gang of hungry.filter(({ together }) => together)) {
    const isFirst = holdMs === Number.POSITIVE_INFINITY
    const free = spaces.filter(({ offer }) => !held.has(offer))
    const tried = free.map((space) => space.copy())
    const placed = fit(desk, gang, tried)
    if (placed.length === gang.wants.length) {
      const peers = peersOf(placed)
      launches.push(...placed.map((launch) => ({ ...launch, peers })))
      for (const space of tried)
        spaces[spaces.findIndex(({ offer }) => offer === space.offer)] = space
    } else if (isFirst) {
      holdMs = gather(desk, gang)
      if (holdMs < Number.POSITIVE_INFINITY)
        for (const {
          placed: { offer },
        } of placed)
          held.add(offer)
    }
  }
  const byOffer = new Map<Offer, Launch[]>()
  for (const launch of launches) {
    const { offer } = launch.placed
    const own = byOffer.get(offer)
    if (own === undefined) byOffer.set(offer, [launch])
    else own.push(launch)
  }
  for (const [offer, own] of byOffer) {
    desk.offers.delete(offer.id.value)
    held.delete(offer)
    launchOn(desk, offer, own, nowMs)
  }
  const others = [...desk.offers.values()].filter((offer) => !held.has(offer))
  desk.driver.decline(others, { refuse_seconds: REFUSE_SECONDS })
  for (const { id } of others) desk.offers.delete(id.value)
  return holdMs
}

/** Without agents that were cleared for a higher class, which may not have launched yet. */
function spacesFor(
  { cleared, work, cx }: Desk,
  { record }: Group,
  spaces: readonly Space[],
): readonly Space[] {
  if (cleared.size === 0) return spaces
  const nowMs = cx.monotonic()
  for (const [agent, { untilMs }] of cleared) if (untilMs <= nowMs) cleared.delete(agent)
  const rank = work.get(record)?.rank ?? 0
  return spaces.filter(({ offer }) => (cleared.get(offer.agent_id.value)?.rank ?? rank) <= rank)
}

/** Groups that want tasks, the highest class first. */
export function hungryGroups({ todo, work }: Desk): Group[] {
  const rank = ({ record }: Group) => work.get(record)?.rank ?? 0
  return [...todo.values()]
    .flatMap(({ groups }) => groups)
    .filter(({ wants }) => wants.length > 0)
    .sort((a, b) => rank(b) - rank(a))
}

/** Hosts and addresses in the order of the tasks: `a,b` and `a:31000,b:31000`. */
function peersOf(gang: readonly Launch[]): Record<string, string> {
  const all = [...gang].sort((a, b) => a.want.index - b.want.index).map(({ placed }) => placed)
  const addresses = all.map(
    ({ offer, ports }) => `${offer.hostname}:${Object.values(ports)[0] ?? ''}`,
  )
  return {
    MESETA_HOSTS: all.map(({ offer }) => offer.hostname).join(','),
    ...(Object.keys(all[0]?.ports ?? {}).length > 0 && {
      MESETA_ADDRESSES: addresses.join(','),
      MESETA_MASTER: addresses[0] as string,
    }),
  }
}

/** How long the gang may keep its offers, ms; Infinity: it has to return them. */
function gather({ cx, gangs }: Desk, { name }: Group): number {
  const nowMs = cx.monotonic()
  const gathering = gangs.get(name) ?? { tries: 0, untilMs: 0, againMs: 0 }
  gangs.set(name, gathering)
  if (nowMs < gathering.againMs) return Number.POSITIVE_INFINITY
  if (gathering.untilMs <= gathering.againMs) gathering.untilMs = nowMs + GATHER_MS
  if (nowMs < gathering.untilMs) return gathering.untilMs - nowMs
  const pauseMs = Math.min(PAUSE_MS * 2 ** gathering.tries++, PAUSE_MS_MAX)
  gathering.againMs = nowMs + pauseMs * (0.5 + cx.random.next())
  return Number.POSITIVE_INFINITY
}

function fit(desk: Desk, group: Group, spaces: readonly Space[]): Launch[] {
  const rules = new Rules(group.place, desk.region)
  const counts = new Counts(group.members.filter(({ ending }) => ending !== true))
  const launches: Launch[] = []
  desk.objections.delete(group.name)
  for (const want of group.wants) {
    const template = group.template(want.version)
    const request = {
      ...{ template, rules, counts, home: homeFor(group, want) },
      luck: desk.cx.random.next(),
      isSpare: desk.work.get(group.record)?.rank === 0,
      newHome: `${group.name}-${want.index}-${desk.cx.newId().slice(0, 8)}`,
    }
    // The role of its resources decides which secrets a task gets.
    const needsMainRole = template.secrets !== undefined && template.storage === undefined
    const isOfMain = ({ offer }: Space) =>
      (offer.allocation_info?.role ?? desk.roles.main) === desk.roles.main
    const placed = place(request, needsMainRole ? spaces.filter(isOfMain) : spaces)
    if (placed instanceof Map) {
      desk.objections.set(group.name, placed)
      break
    }
    launches.push({ group, want, placed: placed as Placed })
  }
  return launches
}

/** An unreachable task may have written data, even if nobody has heard that it runs. */
function homeFor({ members }: Group, { home, index }: Want): Home | undefined {
  if (home === undefined || home.used) return home
  return { ...home, used: members.some((member) => member.index === index) }
}

function launchOn(desk: Desk, offer: Offer, launches: readonly Launch[], nowMs: number): void {
  const all = launches.map(({ group, want: { home: _, ...want }, placed, peers = {} }) => {
    const id = `${group.name}-${want.index}-${desk.cx.newId().slice(0, 8)}`
    const member: Member = {
      ...want,
      task_id: id,
      agent_id: offer.agent_id.value,
      host: offer.hostname,
      places: placed.places,
      ports: placed.ports,
      launched_ms: nowMs,
      ...(placed.resources.some(({ revocable }) => revocable !== undefined) && { borrowed: true }),
      ...(networkOf(group.template(want.version)) !== undefined && { mapped: true }),
      state: 'starting',
    }
    const work = desk.work.get(group.record) as Work
    group.members.push(member)
    if (placed.home !== undefined) work.housed?.(member, placed.home)
    desk.tasks.set(id, { work, member })
    return { work, member, placed, info: taskInfo(group, want, id, placed, peers) }
  })
  const works = new Set(all.map(({ work }) => work))
  let left = works.size
  const launch = () => {
    if (--left > 0) return
    // Some may have been cancelled while they were written.
    const isOver = ({ work, member }: (typeof all)[number]) =>
      member.ending === true || desk.work.get(work.record) !== work
    const wanted = all.filter((each) => !isOver(each))
    const task_infos = wanted.map(({ info }) => info)
    const before = wanted.flatMap(({ placed }) => placed.operations)
    const launch = { type: 'LAUNCH' as const, launch: { task_infos } }
    if (wanted.length === 0) desk.driver.decline([offer], { refuse_seconds: 0 })
    else desk.driver.accept([offer], [...before, launch], { refuse_seconds: 0 })
    for (const { work, member } of all.filter(isOver)) dismiss(desk, work, member)
  }
  for (const work of works) changed(desk, work, launch)
}

/** Removes a task that was never launched. */
function dismiss(desk: Desk, work: Work, member: Member): void {
  const status = { task_id: { value: member.task_id }, state: 'TASK_DROPPED' } as const
  desk.tasks.delete(member.task_id)
  work.ended(member, status, desk.cx.now())
  changed(desk, work)
}
