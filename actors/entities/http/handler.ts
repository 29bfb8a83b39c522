/**
 * Serves entities over HTTP, as a function from `Request` to `Response`. Guide:
 * docs/develop/entity-http.md.
 *
 * Code here refuses a request by throwing a `Problem` (responses.ts).
 *
 *     PUT  /ROUTE/ID            creates the entity
 *     POST /ROUTE/ID/NAME       sends the message NAME to the entity
 *     GET  /ROUTE/ID            reads the view, or follows it as server-sent events
 *     GET  /ROUTE/ID/history    reads the last turns of the entity
 *     GET  /watch?ROUTE=ID&...  follows up to 100 entities in one stream
 *     GET  /openapi.json        describes these paths
 *
 * Each of these requests passes the application's `authorize` before it reaches an entity.
 */
import { createHash } from 'node:crypto'
import { TIMEOUT_MS_MAX } from '../../../protocol/entities/index.ts'
import type { Message } from '../../../protocol/schemas/message.ts'
import { systemClock } from '../../../src/adapters/system/system-clock.ts'
import { CallError, type Clock, type Tracer } from '../../../src/runtime/index.ts'
import { type MayTrace, TRACER } from '../client/spans.ts'
import { openApiOf } from './openapi.ts'
import type { EntityAccess, EntityHandlerOptions } from './options.ts'
import { checkOrigins, requireKnownOrigin, withCors } from './origins.ts'
import { bodyOf, checkedId, invalid, keyOf, segmentsOf } from './requests.ts'
import { isResponse, jsonResponse, Problem, problemOf, RETRY_SOON } from './responses.ts'
import { type Route, routeOf, type Target } from './routes.ts'
import { traceRequest } from './spans.ts'
import { ENTITIES_PER_STREAM_MAX, Streams } from './streams.ts'

/**
 * Serves chosen messages of entities, their views as server-sent events, and an OpenAPI document.
 * @throws TypeError if the options are wrong, or would publish a whole state or an event without a schema
 *
 * @example
 * const api = entityHandler({
 *   routes: { orders: { entities: orders, create: true, send: ['PAY'], read: true } },
 *   authorize: (request) => sessions.userOf(request),
 * })
 * app.all('*', (c) => api(c.req.raw))
 */
export function entityHandler(
  options: EntityHandlerOptions,
): (request: Request) => Promise<Response> {
  const handler = new HttpHandler(options)
  return (request) => handler.answer(request)
}

/** The operations of one path, by HTTP method. A path that does not exist has none. */
type Operations = Record<string, () => Promise<Response>>

class HttpHandler {
  readonly #options: EntityHandlerOptions
  readonly #routes: ReadonlyMap<string, Route>
  /** Empty, or with a leading slash and without a trailing one: `api/` becomes `/api`. */
  readonly #basePath: string
  readonly #origins: readonly string[]
  readonly #timeoutMs: number
  readonly #clock: Clock
  readonly #streams: Streams
  /** The tracer of the first route whose client runs on a node with the option `tracing`. */
  readonly #tracer: Tracer | undefined
  /**
   * The idempotency keys of the writes that this handler has not answered yet, each with its route
   * and id.
   */
  readonly #keysInUse = new Set<string>()
  /** The OpenAPI document, which is built at the first request for it. */
  #openApi: object | undefined

  /** Checks all options, so that a mistake stops the application at its start. */
  constructor(options: EntityHandlerOptions) {
    const { routes = {}, authorize, basePath = '', origins = [], timeoutMs = 30_000 } = options
    if (typeof authorize !== 'function')
      throw new TypeError(
        "entityHandler needs authorize: a function that returns the caller's name, or false",
      )
    if (Object.keys(routes).length === 0)
      throw new TypeError(
        "entityHandler needs routes, as in { orders: { entities, send: ['PAY'] } }",
      )
    if (!(timeoutMs > 0 && timeoutMs <= TIMEOUT_MS_MAX))
      throw new TypeError(`timeoutMs must be between 1 and ${TIMEOUT_MS_MAX}`)
    for (const [code, status] of Object.entries(options.statuses ?? {}))
      if (!(status >= 400 && status <= 599))
        throw new TypeError(`the status of ${code} must be between 400 and 599`)
    checkOrigins(origins)
    this.#options = options
    this.#routes = new Map(
      Object.entries(routes).map(([name, route]) => [name, routeOf(name, route)]),
    )
    this.#basePath = basePath.replace(/^\/?/, '/').replace(/\/$/, '')
    this.#origins = origins
    this.#timeoutMs = timeoutMs
    this.#clock = options.clock ?? systemClock
    this.#streams = new Streams(options, this.#clock)
    this.#tracer = [...this.#routes.values()]
      .map(({ entities }) => (entities as MayTrace)[TRACER])
      .find(Boolean)
  }

  async answer(request: Request): Promise<Response> {
    if (typeof request?.headers?.get !== 'function')
      throw new TypeError('the handler takes a Request of the Fetch API. In Hono, pass c.req.raw')
    if (this.#tracer === undefined) return this.#respond(request)
    const paths = { basePath: this.#basePath, routes: this.#routes }
    return traceRequest(this.#tracer, request, paths, () => this.#respond(request))
  }

  /**
   * Turns each failure into a response. Every response gets the headers of CORS, because a page of
   * another site could otherwise not read the error.
   */
  async #respond(request: Request): Promise<Response> {
    const response = await this.#dispatch(request).catch((error: unknown) => {
      // `#authorize` throws the application's own response, such as a 401.
      if (isResponse(error)) return error
      // A client that disconnects is not a failure of the server, so `onError` is not called. The
      // status 499 is the one that nginx logs for this case.
      if (request.signal.aborted) return new Response(null, { status: 499 })
      return problemOf(error, this.#options).response
    })
    return withCors(response, request, this.#origins)
  }

  /**
   * Runs the operation for the request's path and method. An unknown path gets 404, and an unknown
   * method gets 405. OPTIONS needs no authorization, because a browser sends its preflight request
   * without credentials.
   */
  async #dispatch(request: Request): Promise<Response> {
    const { method } = request
    const url = new URL(request.url)
    const operations = this.#operationsAt(url, request)
    const allow = Object.keys(operations).join(', ')
    if (allow === '') throw new Problem(404, 'NOT_UNDERSTOOD', `there is no path ${url.pathname}`)
    if (method === 'OPTIONS') return new Response(null, { status: 204, headers: { allow } })
    if (Object.hasOwn(operations, method)) return operations[method]!()
    if (method !== 'HEAD' || operations.GET === undefined)
      throw new Problem(405, 'NOT_UNDERSTOOD', `this path takes only ${allow}`, { allow })
    // HEAD is a GET without the body. Cancelling the body also ends a stream of events.
    const { body, status, headers } = await operations.GET()
    await body?.cancel()
    return new Response(null, { status, headers })
  }

  /**
   * The operations that the options publish at a path. A message that the route does not list has
   * no operation, so clients get the same 404 as for a message that does not exist.
   */
  #operationsAt({ pathname, searchParams }: URL, request: Request): Operations {
    const [first = '', id, name, ...rest] = segmentsOf(pathname, this.#basePath)
    if (id === undefined && first === 'openapi.json') return { GET: () => this.#describe(request) }
    if (id === undefined && first === 'watch')
      return { GET: () => this.#watch(request, this.#targetsIn(searchParams)) }
    const route = this.#routes.get(first)
    if (route === undefined || !id || rest.length > 0) return {}
    const target = { route, id: checkedId(id) }
    const { create, messages, isReadable } = route
    if (name !== undefined) {
      const message = messages.get(name)
      // A message may be called `history` too. GET then reads the history, and POST sends the
      // message.
      const isHistory = name === 'history' && route.maySeeHistory !== undefined
      return {
        ...(isHistory && { GET: () => this.#history(request, target, searchParams.get('after')) }),
        ...(message && { POST: () => this.#write(request, target, message) }),
      }
    }
    const wantsStream = request.headers.get('accept')?.includes('text/event-stream')
    const get = () => (wantsStream ? this.#watch(request, [target]) : this.#read(request, target))
    return {
      ...(isReadable && { GET: get }),
      ...(create && { PUT: () => this.#write(request, target, create) }),
    }
  }

  /**
   * The targets of `/watch`. For example, `?orders=1&orders=2&token=x` has two targets. A parameter
   * that does not name a route, such as `token`, is left for `authorize` to read.
   */
  #targetsIn(query: URLSearchParams): Target[] {
    const targets = [...query].flatMap(([name, id]) => {
      const route = this.#routes.get(name)
      if (route?.isReadable === false)
        throw new Problem(404, 'NOT_UNDERSTOOD', `${name} cannot be read`)
      return route === undefined ? [] : { route, id: checkedId(id) }
    })
    if (targets.length > 0 && targets.length <= ENTITIES_PER_STREAM_MAX) return targets
    throw invalid(`name 1 to ${ENTITIES_PER_STREAM_MAX} entities, as in /watch?ROUTE=ID&ROUTE=ID`)
  }

  /**
   * Asks the application's `authorize`, and resolves with the name of the caller. Rejects with a
   * Problem, or with the application's own response. Any other result, even `true`, is a mistake of
   * the application and denies the request: idempotency keys need the caller's name.
   */
  async #authorize(request: Request, access: EntityAccess): Promise<string> {
    const decision = await this.#options.authorize(request, access)
    if (!decision) throw new Problem(403, 'DENIED', 'you may not do this')
    if (typeof decision === 'string') return decision
    if (isResponse(decision)) throw decision
    throw new TypeError(
      `authorize must return the caller's name as a string, or false, but its result has the type ${typeof decision}`,
    )
  }

  async #describe(request: Request): Promise<Response> {
    await this.#authorize(request, { action: 'describe', route: '', id: '' })
    this.#openApi ??= openApiOf([...this.#routes.values()], this.#basePath, this.#options)
    return jsonResponse(200, this.#openApi)
  }

  /**
   * Creates an entity (201), or sends a message to it (200). The body is read before `authorize` is
   * called, so that the application can decide by the body.
   *
   * With an `Idempotency-Key`, the write takes effect once, and a repetition gets the first answer.
   * A repetition that arrives at this handler while the first request is still under way gets 409
   * with `Retry-After`.
   */
  async #write(request: Request, { route, id }: Target, message: Message): Promise<Response> {
    requireKnownOrigin(request, this.#origins)
    const given = keyOf(request, this.#options.requireKey === true)
    const body = await bodyOf(request)
    const isCreation = message === route.create
    const caller = await this.#authorize(request, {
      ...(isCreation ? { action: 'create' } : { action: 'send', message: message.name }),
      route: route.name,
      id,
      body,
    })
    const ask = async (key?: string) => {
      const options = { key, timeoutMs: this.#timeoutMs, signal: request.signal }
      return jsonResponse(
        isCreation ? 201 : 200,
        await route.entities.get(id).ask(message, body, options),
      )
    }
    if (given === undefined) return ask()

    // The entity gets a hash of the caller's name and the key. Otherwise two callers who both
    // choose the key "1" would get each other's answers.
    const key = createHash('sha256')
      .update(JSON.stringify([caller, given]))
      .digest('base64url')
    const use = `${key} ${route.name} ${id}`
    if (this.#keysInUse.has(use))
      throw new Problem(
        409,
        'KEY_IN_USE',
        `a request with the key ${given} is still under way`,
        RETRY_SOON,
      )
    this.#keysInUse.add(use)
    try {
      return await ask(key)
    } catch (error) {
      // CONFLICT means that the key was used for another request. The entity's text quotes the
      // hash, which the client has never seen, so the client's own key replaces the hash.
      if (!(error instanceof CallError) || error.code !== 'CONFLICT') throw error
      throw new CallError(
        error.code,
        error.message.replace(key, () => given),
        '',
      )
    } finally {
      this.#keysInUse.delete(use)
    }
  }

  /**
   * Answers with the entity's current view. The view comes from the first update of a watch,
   * because `state()` would return the whole state. A watch has no time-out, so this method sets
   * its own timer.
   */
  async #read(request: Request, { route, id }: Target): Promise<Response> {
    await this.#authorize(request, { action: 'read', route: route.name, id })
    const late = new AbortController()
    const giveUp = () =>
      late.abort(new CallError('TIMEOUT', `${route.name}/${id} was not read in time`, ''))
    const timer = this.#clock.setTimeout(giveUp, this.#timeoutMs)
    try {
      const signal = AbortSignal.any([late.signal, request.signal])
      for await (const { state } of route.entities.get(id).watch({ signal })) {
        if (state === undefined) break
        return jsonResponse(200, state)
      }
      throw new Problem(404, 'NOT_FOUND', `${route.name}/${id} does not exist`)
    } finally {
      this.#clock.clearTimeout(timer)
    }
  }

  /**
   * A history shows more than a view does. So the caller needs both the right to read the entity
   * and the consent of the route's function `history`.
   */
  async #history(request: Request, { route, id }: Target, after: string | null): Promise<Response> {
    const caller = await this.#authorize(request, { action: 'read', route: route.name, id })
    if ((await route.maySeeHistory!(caller, id)) !== true)
      throw new Problem(403, 'DENIED', 'you may not see this history')
    const options = {
      after: after || undefined,
      timeoutMs: this.#timeoutMs,
      signal: request.signal,
    }
    return jsonResponse(200, await route.entities.get(id).history(options))
  }

  /** Opens a stream of server-sent events, if the caller may read every one of the targets. */
  #watch(request: Request, targets: readonly Target[]): Promise<Response> {
    return this.#streams.open(request, targets, async () => {
      for (const { route, id } of targets)
        await this.#authorize(request, { action: 'read', route: route.name, id })
    })
  }
}
