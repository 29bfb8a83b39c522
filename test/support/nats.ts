/** A real broker for a test file: its own server on its own port, stopped at the end. */
import {
  type NatsServer,
  type NatsServerOptions,
  startNatsServer,
} from '../../src/adapters/nats/nats-server.ts'
import type { Suite } from './suite.ts'

/**
 * Starts a server before the suite's tests and stops it after them. Returns a function that gives
 * the running server. Call it only in tests and later hooks.
 *
 * @example
 * const broker = natsServerFor(test)
 * test('...', async () => { natsTransport({ servers: [broker().url] }) })
 */
export function natsServerFor(test: Suite, options: NatsServerOptions = {}): () => NatsServer {
  let server: NatsServer | undefined
  test.before(async () => {
    server = await startNatsServer(options)
  })
  test.after(() => server?.stop())
  return () => {
    if (!server) throw new Error('the broker runs only during the tests of the suite')
    return server
  }
}
