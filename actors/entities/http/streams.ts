/**
 * Follows entities for clients. One stream carries many, because a browser opens only six connections to a host.
 * The id of each event has the cursors of all of them, so a client can continue on any server.
 *
 * A stream never looks alive while it is outdated: an entity that does not answer causes a `problem`, and later `recovered`.
 * A browser never reconnects after a 5xx. So such a problem becomes an event of a stream that began with 200.
 */
import { setMaxListeners } from 'node:events'
import { CallError, type Clock } from '../../../src/runtime/index.ts'
import type { EntityUpdate } from '../client/handles.ts'
import { Cursors, DONE } from './cursors.ts'
import { EventStream } from './event-stream.ts'
import type { EntityHandlerOptions } from './options.ts'
import { isResponse, jsonText, Problem, problemOf } from './responses.ts'
import type { Target } from './routes.ts'

export const ENTITIES_PER_STREAM_MAX = 100
/** Over all streams of one handler. */
const WATCHES_MAX = 50_000
const AUTHORIZE_MS = 60_000
const RETRY_MS = 5_000

/** The watchers of an entity share its updates, so each state is encoded once. */
const encodedStates = new WeakMap<object, string>()

export class Streams {
  readonly #options: EntityHandlerOptions
  readonly #clock: Clock
  readonly #open = new Set<EventStream>()
  #watches = 0

  constructor(options: EntityHandlerOptions, clock: Clock) {
    this.#options = options
    this.#clock = clock
    options.signal?.addEventListener('abort', () => {
      for (const stream of this.#open) stream.end()
    })
  }

  /** @param authorize rejects unless the client may read all targets */
  async open(
    request: Request,
    targets: readonly Target[],
    authorize: () => Promise<unknown>,
  ): Promise<Response> {
    try {
      await authorize()
    } catch (error) {
      if (isResponse(error) && error.status < 500) return error
      const problem = problemOf(error, this.#options)
      return problem.status < 500 ? problem.response : this.#turnAway(problem)
    }
    const cursors = new Cursors(request, targets)
    // This status tells a browser to stop reconnecting.
    if (cursors.areDone) return new Response(null, { status: 204 })
    if (this.#options.signal?.aborted || request.signal.aborted)
      return this.#turnAway(new Problem(503, 'CONNECTION_CLOSED', 'This server is stopping.'))
    if (this.#watches + targets.length > WATCHES_MAX)
      return this.#turnAway(new Problem(503, 'MAILBOX_FULL', 'This server has too many streams.'))

    const stream = new EventStream(this.#clock)
    const end = () => stream.end()
    this.#open.add(stream)
    this.#watches += targets.length
    setMaxListeners(0, stream.signal)
    request.signal.addEventListener('abort', end)
    stream.signal.addEventListener('abort', () => {
      request.signal.removeEventListener('abort', end)
      this.#open.delete(stream)
      this.#watches -= targets.length
    })
    const recheck = (): void => stream.after(AUTHORIZE_MS, () => authorize().then(recheck, end))
    recheck()
    Promise.all(targets.map((target, index) => this.#follow(stream, target, cursors, index))).then(
      end,
      end,
    )
    return stream.response
  }

  #turnAway({ document }: Problem): Response {
    const stream = new EventStream(this.#clock)
    void stream.send('problem', jsonText(document))
    stream.end()
    return stream.response
  }

  /** An entity that fails is tried again, while the others of its stream go on. */
  async #follow(
    stream: EventStream,
    target: Target,
    cursors: Cursors,
    index: number,
  ): Promise<void> {
    const { route, id } = target
    const { signal } = stream
    let hasProblem = false
    const report = (error: unknown) => {
      hasProblem = true
      const { document } = problemOf(error, this.#options)
      return stream.send('problem', jsonText({ ...document, route: route.name, id }))
    }
    const onLive = () => {
      if (hasProblem) void stream.send('recovered', jsonText({ route: route.name, id }))
      hasProblem = false
    }
    while (cursors.at(index) !== DONE && !signal.aborted) {
      try {
        const options = { signal, after: cursors.at(index), onOutage: report, onLive }
        for await (const update of route.entities.get(id).watch(options)) {
          cursors.set(index, update.isDone ? DONE : update.cursor)
          await stream.send('update', dataOf(target, update), cursors.eventId)
        }
        return
      } catch (error) {
        if (signal.aborted) return
        await report(error)
        if (error instanceof CallError && error.code === 'CONNECTION_CLOSED') return stream.end()
        await new Promise<void>((resolve) => stream.after(RETRY_MS, resolve))
      }
    }
  }
}

function dataOf({ route, id }: Target, update: EntityUpdate): string {
  const { isDone, hasMissed } = update
  const state = encodedStates.get(update) ?? jsonText(update.state)
  encodedStates.set(update, state)
  const emitted = update.emitted.filter(({ type }) => route.emitted.has(type))
  const others = jsonText({ route: route.name, id, emitted, isDone, hasMissed })
  return `${others.slice(0, -1)},"state":${state}}`
}
