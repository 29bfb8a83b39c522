/** The HTTP front. Each node has one, and each reaches every entity. */
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { createAdaptorServer } from '@hono/node-server'
import { Hono } from 'hono'
import { type EntityType, entitiesOf, entityHandler } from 'meseta/entities'
import { child, table } from 'meseta/runtime'
import { Customer } from './entities.mts'

const page = readFileSync(new URL('./page.html', import.meta.url), 'utf8')

const behaviour = table({
  label: 'front',
  messages: [],
  handlers: {},
  init({ port, Order }: { port: number; Order: EntityType }, cx) {
    const streams = new AbortController()
    const entities = entitiesOf(cx, Order)
    const api = entityHandler({
      routes: {
        orders: { entities, create: true, send: ['ADD', 'PAY'], read: true, emitted: ['declined'] },
        customers: { entities: entitiesOf(cx, Customer), read: true },
      },
      // This shop has no logins. Return the name of your user here, or false.
      authorize: () => 'guest',
      signal: streams.signal,
    })
    const app = new Hono().get('/', (c) => c.html(page)).all('*', (c) => api(c.req.raw))
    const server = createAdaptorServer(app)
    // An error of the server crashes this actor, and any end of the actor closes the server.
    cx.job((signal) => once(server.listen({ port, signal }), 'close'))
    return { server, streams }
  },
  // Requests that are under way get their answers. Pages reconnect to another node.
  stopping({ server, streams }, cx) {
    streams.abort()
    server.close(() => cx.stop())
  },
})

export const front = (port: number, Order: EntityType) =>
  child({ id: 'front', behaviour, args: { port, Order }, restart: 'permanent', shutdownMs: 5000 })
