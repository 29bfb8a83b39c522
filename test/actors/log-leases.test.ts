/** What a restarted replica does about a lease that it has forgotten. The tests speak for the writers. */
import { Grant, Positions, PromiseRequest, Release } from '../../protocol/log/index.ts'
import { pid } from '../../src/runtime/index.ts'
import { cluster } from '../support/log-cluster.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('log: forgotten leases')
const ms = 4_000

/** Returns what writers can do to the replica c. */
async function threeReplicas() {
  const c = await cluster(3, { leaseMs: ms })
  const probe = await c.w.probe(await c.w.start('writers', { children: [] }))
  const promise = async (proposal: number, holder: string, node = 'c') => {
    const request = { proposal, lease: { holder, ms } }
    const outcome = await probe.ask(pid('log', node), PromiseRequest, request)
    return outcome.ok ? outcome.value.type : outcome.error.code
  }
  return {
    c,
    promise,
    /** Waits until earlier leases have expired. */
    async elect(proposal: number, holder: string, voters: readonly string[]) {
      await c.w.advance(2 * ms)
      for (const node of voters) assert.is(await promise(proposal, holder, node), 'ACCEPT')
    },
    async extend(proposal: number, holder: string) {
      const request = { proposal, lease: { holder, ms }, chosen: 0 }
      const outcome = await probe.ask(pid('log', 'c'), Grant, request)
      return outcome.ok ? outcome.value.type : outcome.error.code
    },
    release: (proposal: number) =>
      probe.turn((cx) => cx.send(pid('log', 'c'), Release, { proposal })),
    /** With two nodes, they hear only each other. */
    async restart(nodes: readonly string[]) {
      const cut = nodes.length > 1 ? c.w.broker.isolate('a') : undefined
      for (const node of nodes) await c.crash(node)
      for (const node of nodes) await c.start(node)
      for (const node of nodes) await c.untilStatus(node, 'VOTING')
      cut?.remove()
      // The first message only finds that the link has broken.
      await probe.ask(pid('log', 'c'), Positions, {})
    },
  }
}

for (const nodes of [['c'], ['b', 'c']]) {
  const restarted = `after a restart of ${nodes.join(' and ')}`

  test(`${restarted}, late messages of a former writer do not end its successor's lease`, async () => {
    const { c, promise, elect, extend, release, restart } = await threeReplicas()
    await elect(5, 'former', ['a', 'b', 'c'])
    await elect(6, 'leader', ['a', 'b'])
    assert.is(await extend(6, 'leader'), 'ACCEPT')
    await restart(nodes)
    assert.is(await extend(5, 'former'), 'LEASED')
    assert.is(await promise(7, 'former'), 'LEASED')
    await release(5)
    assert.is(await promise(7, 'other'), 'LEASED')
    await c.w.advance(2 * ms)
    assert.is(await promise(7, 'other'), 'ACCEPT')
    await c.w.stop()
  })

  test(`${restarted}, the leader extends its lease, and hands over without a wait`, async () => {
    const { c, promise, elect, extend, release, restart } = await threeReplicas()
    await elect(5, 'leader', ['a', 'b', 'c'])
    await restart(nodes)
    assert.is(await extend(5, 'leader'), 'ACCEPT')
    await release(5)
    assert.is(await promise(6, 'other'), 'ACCEPT')
    await c.w.stop()
  })
}

test('a candidate that gives up does not end a forgotten lease', async () => {
  const { c, promise, elect, release, restart } = await threeReplicas()
  await elect(5, 'leader', ['c'])
  for (const node of ['a', 'b']) assert.is(await promise(6, 'candidate', node), 'ACCEPT')
  await restart(['c'])
  await release(6)
  assert.is(await promise(7, 'other'), 'LEASED')
  await c.w.stop()
})

test.run()
