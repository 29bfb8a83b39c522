/** A node that starts after its peers have given up on its name. */
import { pid } from '../../src/runtime/index.ts'
import { world } from '../../src/testing/index.ts'
import { Crash, Echo, journal, worker } from '../support/actors.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('runtime: restarts')
const atA = pid('worker', 'a')
const atB = pid('worker', 'b')

/** Node a has tried in vain to monitor b. Then b starts, and links to a in its first frame. */
async function afterAbsence(ranBefore: boolean, before = (_w) => {}) {
  const w = world()
  const ofA = journal()
  const ofB = journal()
  const probe = await w.probe(
    await w.start('a', { children: [worker({ journal: ofA, traps: true })] }),
  )
  if (ranBefore) {
    const first = await w.start('b', { children: [worker()] })
    await probe.ask(atB, Echo, { text: '' })
    await w.crash(first)
  }
  for (let tries = 0; tries < 2; tries++) {
    await probe.turn((cx) => cx.monitor(atB))
    await w.advance(15_000)
  }
  assert.is(probe.take('@down').length, 2)
  before(w)
  const init = (cx) => {
    cx.link(atA)
    cx.monitor(atA)
    cx.ask(atA, Echo, { text: 'answered' }, {}, (outcome) =>
      ofB.events.push(outcome.ok ? outcome.value : outcome.error.code),
    )
  }
  await w.start('b', { children: [worker({ journal: ofB, traps: true, init })] })
  await w.advance(30_000)
  return { w, probe, ofA, ofB }
}

for (const ranBefore of [true, false]) {
  const node = ranBefore ? 'a restarted node' : 'a late node'

  test(`${node} keeps its first links, monitors and requests`, async () => {
    const { w, probe, ofB } = await afterAbsence(ranBefore)
    assert.equal(ofB.events.splice(0), ['start worker', 'answered'])
    await probe.send(atA, Crash, { why: 'to show that they work' })
    await w.advance(1000)
    assert.equal(ofB.events, ['exited worker@a crashed', 'down worker@a crashed'])
    await w.stop()
  })

  test(`${node} and its peer both learn of a lost answer`, async () => {
    const { w, ofA, ofB } = await afterAbsence(ranBefore, (w) => {
      let answers = 0
      w.broker.drop(({ subject }) => subject === 'meseta.pid.b.worker' && ++answers === 1)
    })
    assert.ok(ofA.events.includes('exited worker@b noconnection'))
    assert.ok(ofB.events.includes('exited worker@a noconnection'))
    await w.stop()
  })
}

test.run()
