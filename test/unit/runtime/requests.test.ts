import { memoryBroker } from '../../../src/adapters/memory/memory-broker.ts'
import { virtualClock } from '../../../src/adapters/memory/virtual-clock.ts'
import type { Outcome } from '../../../src/runtime/actor/envelope.ts'
import { Requests } from '../../../src/runtime/remote/requests.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('requests on raw subjects')
const nothing = new Uint8Array()

async function client() {
  const clock = virtualClock()
  const broker = memoryBroker({ clock })
  const connection = await broker.transport('client').connect({ name: 'client' })
  const server = await broker.transport('server').connect({ name: 'server' })
  server.subscribe('echo', ({ data, reply }) => server.publish(reply!, data))
  const requests = new Requests(connection, clock, 'me')
  /** Makes a request and returns its outcome, which must be there without any time passing. */
  const outcomeOf = async (subject: string) => {
    const outcomes: Array<Outcome<Uint8Array>> = []
    requests.request(subject, nothing, 1000, (outcome) => outcomes.push(outcome))
    await clock.settle()
    assert.is(outcomes.length, 1)
    const [outcome] = outcomes
    return outcome!.ok ? 'answered' : outcome!.error
  }
  return { clock, broker, connection, requests, outcomeOf }
}

test('a request that the broker refuses ends at once, and others continue', async () => {
  const { broker, requests, outcomeOf } = await client()
  broker.deny({ owner: 'client', operation: 'publish', subject: 'secret.*' })
  const error = { code: 'DENIED', message: 'the broker does not let this user publish on secret.a' }
  assert.equal(await outcomeOf('secret.a'), error)
  assert.is(await outcomeOf('echo'), 'answered')
  assert.is(requests.pending, 0)
})

test('without permission to receive answers every request ends at once, until it is granted', async () => {
  const { broker, outcomeOf } = await client()
  broker.deny({ owner: 'client', operation: 'subscribe', subject: '_INBOX.>' })
  for (let count = 0; count < 2; count++) {
    const error = (await outcomeOf('echo')) as { code: string; message: string }
    assert.is(error.code, 'DENIED')
    assert.match(error.message, 'subscribe to _INBOX.me.*, so the answer cannot arrive')
  }
  broker.heal()
  assert.is(await outcomeOf('echo'), 'answered')
})

test('pending requests end with the connection', async () => {
  const { connection, requests } = await client()
  const codes: string[] = []
  connection.subscribe('silent', () => {})
  requests.request('silent', nothing, 1000, (outcome) => {
    codes.push(outcome.ok ? 'answered' : outcome.error.code)
  })
  await connection.close()
  assert.equal(codes, ['CONNECTION_CLOSED'])
})

test.run()
