/** Scales services with their load, which it gets from the agents. */
import { decode, encode } from '../../../protocol/codec.ts'
import { joinPages } from '../../../protocol/paging.ts'
import { subjects } from '../../../protocol/subjects.ts'
import type { ContainerState } from '../../../protocol/v1/state.ts'
import { changed, type Desk } from '../state.ts'
import { type Estimate, scaledCount, type Use } from './autoscale-policy.ts'
import { ServiceWork } from './workload.ts'

const LOOK_MS = 15_000
const TIMEOUT_MS = 5000
const PAGE_SIZE = 1000
const MEBIBYTE = 2 ** 20

interface Reading {
  /** Cpu seconds since the container started. */
  readonly used: number
  readonly at: number
}

export function scaleAll(desk: Desk): void {
  const { cx } = desk
  const estimates = new Map<string, Estimate[]>()
  let before = new Map<string, Reading>()
  const look = () => {
    const works = [...desk.work.values()].filter(
      (work) => work instanceof ServiceWork && work.document.document.scale !== undefined,
    ) as ServiceWork[]
    for (const record of estimates.keys())
      if (!works.some((work) => work.record === record)) estimates.delete(record)
    const agents = new Set(
      works.flatMap(({ document }) => document.members.map(({ agent_id }) => agent_id)),
    )
    const now = new Map<string, Reading>()
    const uses = new Map<string, Use>()
    let left = agents.size
    const done = () => {
      before = now
      for (const work of works) scale(desk, work, uses, estimates)
      cx.after('scale', LOOK_MS, look)
    }
    if (left === 0) done()
    for (const agent of agents) {
      containersOf(desk, agent, (containers) => {
        for (const container of containers) measure(desk, container, before, now, uses)
        if (--left === 0) done()
      })
    }
  }
  cx.after('scale', LOOK_MS, look)
}

function scale(
  desk: Desk,
  work: ServiceWork,
  uses: ReadonlyMap<string, Use>,
  estimates: Map<string, Estimate[]>,
): void {
  // It was removed while the agents were asked.
  if (desk.work.get(work.record) !== work) return
  const { document: service } = work
  const own = estimates.get(work.record) ?? []
  estimates.set(work.record, own)
  const known = service.members.flatMap((member) =>
    member.ending === true ? [] : (uses.get(member.task_id) ?? []),
  )
  const count = scaledCount(service, known, own, desk.cx.now())
  if (count === service.count) return
  desk.cx.log('info', `${service.name} is scaled by its load`, { from: service.count, to: count })
  service.count = count
  changed(desk, work)
}

/** None if the agent does not answer. */
function containersOf(
  { cx }: Desk,
  agent: string,
  then: (containers: readonly ContainerState[]) => void,
): void {
  type Page = {
    readonly next_page_token?: string
    readonly get_containers?: { readonly containers: readonly ContainerState[] }
  }
  const pages: Page[] = []
  const ask = (paging: object) => {
    const call = encode({ type: 'GET_CONTAINERS', page_size: PAGE_SIZE, ...paging })
    const options = { timeoutMs: TIMEOUT_MS }
    cx.request(subjects(cx.cluster).agentCall(agent), call, options, (outcome) => {
      const decoded = outcome.ok ? decode(outcome.value) : undefined
      const page = decoded?.ok ? (decoded.value.value as Page) : {}
      pages.push(page)
      if (page.next_page_token !== undefined) ask({ page_token: page.next_page_token })
      else then(joinPages(pages).get_containers?.containers ?? [])
    })
  }
  ask({})
}

export function measure(
  desk: Pick<Desk, 'tasks'>,
  { executor_id, resource_statistics: statistics }: ContainerState,
  before: ReadonlyMap<string, Reading>,
  now: Map<string, Reading>,
  uses: Map<string, Use>,
): void {
  // A task with a plain command has its own executor, of the same id.
  const id = executor_id?.value ?? ''
  const known = desk.tasks.get(id)
  if (known === undefined || statistics === undefined) return
  const { cpus, mem } = known.work.templateOf(known.member)
  const { timestamp: at, cpus_user_time_secs: user, cpus_system_time_secs: system = 0 } = statistics
  const last = before.get(id)
  if (user !== undefined) now.set(id, { used: user + system, at })
  const isMeasured = user !== undefined && last !== undefined && at > last.at
  if (!isMeasured) return
  const cpu = Math.max(0, user + system - last.used) / (at - last.at)
  const memory = (statistics.mem_rss_bytes ?? 0) / MEBIBYTE
  uses.set(id, { cpu: (100 * cpu) / (cpus || 1), mem: (100 * memory) / (mem || 1) })
}
