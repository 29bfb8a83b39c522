import { systemClock, systemPorts } from '../../src/adapters/index.ts'
import { memoryBroker } from '../../src/adapters/memory/memory-broker.ts'
import { type ChildSpec, child, pid, startNode, table } from '../../src/runtime/index.ts'
import { Echo, Note } from '../support/actors.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('runtime: fairness')

/** A node whose clock stands still but for `spend`. */
async function start(children: readonly ChildSpec[]) {
  let nowMs = 0
  let readings = 0
  const monotonic = () => {
    readings++
    return nowMs
  }
  const transport = memoryBroker({ clock: systemClock }).transport('a')
  const node = await startNode({
    name: 'a',
    ports: {
      ...systemPorts({ transport, log: { write() {} } }),
      clock: { ...systemClock, monotonic },
    },
    children,
  })
  const spend = (ms: number) => {
    nowMs += ms
  }
  return { node, spend, readings: () => readings }
}

/** In which order two actors handle a hundred messages each, if one message takes so long. */
async function order(messageMs: number): Promise<string[]> {
  let finish = () => {}
  const handled: string[] = []
  const done = new Promise<void>((resolve) => {
    finish = resolve
  })
  const worker = (id: string) => {
    const handlers = {
      NOTE() {
        spend(messageMs)
        if (handled.push(id) === 200) finish()
      },
    }
    const behaviour = table({ label: id, messages: [Note], init: () => undefined, handlers })
    return child({ id, behaviour, args: undefined })
  }
  const { node, spend } = await start([worker('first'), worker('second')])
  const sender = node.cell('first')!
  node.call(sender, () => {
    for (const id of ['first', 'second']) {
      for (let n = 0; n < 100; n++) sender.send(pid(id, 'a'), Note, { n })
    }
  })
  await done
  await node.stop()
  return handled
}

/**
 * Two actors with a hundred messages each, of which the first gets `asks` requests besides, one after the
 * other as they are answered. What was handled, in order: each takes 1 ms.
 */
async function askedMeanwhile(urgent: boolean, asks: number): Promise<string[]> {
  let finish = () => {}
  const handled: string[] = []
  const done = new Promise<void>((resolve) => {
    finish = resolve
  })
  const note = (what: string) => {
    spend(1)
    handled.push(what)
    if (handled.length === 200 + 2 * asks) finish()
  }
  const worker = (id: string) =>
    child({
      id,
      args: undefined,
      behaviour: table({
        label: id,
        messages: [Note, Echo],
        init: () => undefined,
        handlers: {
          NOTE: () => note(id),
          ECHO(_state, { text }, cx) {
            note('asked')
            cx.reply(text)
          },
        },
      }),
    })
  const { node, spend } = await start([worker('first'), worker('second')])
  const first = node.cell('first')!
  const second = node.cell('second')!
  const ask = (left: number) => {
    if (left === 0) return
    second.ask(first.self, Echo, { text: '' }, { urgent }, () => {
      note('answered')
      ask(left - 1)
    })
  }
  node.call(second, () => {
    for (const { self } of [first, second]) {
      for (let n = 0; n < 100; n++) second.send(self, Note, { n })
    }
    ask(asks)
  })
  await done
  await node.stop()
  return handled
}

test('an actor yields after some milliseconds, not only after a number of messages', async () => {
  const slow = await order(1)
  assert.ok(slow.indexOf('second') < 10, slow.join())
  assert.ok(slow.lastIndexOf('first') > 150, slow.join())
  const quick = await order(0)
  assert.is(quick.indexOf('second'), 100)
})

test('an urgent request overtakes waiting messages, and so does its answer', async () => {
  const urgent = await askedMeanwhile(true, 1)
  // Turns under way are not broken off.
  assert.ok(urgent.indexOf('answered') < 12, urgent.join())
  const other = await askedMeanwhile(false, 1)
  assert.ok(other.indexOf('answered') > 100, other.join())
})

test('endless urgent messages get no more than their share of the time', async () => {
  const handled = await askedMeanwhile(true, 200)
  const others = handled.slice(0, 100).filter((what) => what === 'first' || what === 'second')
  assert.ok(others.length >= 30, handled.slice(0, 100).join())
})

/** One actor asks another, one request after the other. */
async function exchange(requests: number, turnMs: number) {
  const { promise, resolve } = Promise.withResolvers<void>()
  const handlers = {
    ECHO(_state, { text }, cx) {
      started.spend(turnMs)
      cx.reply({ text })
    },
  }
  const behaviour = table({ label: 'echo', messages: [Echo], init: () => undefined, handlers })
  const started = await start(
    ['asker', 'echo'].map((id) => child({ id, behaviour, args: undefined })),
  )
  const { node, readings } = started
  const asker = node.cell('asker')!
  const ask = (n: number) =>
    n === requests
      ? resolve()
      : asker.ask(pid('echo', 'a'), Echo, { text: '' }, {}, () => ask(n + 1))
  const before = readings()
  node.call(asker, () => ask(0))
  await promise
  const result = { readings: readings() - before, load: node.cell('echo')!.meter.read(1000) }
  await node.stop()
  return result
}

test('short turns share readings of the clock, and all are counted', async () => {
  const { readings, load } = await exchange(1000, 0.001)
  assert.ok(readings < 700, `${readings} readings for 2000 turns`)
  assert.is(load.rate, 1000)
})

test('the time of longer turns goes to the actor that has spent it', async () => {
  const { load } = await exchange(1000, 0.25)
  assert.is(load.busy, 0.25)
})

test.run()
