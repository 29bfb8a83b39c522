/** How a component finds the leading master. */
import { detector } from '../../actors/detector/index.ts'
import { encode } from '../../protocol/encoding/codec.ts'
import { Detect, LeaderFound, NoLeader } from '../../protocol/master/detector.ts'
import type { Leader } from '../../protocol/master/leader.ts'
import type { Payload } from '../../protocol/schemas/message.ts'
import { subjects } from '../../protocol/subjects.ts'
import type { Pid } from '../../src/runtime/index.ts'
import { type Probe, type World, world } from '../support/nodes.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('detector')
const names = subjects('meseta')

/** A detector, its owner, and somebody who answers as the test says. */
interface Scene {
  readonly world: World
  readonly owner: Probe
  readonly pid: Pid
  /** Monotonic times of its questions, ms. */
  readonly asked: number[]
  /** Who answers the next questions, all of them; none at the start. */
  answers: unknown[]
  announce(): Promise<void>
  /** Names and epochs of what the owner was told since it was last looked at. */
  told(): string[]
}

async function scene(options = {}): Promise<Scene> {
  const w = world()
  const node = await w.start('n', { children: [] })
  const owner = await w.probe(node, 'owner')
  const others = await w.probe(node, 'others')
  const script = { asked: [] as number[], answers: [] as unknown[] }
  await others.turn((cx) =>
    cx.subscribe(names.leader, ({ reply }) => {
      script.asked.push(w.clock.monotonic())
      for (const answer of script.answers) cx.publish(reply ?? '', encode(answer))
    }),
  )
  return Object.assign(script, {
    world: w,
    owner,
    pid: await owner.turn((cx) => cx.spawn(detector({ owner: cx.self, ...options }))),
    announce: () => others.turn((cx) => cx.publish(names.event('leader', 'M'), encode({}))),
    told: () =>
      owner.take().map(({ type, body }) => {
        if (type === NoLeader.name) return type
        assert.is(type, LeaderFound.name)
        return `${type} ${(body as Payload<typeof LeaderFound>).epoch}`
      }),
  })
}

function leader(epoch: number, node = `m${epoch}`): Leader {
  return { pid: `master@${node}~1.1`, epoch, master_info: { id: node, ip: 0, port: 0 } }
}

test('the detector asks with growing pauses until a leader answers, then stops', async () => {
  const s = await scene()
  await s.world.advance(60_000)
  const pauses = s.asked.slice(1).map((at, index) => at - s.asked[index]!)
  assert.ok(pauses[0]! <= 100, `${pauses}`)
  // Half of the longest pause is random.
  for (const pause of pauses.slice(10)) assert.ok(pause >= 1000 && pause <= 2000, `${pauses}`)
  assert.equal(s.told(), [])
  s.answers = [leader(1)]
  await s.world.advance(2000)
  assert.equal(s.told(), ['LEADER_FOUND 1'])
  const { length } = s.asked
  await s.world.advance(60_000)
  assert.is(s.asked.length, length)
  await s.world.stop()
})

test('the detector never reports a lower epoch than before, even after a new start', async () => {
  const s = await scene()
  s.answers = [leader(7)]
  await s.world.advance(2000)
  s.answers = [leader(6)]
  await s.announce()
  await s.owner.send(s.pid, Detect, {})
  await s.world.advance(10_000)
  assert.equal(s.told(), ['LEADER_FOUND 7', 'NO_LEADER'])
  s.answers = [leader(6), leader(8), leader(7)]
  await s.world.advance(10_000)
  assert.equal(s.told(), ['LEADER_FOUND 8'])
  await s.world.stop()
})

test('an announcement makes the detector ask at once; a known leader is not reported again', async () => {
  const s = await scene()
  s.answers = [leader(1)]
  await s.world.advance(2000)
  await s.announce()
  assert.equal(s.told(), ['LEADER_FOUND 1'])
  s.answers = [leader(2)]
  await s.announce()
  assert.equal(s.told(), ['LEADER_FOUND 2'])
  await s.world.stop()
})

test('after an announcement, the detector asks until it gets an answer', async () => {
  const s = await scene()
  s.answers = [leader(1)]
  await s.world.advance(2000)
  s.answers = []
  await s.announce()
  await s.world.advance(5000)
  s.answers = [leader(2)]
  await s.world.advance(2000)
  assert.equal(s.told(), ['LEADER_FOUND 1', 'LEADER_FOUND 2'])
  await s.world.stop()
})

test('a leader that was elected while the connection was down is found', async () => {
  const s = await scene()
  s.answers = [leader(1)]
  await s.world.advance(2000)
  s.world.broker.disconnect('n')
  await s.world.advance(1000)
  s.answers = [leader(2)]
  s.world.broker.reconnect('n')
  await s.world.advance(2000)
  assert.equal(s.told(), ['LEADER_FOUND 1', 'LEADER_FOUND 2'])
  await s.world.stop()
})

test('a detector that refreshes finds a leader whose announcement was lost', async () => {
  const s = await scene({ refreshMs: 10_000 })
  s.answers = [leader(1)]
  await s.world.advance(60_000)
  s.answers = [leader(2)]
  await s.world.advance(10_000)
  assert.equal(s.told(), ['LEADER_FOUND 1', 'LEADER_FOUND 2'])
  await s.world.stop()
})

test('the same leader is found again for an owner that could not reach it', async () => {
  const s = await scene()
  s.answers = [leader(3)]
  await s.world.advance(2000)
  await s.owner.send(s.pid, Detect, {})
  assert.equal(s.told(), ['LEADER_FOUND 3', 'NO_LEADER', 'LEADER_FOUND 3'])
  await s.world.stop()
})

test('a master that returns at another address in the same epoch is reported', async () => {
  const s = await scene()
  s.answers = [leader(3, 'here')]
  await s.world.advance(2000)
  s.answers = [leader(3, 'there')]
  await s.announce()
  assert.equal(s.told(), ['LEADER_FOUND 3', 'LEADER_FOUND 3'])
  await s.world.stop()
})

test('invalid answers are ignored', async () => {
  const s = await scene()
  const { pid: _, ...nameless } = leader(9)
  s.answers = ['nonsense', {}, nameless, leader(0), leader(1)]
  await s.world.advance(2000)
  assert.equal(s.told(), ['LEADER_FOUND 1'])
  assert.ok(s.world.troubles('n').length >= 4)
  await s.world.stop()
})

test.run()
