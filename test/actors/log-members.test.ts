/** The members of a log change while it runs. */
import {
  ChangeMembers,
  Elect,
  Positions,
  PromiseRequest,
  ProposeMembers,
} from '../../protocol/log/index.ts'
import { pid } from '../../src/runtime/index.ts'
import {
  append,
  appendAll,
  type Cluster,
  changeMembers,
  cluster,
  contents,
  elect,
  ensembleVersionOf,
  numbered,
} from '../support/log-cluster.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('members of a log')

async function add(c: Cluster, at: string, node: string) {
  await c.start(node)
  return changeMembers(c, at, 'add', node)
}

async function write(c: Cluster, node: string, ...items: string[]) {
  const probe = await c.probe(node)
  const positions = await appendAll(c, probe, node, await elect(c, probe, node), items)
  assert.ok(positions.every(Number.isInteger), String(positions))
}

async function membersAt(c: Cluster, node: string) {
  const outcome = await (await c.probe(node)).ask(pid('log', node), Positions, {})
  return outcome.value.replicas.join(',')
}

test('a log grows from one to five and shrinks to another one, and its writer continues', async () => {
  const c = await cluster(1)
  const probe = await c.probe('a')
  const epoch = await elect(c, probe, 'a')
  const written = []
  const steps = [...'bcde'].map((node) => () => add(c, 'a', node))
  steps.push(...[...'bcd'].map((node) => () => changeMembers(c, 'e', 'remove', node)))
  for (const step of steps) {
    const members = await step()
    assert.ok((await append(probe, 'a', epoch, members)).ok, members)
    written.push(members)
  }
  assert.equal(written, ['a,b', 'a,b,c', 'a,b,c,d', 'a,b,c,d,e', 'a,c,d,e', 'a,d,e', 'a,e'])
  assert.is(await changeMembers(c, 'e', 'remove', 'a'), 'e')
  assert.is((await append(probe, 'a', epoch, 'too late')).error.code, 'LOG_NOT_WRITER')
  for (const node of 'abcd') await c.crash(node)
  await write(c, 'e', 'alone')
  assert.equal(await contents(c, 'e'), [...written, 'alone'])
})

test('a new replica has the whole log when it becomes a member', async () => {
  const c = await cluster(3)
  await write(c, 'a', ...numbered(300))
  await c.start('d')
  await c.w.advance(5_000)
  assert.is((await c.positions('d')).status, 'EMPTY')
  assert.is(await changeMembers(c, 'b', 'add', 'd'), 'a,b,c,d')
  assert.is((await c.positions('d')).learned, 300)
})

test('restarted replicas follow the stored members, whatever their settings say', async () => {
  const c = await cluster(1)
  await add(c, 'a', 'b')
  await add(c, 'a', 'c')
  await write(c, 'c', 'x')
  for (const node of 'abc') await c.crash(node)
  await c.start('a')
  await c.w.advance(10_000)
  assert.is((await c.positions('a')).status, 'RETURNING')
  await c.start('b', { join: false, replicas: ['b'] })
  await c.untilStatus('a', 'VOTING')
  await write(c, 'b', 'y')
  assert.equal(await contents(c, 'a'), ['x', 'y'])
})

test('a dead replica is replaced, and never votes when it returns with its old disk', async () => {
  const c = await cluster(3)
  await write(c, 'c', 'x')
  await c.crash('c')
  await add(c, 'a', 'd')
  assert.is(await changeMembers(c, 'a', 'remove', 'c'), 'a,b,d')
  await c.start('c')
  await c.untilStatus('c', 'REMOVED')
  for (const node of 'abcd') await c.crash(node)
  await c.start('c')
  await c.untilStatus('c', 'REMOVED')
  const probe = await c.probe('c')
  for (const version of [0, 1, 2]) {
    const outcome = await probe.ask(pid('log', 'c'), PromiseRequest, { proposal: 99, version })
    assert.equal(outcome.value, { type: 'IGNORED' })
  }
})

test('the name of a removed replica can be added again, but not its disk', async () => {
  const c = await cluster(3)
  await write(c, 'a', 'x')
  await changeMembers(c, 'a', 'remove', 'c')
  assert.match(
    await changeMembers(c, 'a', 'add', 'c'),
    /was removed .* --join on an empty directory/,
  )
  await c.wipe('c')
  assert.is(await add(c, 'a', 'c'), 'a,b,c')
  assert.equal(await contents(c, 'c'), ['x'])
})

test('a change that leaves no quorum is refused with the reason', async () => {
  const c = await cluster(3)
  await c.crash('c')
  assert.is(
    await changeMembers(c, 'a', 'remove', 'b'),
    'b cannot be removed from the log log: the log would lose its quorum: it takes 2 of a, c, and c does not answer',
  )
  await c.crash('b')
  assert.match(await changeMembers(c, 'a', 'remove', 'c'), /the log has no quorum/)
  assert.match(await add(c, 'a', 'd'), /the log has no quorum/)
  assert.is(await membersAt(c, 'a'), 'a,b,c')
})

test('the last member stays, and a replica with a log of its own is not added', async () => {
  const c = await cluster(1)
  assert.match(await changeMembers(c, 'a', 'remove', 'a'), /it is the last member/)
  await c.start('b', { join: false, replicas: ['b'] })
  await write(c, 'b', 'its own')
  assert.match(await changeMembers(c, 'a', 'add', 'b'), /holds another log/)
  assert.equal(await contents(c, 'b'), ['its own'])
})

test('members that lose their disks catch up again, with any settings', async () => {
  const c = await cluster(1)
  await add(c, 'a', 'b')
  await add(c, 'a', 'c')
  await write(c, 'b', 'x')
  // The settings of a name only itself, so it starts a new log, until the others find it.
  for (const node of 'ca') {
    await c.wipe(node)
    await c.start(node)
    await c.w.advance(5_000)
    await c.untilStatus(node, 'VOTING')
    assert.is(await membersAt(c, node), 'a,b,c')
    assert.equal(await contents(c, node), ['x'])
  }
})

test('a survivor of a lost log does not disturb a new log under an old name', async () => {
  const c = await cluster(1)
  await add(c, 'a', 'b')
  await add(c, 'a', 'c')
  await c.crash('b')
  await c.wipe('a')
  await c.w.advance(5_000)
  await c.crash('c')
  await c.start('a')
  await write(c, 'a', 'restored')
  await c.start('c')
  await c.w.advance(10_000)
  assert.is(await membersAt(c, 'a'), 'a')
  assert.equal(await contents(c, 'a'), ['restored'])
})

test('a member that slept while all others were replaced catches up from the new ones', async () => {
  const c = await cluster(3)
  await write(c, 'a', 'x')
  await c.crash('c')
  await add(c, 'a', 'd')
  await add(c, 'a', 'e')
  await changeMembers(c, 'd', 'remove', 'a')
  assert.is(await changeMembers(c, 'd', 'remove', 'b'), 'c,d,e')
  await c.w.advance(2_000)
  for (const node of 'ab') await c.crash(node)
  await c.start('c')
  await c.untilStatus('c', 'VOTING')
  await c.crash('d')
  await write(c, 'c', 'y')
  assert.equal(await contents(c, 'c'), ['x', 'y'])
})

test('a change that was chosen without anybody knowing is completed before the next', async () => {
  const c = await cluster(3)
  const probe = await c.probe('a')
  const origin = { id: 'first', replicas: ['a', 'b', 'c'] }
  const next = { version: 1, replicas: ['a', 'b'], quorum: 2, origin }
  for (const node of 'bc') {
    await probe.ask(pid('log', node), ProposeMembers, { version: 0, proposal: 1, next })
  }
  // Its vote must survive the loss of its disk.
  await c.wipe('b')
  await c.start('b')
  await c.untilStatus('b', 'VOTING')
  await c.crash('c')
  assert.is(await add(c, 'a', 'd'), 'a,b,d')
})

test('the leader is removed, and another is elected without waiting for its lease', async () => {
  const c = await cluster(3, { leaseMs: 60_000 })
  const lead = async (node: string) => {
    const lease = { holder: node, ms: 60_000 }
    return (await c.probe(node)).ask(pid('log-writer', node), Elect, { lease })
  }
  // A replica that started late waits for leases that it may have forgotten.
  await c.w.advance(70_000)
  assert.ok((await lead('a')).ok)
  assert.is(await changeMembers(c, 'b', 'remove', 'a'), 'b,c')
  assert.match((await lead('b')).error.message, /is leased to a/)
  // Its candidate asks again when everything that acted under the lease has ended.
  assert.match((await lead('a')).error.message, /a is not one of its members/)
  assert.ok((await lead('b')).ok)
})

test('an answer from a lost disk does not let a member settle, so two removals lose no entry', async () => {
  const c = await cluster(5)
  const { broker } = c.w
  const knows = (node: string) => ensembleVersionOf(c, node) >= 1
  const writer = await c.probe('e')
  const epoch = await elect(c, writer, 'e')
  await append(writer, 'e', epoch, 'first')
  await c.w.advance(500)
  // c removes e. The news reaches a at once, b after 2.5 s, and d and e not at all.
  broker.drop(
    ({ from, to = '' }) =>
      from !== to && to !== 'c' && knows(from) && !(from === 'c' && 'ab'.includes(to)),
  )
  broker.delay(({ from, to }) => from === 'c' && to === 'b' && knows('c'), 2_500)
  const removal = { change: 'remove', node: 'e' } as const
  await (await c.probe('c')).turn((cx) =>
    cx.ask(pid('log', 'c'), ChangeMembers, removal, {}, () => {}),
  )
  await c.w.until(() => knows('a'))
  await c.w.advance(100)
  // a has answered c. It loses its disk, and catches up from b, d and e, which know the former members.
  broker.partition('a', 'c')
  await c.wipe('a')
  await c.start('a')
  await c.untilStatus('a', 'VOTING')
  await c.w.advance(3_000)
  broker.partition(['b', 'c'], ['a', 'd', 'e'])
  assert.ok((await append(writer, 'e', epoch, 'second')).ok)
  await c.w.advance(500)
  await c.crash('e')
  broker.heal()
  broker.isolate('b')
  await c.w.advance(5_000)
  assert.is(await changeMembers(c, 'c', 'remove', 'd'), 'a,b,c')
  await c.crash('d')
  await c.crash('a')
  broker.heal()
  await c.w.advance(5_000)
  await write(c, 'c', 'third')
  assert.equal(await contents(c, 'c'), ['first', 'second', 'third'])
})

test.run()
