/**
 * Creates the content of pages. Equal pages share the work, and an expensive page is created less
 * often. So neither many viewers nor a large cluster overload the gateway.
 */
import type { Clock } from '../../../src/runtime/ports.ts'
import type { MissingView, View } from '../../../src/ui/view-models.ts'
import { CallRefused } from '../http/responses.ts'
import type { Contents } from '../mirror/index.ts'
import { type Place, parsePlace } from './location.ts'
import { soon } from './soon.ts'
import { agentsView, agentView, mapView } from './views/agents.ts'
import { maintenanceView, offersView, rolesView } from './views/cluster.ts'
import { frameworksView, frameworkView } from './views/frameworks.ts'
import { actorsView, eventsView, linesView, logView, metricsView } from './views/inside.ts'
import { frameOf, overviewView } from './views/overview.ts'
import type { MakeView, Sources } from './views/sources.ts'
import { tasksView, taskView } from './views/tasks.ts'
import { jobsView, jobView, servicesView, serviceView } from './views/work.ts'

/** A page is created at most twice a second, and takes at most a tenth of the time. */
const pauseMsMin = 500
const pauseMsMax = 5000
const shareOfTime = 10
const patienceMs = 2000
/** Pages that nobody has requested for this long are dropped. */
const keptMs = 10_000

export const views: Readonly<Record<string, MakeView>> = {
  '': overviewView,
  agents: ({ path, query }, contents, sources) => {
    const make = path[1] === undefined ? agentsView : path[1] === 'map' ? mapView : agentView
    return make({ path, query }, contents, sources)
  },
  frameworks: (place, contents) =>
    place.path[1] === undefined ? frameworksView(place, contents) : frameworkView(place, contents),
  tasks: (place, contents) =>
    place.path[2] === undefined ? tasksView(place, contents) : taskView(place, contents),
  services: (place, contents, sources) =>
    (place.path[1] === undefined ? servicesView : serviceView)(place, contents, sources),
  jobs: (place, contents, sources) =>
    (place.path[1] === undefined ? jobsView : jobView)(place, contents, sources),
  offers: offersView,
  roles: rolesView,
  maintenance: maintenanceView,
  log: logView,
  actors: (place, contents, sources) =>
    (place.query.get('tab') === 'log' ? linesView : actorsView)(place, contents, sources),
  events: eventsView,
  metrics: metricsView,
}

/** A frame and a view as text, so that unchanged ones are not sent again. */
export interface Made {
  readonly frame: string
  readonly view: string
  /** The view is older than the frame, or only explains why it is missing. */
  readonly isTrouble: boolean
}

interface Entry {
  readonly begunMs: number
  readonly made: Promise<Made>
  tookMs: number
  /** The last view that was not an error. */
  view: string | undefined
}

export class PageMaker {
  readonly #sources: Sources
  readonly #clock: Clock
  readonly #entries = new Map<string, Entry>()
  #named: Contents | undefined

  constructor(sources: Sources, clock: Clock) {
    this.#sources = sources
    this.#clock = clock
  }

  /** The content for an address, as it is or was a moment ago. */
  make(address: string): Promise<Made> {
    const nowMs = this.#clock.monotonic()
    const known = this.#entries.get(address)
    if (known !== undefined) {
      const pauseMs = Math.min(pauseMsMax, Math.max(pauseMsMin, known.tookMs * shareOfTime))
      if (nowMs - known.begunMs < pauseMs) return known.made
    }
    for (const [key, { begunMs }] of this.#entries) {
      if (nowMs - begunMs > keptMs) this.#entries.delete(key)
    }
    const made = this.#make(parsePlace(address), known?.view)
    const entry: Entry = { begunMs: nowMs, made, tookMs: 0, view: known?.view }
    this.#entries.set(address, entry)
    made.then(
      ({ view, isTrouble }) => {
        entry.tookMs = this.#clock.monotonic() - nowMs
        if (!isTrouble) entry.view = view
      },
      () => this.#entries.delete(address),
    )
    return made
  }

  /**
   * @param before the previous content, which stays while the cluster does not answer, and the
   * frame says why
   */
  async #make(place: Place, before: string | undefined): Promise<Made> {
    const { services, history, now } = this.#sources
    history.lostAt = services.leader() === undefined ? (history.lostAt ?? now()) : undefined
    const contents = await this.#read()
    const view = contents === undefined ? unread : await this.#view(place, contents)
    const isTrouble = contents === undefined || view === undefined
    return {
      frame: JSON.stringify(frameOf(contents ?? services.mirror.contents, this.#sources)),
      view: (isTrouble ? before : undefined) ?? JSON.stringify(view ?? unanswered),
      isTrouble,
    }
  }

  /** The known state of the cluster; undefined until it has been read. */
  async #read(): Promise<Contents | undefined> {
    const { mirror } = this.#sources.services
    const read = await soon(mirror.read(), this.#clock, patienceMs)
    const contents = read ?? mirror.contents
    if (this.#named !== contents) {
      const { noteHost } = this.#sources.history
      for (const [id, { agent_info }] of contents.agents) noteHost(id, agent_info.hostname)
      this.#named = contents
    }
    // Without readers the mirror drops its contents, which may therefore be empty.
    const isEmpty = contents.agents.size + contents.frameworks.size + contents.tasks.size === 0
    return read === undefined && isEmpty ? undefined : contents
  }

  /** Undefined: the cluster does not answer the page's requests. */
  async #view(place: Place, contents: Contents): Promise<View | undefined> {
    const make = Object.hasOwn(views, place.path[0] ?? '') ? views[place.path[0] ?? ''] : undefined
    if (make === undefined) return nowhere
    const made = Promise.resolve(make(place, contents, this.#sources)).catch(deniedView)
    return soon(made, this.#clock, patienceMs)
  }
}

function deniedView(error: unknown): MissingView {
  if (!(error instanceof CallRefused) || error.code !== 'DENIED') throw error
  return { page: 'missing', title: 'You may not see this page', text: error.message }
}

const nowhere: MissingView = {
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
