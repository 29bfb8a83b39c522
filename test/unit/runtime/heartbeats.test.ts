/** Heartbeats of a node with very many peers. */
import type { Cell } from '../../../src/runtime/actor/cell.ts'
import type { Node } from '../../../src/runtime/node.ts'
import { pid } from '../../../src/runtime/pid.ts'
import type { Delivery } from '../../../src/runtime/ports.ts'
import { Peers } from '../../../src/runtime/remote/peers.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('heartbeats')

/** So many peers with links, the subjects of what is sent to them, and the names of those that broke. */
function many(count: number, name = 'm') {
  const sent: string[] = []
  const frames: Uint8Array[] = []
  const publish = (subject: string, data: Uint8Array) => sent.push(subject) && frames.push(data)
  const connection = { maxPayload: 1 << 20, publish }
  const now = { ms: 0 }
  // What peers ask of their node when there are no actors.
  const node = {
    name,
    subjects: { voucherIn: () => undefined },
    incarnation: 'now',
    receiver: { isBehind: false },
    ports: { clock: { monotonic: () => now.ms } },
    turns: { schedule() {} },
    router: {
      wayTo: () => ({ connection, mailbox: (name: string, id: string) => `${name} ${id}` }),
    },
  } as unknown as Node
  const peers = new Peers(node, { heartbeatMs: 2000, silenceMs: 10_000 })
  const cell = { links: new Set() } as unknown as Cell
  const add = (name: string) =>
    peers.peer(name).links.set('link', { cell, other: pid('a', name), me: pid('a', 'm') })
  for (let i = 0; i < count; i++) add(`p${i}`)
  return { peers, sent, frames, now, add }
}

/** Turns until all have had their heartbeat, with what was sent in each. */
function round({ peers, sent }: ReturnType<typeof many>): number[] {
  const turns: number[] = []
  for (let isAll = false; !isAll;) {
    const before = sent.length
    isAll = peers.beat()
    turns.push(sent.length - before)
  }
  return turns
}

test('few peers get their heartbeats in one turn', () => {
  const few = many(100)
  assert.equal([round(few), round(few)], [[100], [100]])
})

test('many peers get one each, in turns of at most some hundreds', () => {
  const all = many(1800)
  assert.equal(round(all), [500, 500, 500, 300])
  assert.is(new Set(all.sent).size, 1800)
  assert.equal(round(all), [500, 500, 500, 300])
})

test('a node with thousands of peers leaves out every second heartbeat, and so does each of them', () => {
  const hub = many(2001)
  const one = many(0, 'p0')
  const counts = (node: typeof hub) =>
    Array.from({ length: 4 }, () => round(node).reduce((sum, count) => sum + count))
  const hearHub = () => {
    for (const [at, data] of hub.frames.splice(0).entries())
      if (hub.sent[at] === 'p0 _node') one.peers.receive({ subject: 'p0._node', data } as Delivery)
    hub.sent.length = 0
  }
  one.add('m')
  assert.equal(counts(hub), [2001, 0, 2001, 0])
  hearHub()
  assert.equal(counts(one), [1, 0, 1, 0])
  hub.peers.peer('p1').links.clear()
  assert.equal(counts(hub), [2000, 2000, 2000, 2000])
  hearHub()
  assert.equal(counts(one), [1, 1, 1, 1])
})

test('a peer that joins while heartbeats are being sent gets one', () => {
  const all = many(600)
  assert.is(all.peers.beat(), false)
  all.add('late')
  assert.equal(round(all), [101])
  assert.ok(all.sent.includes('late _node'))
})

test('all silent peers are disconnected, whichever turn checks them', () => {
  const all = many(1200)
  all.now.ms = 10_001
  assert.equal(round(all), [500, 500, 200])
  assert.is(all.peers.breaks, 1200)
  assert.ok([...all.peers.all].every(({ links }) => links.size === 0))
})

test.run()
