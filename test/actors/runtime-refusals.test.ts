/** What the broker refuses for lack of permission is told at once to those who would wait for it. */
import { connectOperator, connectScheduler } from '../../src/framework/index.ts'
import { type ExitReason, pid, type TransportError } from '../../src/runtime/index.ts'
import { Echo, worker } from '../support/actors.ts'
import { masterWorld } from '../support/master-world.ts'
import { world } from '../support/nodes.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('refusals of the broker')

function outcomeOf(promise: Promise<unknown>): Promise<{ code?: string; message?: string }> {
  return promise.then(
    () => ({}),
    ({ code, message }: TransportError) => ({ code, message }),
  )
}

test('a request to an actor whose node may not be written to ends at once, and so do links with it', async () => {
  const w = world()
  const a = await w.start('a')
  await w.start('b', { children: [worker({ traps: true })] })
  const probe = await w.probe(a)
  await probe.turn((cx) => cx.link(pid('worker', 'b')))
  w.broker.deny({ owner: 'a', operation: 'publish', subject: 'meseta.pid.b.*' })
  const outcome = await probe.ask(pid('worker', 'b'), Echo, { text: 'hello' }, { limitMs: 0 })
  assert.equal(outcome, {
    ok: false,
    error: {
      code: 'DENIED',
      message: 'the broker does not let this user publish on meseta.pid.b.worker',
    },
  })
  const [exit] = probe.take('@exit').map(({ body }) => (body as { reason: ExitReason }).reason)
  assert.equal(exit, { kind: 'noconnection', detail: 'denied' })
  w.broker.heal()
  assert.ok((await probe.ask(pid('worker', 'b'), Echo, { text: 'hello' })).ok)
  await w.stop()
})

test('a node that may not receive its messages does not start, unless it need not', async () => {
  const w = world()
  w.broker.deny({ owner: 'a', operation: 'subscribe', subject: 'meseta.pid.>' })
  assert.equal(await outcomeOf(w.start('a')), {
    code: 'DENIED',
    message: 'the broker does not let this user subscribe to meseta.pid.a.*',
  })
  const node = await w.start('a', { reachable: false })
  assert.equal(w.troubles('a').length, 1, 'only the first is in trouble')
  assert.is(node.connectionEvents.mailboxRefusal, undefined)
  await w.stop()
})

test('a repeated refusal is logged once a minute', async () => {
  const w = world()
  const probe = await w.probe(await w.start('a'))
  w.broker.deny({ owner: 'a', operation: 'publish', subject: 'secret' })
  for (let count = 0; count < 5; count++) {
    await probe.turn((cx) => cx.publish('secret', new Uint8Array()))
  }
  assert.is(w.troubles('a').length, 1)
  await w.advance(60_000)
  await probe.turn((cx) => cx.publish('secret', new Uint8Array()))
  assert.is(w.troubles('a').length, 2)
  await w.stop()
})

test('a node whose connection has closed fails once, so that its process can end', async () => {
  const w = world()
  const failures: ExitReason[] = []
  const node = await w.start('a', {
    lanes: ['calls'],
    onFailure: (reason) => failures.push(reason),
  })
  await w.run(node.connections.close())
  await w.settle()
  assert.equal(failures, [{ kind: 'noconnection', detail: 'the broker connection ended' }])
  await w.stop()
})

test('a framework that may not call or listen ends with DENIED instead of waiting', async () => {
  const m = await masterWorld()
  for (const [operation, what, verb] of [
    ['publish', 'call', 'publish on'],
    ['subscribe', 'event', 'subscribe to'],
  ] as const) {
    const owner = `program-${operation}`
    m.world.broker.deny({ owner, operation, subject: `meseta.framework.*.${what}` })
    const errors: string[] = []
    const { ended, frameworkId } = await m.world.run(
      connectScheduler({
        framework: { name: 'shop', user: 'nobody' },
        ports: m.world.ports(owner),
        callbacks: { error: ({ code }) => void errors.push(code) },
      }),
    )
    assert.equal(await m.world.run(outcomeOf(ended), 1000), {
      code: 'DENIED',
      message: `the broker does not let this user ${verb} meseta.framework.${frameworkId}.${what}`,
    })
    assert.equal(errors, ['DENIED'])
  }
  await m.stop()
})

test('a framework is notified when it temporarily loses its permission, and continues afterwards', async () => {
  const m = await masterWorld()
  const said: string[] = []
  const { driver, close } = await m.world.run(
    connectScheduler({
      framework: { name: 'shop', user: 'nobody', failover_timeout: 60 },
      ports: m.world.ports('program'),
      callbacks: {
        subscribed: () => void said.push('subscribed'),
        disconnected: (reason) => void said.push(reason.replace(/[0-9a-f-]{36}/, 'ID')),
      },
    }),
  )
  await m.world.until(() => said.length === 1)
  const owner = 'program'
  m.world.broker.deny({ owner, operation: 'publish', subject: 'meseta.framework.*.call' })
  driver.revive()
  await m.world.advance(10_000)
  assert.equal(said, [
    'subscribed',
    'the broker does not let this user publish on meseta.framework.ID.call',
  ])
  m.world.broker.heal()
  await m.world.until(() => said.length === 3, 10_000)
  assert.is(said[2], 'subscribed')
  await m.world.run(close())
  await m.stop()
})

test('a refused operator call says so', async () => {
  const m = await masterWorld()
  const owner = 'operator'
  m.world.broker.deny({ owner, operation: 'subscribe', subject: 'meseta.pid.>' })
  const operator = await m.world.run(connectOperator({ ports: m.world.ports(owner) }))
  const { get_master } = await m.world.run(operator.master({ type: 'GET_MASTER' }))
  assert.ok(get_master.master_info)
  m.world.broker.deny({ owner, operation: 'publish', subject: 'meseta.master.call' })
  assert.equal(await m.world.run(outcomeOf(operator.master({ type: 'GET_MASTER' })), 100), {
    code: 'DENIED',
    message: 'the broker does not let this user publish on meseta.master.call',
  })
  await m.world.run(operator.close())
  await m.stop()
})

test.run()
