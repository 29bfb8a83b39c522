import { natsTransport } from '../../src/adapters/nats/nats.ts'
import { type NatsServer, startNatsServer } from '../../src/adapters/nats/nats-server.ts'
import { transportContract } from '../support/contracts/transport.ts'
import { suite } from '../support/suite.ts'
import { until } from '../support/wait.ts'

const test = suite('NATS transport')
let server: NatsServer
let isAway = false
/** Lines of the broker's configuration: all may do all but this. */
let permissions = allowing()
test.before(async () => {
  server = await startNatsServer({ maxPayload: 65_536, config: permissions })
})
test.after(() => server.stop())

function allowing(but: Partial<Record<'publish' | 'subscribe', string>> = {}): string {
  const denied = Object.entries(but).map(([operation, subject]) => {
    return `${operation}: { deny: ${JSON.stringify(subject)} }`
  })
  return `authorization { users: [ { user: u, password: p, permissions: { ${denied.join(', ')} } } ] }`
}

async function permit(lines: string): Promise<void> {
  permissions = lines
  if (!isAway) await server.reload(lines)
}

transportContract(test, () => ({
  connect: (name) => {
    const options = { user: 'u', pass: 'p', reconnectWaitMs: 20, resubscribeMs: 50 }
    return natsTransport({ servers: [server.url], ...options }).connect({ name })
  },
  until: async (condition, what) => {
    await until(condition, { what, intervalMs: 2 })
  },
  takeAway: async () => {
    await server.kill()
    isAway = true
  },
  bringBack: async () => {
    server = await startNatsServer({
      port: server.port,
      maxPayload: 65_536,
      config: permissions,
    })
    isAway = false
  },
  forbid: (operation, subject) => permit(allowing({ [operation]: subject })),
  permitAll: () => permit(allowing()),
  letTimePass: async () => {},
}))
test.run()
