/**
 * Creates the content of pages. Equal pages share the work, and an expensive page is created less
 * often. So neither many viewers nor a large cluster overload the gateway.
 */

import type { Clock } from '../../../src/runtime/ports.ts'
import { type PageLocation, parseLocation } from '../../../src/ui/address.ts'
import type { MissingView, View } from '../../../src/ui/view-models/index.ts'
import { authorize } from '../access/viewers.ts'
import { CallRefused } from '../http/responses.ts'
import type { Contents } from '../mirror/index.ts'
import { entitiesView } from './entities/index.ts'
import { sandboxView } from './task-output.ts'
import { withTimeout } from './timeout.ts'
import { agentsView, agentView, mapView } from './views/agents.ts'
import { maintenanceView, offersView, rolesView } from './views/cluster.ts'
import { entitySearchView } from './views/entity-search.ts'
import { frameworksView, frameworkView } from './views/frameworks.ts'
import { actorsView, eventsView, linesView, logView, metricsView } from './views/internals.ts'
import { frameOf, overviewView } from './views/overview.ts'
import { queueView } from './views/queue.ts'
import { troubledServices } from './views/service-troubles.ts'
import type { ViewBuilder, ViewSources } from './views/sources.ts'
import { tasksView, taskView } from './views/tasks.ts'
import { jobsView, servicesView } from './views/workload-lists.ts'
import { jobView, serviceView } from './views/workloads.ts'

/** A page is created at most twice a second, and takes at most a tenth of the time. */
const pauseMsMin = 500
const pauseMsMax = 5000
const shareOfTime = 10
const timeoutMs = 2000
/** Pages that nobody has requested for this long are dropped. */
const ttlMs = 10_000
/** A page says that it is outdated after this long, so that one slow answer causes no warning. */
const staleMs = 5000

/** A list, unless the address names one of its entries. */
const listOr =
  (list: ViewBuilder, one: ViewBuilder): ViewBuilder =>
  (page) =>
    (page.path[1] === undefined ? list : one)(page)

export const views: Readonly<Record<string, ViewBuilder>> = {
  '': overviewView,
  agents: listOr(agentsView, (page) => (page.path[1] === 'map' ? mapView : agentView)(page)),
  frameworks: listOr(frameworksView, frameworkView),
  tasks: (page) => (page.path[2] === undefined ? tasksView : taskView)(page),
  sandboxes: sandboxView,
  services: listOr(servicesView, serviceView),
  entities: (page) => (page.query.get('tab') === 'search' ? entitySearchView : entitiesView)(page),
  jobs: listOr(jobsView, jobView),
  queue: queueView,
  offers: offersView,
  roles: rolesView,
  maintenance: maintenanceView,
  log: logView,
  actors(page) {
    // Actor names contain the names of all teams' tasks.
    authorize(page.context, 'use_role', '*')
    return (page.query.get('tab') === 'log' ? linesView : actorsView)(page)
  },
  events: eventsView,
  metrics: metricsView,
}

/** A frame and a view as text, so that unchanged ones are not sent again. */
export interface RenderedView {
  readonly frame: string
  readonly view: string
  /** The view is older than the frame, or only explains why it is missing. */
  readonly isTrouble: boolean
}

interface Entry {
  readonly begunMs: number
  readonly made: Promise<RenderedView>
  tookMs: number
  /** The last view that was not an error. */
  last: LastView | undefined
}

interface LastView {
  readonly view: string
  /** When it was made, by the wall clock. */
  readonly at: number
}

export class ViewCache {
  readonly #sources: ViewSources
  readonly #clock: Clock
  readonly #entries = new Map<string, Entry>()
  #named: Contents | undefined
  /** Since when the mirror has had only old contents, by the wall clock. */
  #unreadAt: number | undefined

  constructor(sources: ViewSources, clock: Clock) {
    this.#sources = sources
    this.#clock = clock
  }

  /** The content for an address, as it is or was a moment ago. */
  make(address: string): Promise<RenderedView> {
    const nowMs = this.#clock.monotonic()
    const known = this.#entries.get(address)
    if (known !== undefined) {
      const pauseMs = Math.min(pauseMsMax, Math.max(pauseMsMin, known.tookMs * shareOfTime))
      if (nowMs - known.begunMs < pauseMs) return known.made
    }
    for (const [key, { begunMs }] of this.#entries) {
      if (nowMs - begunMs > ttlMs) this.#entries.delete(key)
    }
    const at = this.#sources.now()
    // Otherwise a page whose answers always take too long would never appear.
    const keepLate = (view: View) => {
      const current = this.#entries.get(address)
      if (current !== undefined && (current.last?.at ?? at) <= at)
        current.last = { view: JSON.stringify(view), at }
    }
    const made = this.#make(parseLocation(address), known?.last, keepLate)
    const entry: Entry = { begunMs: nowMs, made, tookMs: 0, last: known?.last }
    this.#entries.set(address, entry)
    made.then(
      ({ view, isTrouble }) => {
        // Waiting in vain is not work, and the page should return as soon as the cluster does.
        entry.tookMs = isTrouble ? timeoutMs / shareOfTime : this.#clock.monotonic() - nowMs
        if (!isTrouble) entry.last = { view, at: this.#sources.now() }
      },
      () => this.#entries.delete(address),
    )
    return made
  }

  /**
   * @param before the previous content, which stays while the cluster does not answer, and the
   * frame says why
   * @param onLate gets a view that has come after the time limit
   */
  async #make(
    location: PageLocation,
    before: LastView | undefined,
    onLate: (view: View) => void,
  ): Promise<RenderedView> {
    const { context, history, now } = this.#sources
    history.lostAt = context.leader() === undefined ? (history.lostAt ?? now()) : undefined
    const contents = await this.#read()
    const view = contents === undefined ? unread : await this.#view(location, contents, onLate)
    const isTrouble = contents === undefined || view === undefined
    const kept = isTrouble ? before : undefined
    const staleAt = Math.min(kept?.at ?? now(), this.#unreadAt ?? now())
    const stale = now() - staleAt >= staleMs && { staleAt }
    const known = contents ?? context.mirror.contents
    return {
      frame: JSON.stringify({
        ...frameOf(known, this.#sources, troubledServices(context)),
        ...stale,
      }),
      view: kept?.view ?? JSON.stringify(view ?? unanswered),
      isTrouble,
    }
  }

  /** The known state of the cluster; undefined until it has been read. */
  async #read(): Promise<Contents | undefined> {
    const { mirror } = this.#sources.context
    const read = await withTimeout(mirror.read(), this.#clock, timeoutMs)
    const contents = read ?? mirror.contents
    if (this.#named !== contents) {
      const { noteHost } = this.#sources.history
      for (const [id, { agent_info }] of contents.agents) noteHost(id, agent_info.hostname)
      for (const { id, hostname } of contents.recoveredAgents) noteHost(id?.value ?? '', hostname)
      this.#named = contents
    }
    // Without readers the mirror drops its contents, which may therefore be empty.
    const isEmpty = contents.agents.size + contents.frameworks.size + contents.tasks.size === 0
    const isOld = read === undefined && !isEmpty
    this.#unreadAt = isOld ? (this.#unreadAt ?? this.#sources.now()) : undefined
    return read === undefined && isEmpty ? undefined : contents
  }

  /** Undefined: the cluster does not answer the page's requests. */
  async #view(
    location: PageLocation,
    contents: Contents,
    onLate: (view: View) => void,
  ): Promise<View | undefined> {
    const [name = ''] = location.path
    const make = Object.hasOwn(views, name) ? views[name] : undefined
    if (make === undefined) return notFoundView
    const made = (async () => make({ ...location, ...this.#sources, contents }))().catch(deniedView)
    const view = await withTimeout(made, this.#clock, timeoutMs)
    // A late failure changes nothing, because the page already says that the cluster does not answer.
    if (view === undefined) made.then(onLate, () => {})
    return view
  }
}

function deniedView(error: unknown): MissingView {
  if (!(error instanceof CallRefused) || error.code !== 'DENIED') throw error
  return { page: 'missing', title: 'You may not see this page', text: error.message }
}

const notFoundView: MissingView = {
  page: 'missing',
  title: 'There is no such page',
  text: 'Check the address. It may also belong to another version.',
}

const unread: MissingView = {
  page: 'missing',
  title: 'Loading the state of the cluster',
  text: 'This may take a moment for a large cluster. It requires a leading master.',
}

const unanswered: MissingView = {
  page: 'missing',
  title: 'This page is currently unavailable',
  text: 'The cluster does not answer. The page appears when it does.',
}
