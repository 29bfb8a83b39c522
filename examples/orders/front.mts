/** The HTTP front. Each node has one, and each reaches every entity. */
import { once } from 'node:events'
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import { entitiesOf } from 'meseta/entities'
import { CallError, type Context, child, table } from 'meseta/runtime'
import { Add, Customer, type orderType, Pay, Place } from './entities.mts'

type OrderType = ReturnType<typeof orderType>

const BODY_CHARACTERS_MAX = 10_000

/** Any other refusal is a 503: the client should send the request again, with the same key. */
const statusOf: Record<string, number> = {
  INVALID_MESSAGE: 400,
  DECLINED: 402,
  NOT_FOUND: 404,
  NOT_ACCEPTED: 409,
  TOO_LARGE: 413,
  CONFLICT: 422,
  ENTITY_FAILED: 500,
  ENTITY_LIMIT: 507,
  STATE_FULL: 507,
}

function apiOf(cx: Context, Order: OrderType) {
  const orders = entitiesOf(cx, Order)
  const customers = entitiesOf(cx, Customer)

  return async (request: IncomingMessage, signal: AbortSignal): Promise<unknown> => {
    const [, kind, id = '', part = ''] =
      /^\/(\w+)\/([\w.-]+)(\/\w+)?(?:\?|$)/.exec(request.url ?? '') ?? []
    const options = { key: request.headersDistinct['idempotency-key']?.[0], signal }
    switch (`${request.method} /${kind}/ID${part}`) {
      case 'PUT /orders/ID':
        return orders.get(id).ask(Place, await bodyOf(request), options)
      case 'POST /orders/ID/items':
        return orders.get(id).ask(Add, await bodyOf(request), options)
      case 'POST /orders/ID/payment':
        return orders.get(id).ask(Pay, {}, options)
      case 'GET /orders/ID': {
        const order = await orders.get(id).state({ signal })
        if (order === undefined) throw refusal('NOT_FOUND', `there is no order ${id}`)
        return { status: order.value, customer: order.context.customer, items: order.context.items }
      }
      case 'GET /customers/ID':
        return (await customers.get(id).state({ signal })) ?? { orders: 0, cents: 0 }
      default:
        throw refusal('NOT_FOUND', `there is no ${request.method} ${request.url}`)
    }
  }
}

/** `ask` checks the result against the declaration of its message. */
async function bodyOf(request: IncomingMessage) {
  let text = ''
  for await (const chunk of request.setEncoding('utf8'))
    if (text.length <= BODY_CHARACTERS_MAX) text += chunk
  if (text.length > BODY_CHARACTERS_MAX) throw refusal('TOO_LARGE', 'the body is too large')
  try {
    return JSON.parse(text)
  } catch {
    throw refusal('INVALID_MESSAGE', 'the body is not JSON')
  }
}

const refusal = (code: string, message: string) => new CallError(code, message, '')

const behaviour = table({
  label: 'front',
  messages: [],
  handlers: {},
  init({ port, Order }: { port: number; Order: OrderType }, cx) {
    const api = apiOf(cx, Order)
    const server = createServer(async (request, response) => {
      const gone = new AbortController()
      response.on('close', () => gone.abort())
      try {
        send(response, 200, await api(request, gone.signal))
      } catch (error) {
        if (error instanceof CallError)
          send(response, statusOf[error.code] ?? 503, { code: error.code, message: error.message })
        else if (!gone.signal.aborted) {
          cx.log('error', 'a request has failed', { url: request.url, error: String(error) })
          send(response, 500, { code: 'INTERNAL', message: 'the request has failed' })
        }
      }
    })
    const send = (response: ServerResponse, status: number, body: unknown) => {
      // An idle connection would delay the end of the node.
      if (!server.listening) response.setHeader('connection', 'close')
      response.writeHead(status, { 'content-type': 'application/json' })
      response.end(`${JSON.stringify(body)}\n`)
    }
    // An error of the server crashes this actor, and any end of the actor closes the server.
    cx.job((signal) => once(server.listen({ port, signal }), 'close'))
    return { server }
  },
  // Requests that are under way get their answers first.
  stopping: ({ server }, cx) => void server.close(() => cx.stop()),
})

export const front = (port: number, Order: OrderType) =>
  child({ id: 'front', behaviour, args: { port, Order }, restart: 'permanent', shutdownMs: 5000 })
