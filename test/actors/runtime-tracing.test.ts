import { trace } from '@opentelemetry/api'
import Type from 'typebox'
import { fromPromise, setup } from 'xstate'
import { replicatedState } from '../../actors/state/index.ts'
import { message } from '../../protocol/schemas/message.ts'
import { FetchVariable, StoreVariable } from '../../protocol/state/index.ts'
import { actorsOf, child, joinGroup, pid, statechart, table } from '../../src/runtime/index.ts'
import { world } from '../../src/testing/index.ts'
import { outline, recordSpans } from '../support/spans.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('tracing of actors')
const recorder = recordSpans(test)
const { spans, inSpan, named } = recorder

const Do = message('DO', 'Runs a step.', Type.Object({ step: Type.String() }), Type.Object({}))
const Note = message('NOTE', 'Takes a note.', Type.Object({ text: Type.String() }))
const front = pid('worker', 'a')
const back = pid('worker', 'b')

/** Two nodes with a worker each, and ordinary code that asks them. */
async function cluster(steps, { tracing = ['a', 'b', 'client'], more = () => [] } = {}) {
  recorder.clear()
  const w = world()
  const behaviour = table({
    label: 'worker',
    messages: [Do, Note],
    init: () => null,
    handlers: {
      DO: (_state, { step }, cx) => void steps[step](cx),
      NOTE: (_state, _body, cx) => cx.log('info', 'noted'),
    },
  })
  const nodes = {}
  for (const name of ['a', 'b']) {
    const children = [...more(), child({ id: 'worker', behaviour, restart: 'permanent' })]
    nodes[name] = await w.start(name, { children, tracing: tracing.includes(name) })
  }
  const probe = await w.probe(await w.start('client', { tracing: tracing.includes('client') }))
  const actors = await probe.turn(actorsOf)
  const ask = (step: string, to = front) =>
    w.run(actors.ask(to, Do, { step }).catch(({ code }) => code))
  const noted = () => w.ports('b').log.lines.find((line) => line.message === 'noted')
  return { w, nodes, probe, ask, noted }
}

const relay = {
  relay(cx) {
    const held = cx.hold()
    cx.ask(back, Do, { step: 'answer' }, {}, () => {
      cx.send(back, Note, { text: 'secret' })
      cx.answer(held, {})
    })
  },
  answer: (cx) => cx.reply({}),
}

test('one trace follows requests and messages between nodes, without their bodies', async () => {
  const { w, ask, noted } = await cluster(relay)
  await ask('relay')
  await w.advance(100)
  assert.equal(outline(spans), [
    'DO (client)',
    '  DO (server)',
    '    DO (client)',
    '      DO (server)',
    '    send NOTE (producer)',
    '      process NOTE (consumer)',
  ])
  const [processed] = named('process NOTE')
  assert.equal(processed.links, [named('send NOTE')[0].id])
  assert.is(processed.attributes['messaging.operation.type'], 'process')
  assert.is(named('DO')[0].attributes['rpc.system.name'], 'meseta')
  assert.equal([noted().fields.trace_id, noted().fields.span_id], [processed.trace, processed.id])
  assert.not.match(JSON.stringify(spans), /secret/)
  await w.stop()
})

test('a trace that is not sampled has no spans on any node, but log lines get its id', async () => {
  const { w, ask, noted } = await cluster(relay)
  recorder.isSampling = false
  const [asked, id] = inSpan('outer', (span) => [ask('relay'), span.spanContext().traceId])
  recorder.isSampling = true
  await asked
  await w.advance(100)
  assert.equal([spans, noted().fields.trace_id], [[], id])
  await w.stop()
})

test('without the option, an SDK and an active span change no byte on the wire', async () => {
  const framesOf = async (around) => {
    const { w, probe, ask } = await cluster(relay, { tracing: [] })
    const frames = []
    await probe.turn((cx) => cx.subscribe('>', ({ data }) => frames.push(Buffer.from(data))))
    await around(() => ask('relay'))
    await w.stop()
    return Buffer.concat(frames).toString('latin1')
  }
  const plain = await framesOf((run) => run())
  assert.match(plain, 'NOTE')
  assert.is(await framesOf((run) => inSpan('outer', run)), plain)
  assert.equal(outline(spans), ['outer'])
})

test('a node without the option serves traced messages, and has no dead letters', async () => {
  const { w, nodes, ask, noted } = await cluster(relay, { tracing: ['a', 'client'] })
  assert.equal(await ask('relay'), {})
  await w.advance(100)
  assert.equal([noted().fields.trace_id, nodes.b.deadLetters.count], [undefined, 0])
  assert.is(spans.length, 4)
  await w.stop()
})

test('messages of several traces in one frame keep their own contexts', async () => {
  const { w, probe } = await cluster({})
  await probe.turn((cx) => {
    for (const name of ['first', undefined, 'second', undefined]) {
      const send = () => cx.send(back, Note, { text: '' })
      if (name === undefined) send()
      else inSpan(name, send)
    }
  })
  await w.advance(100)
  const ids = w.ports('b').log.lines.map(({ fields }) => fields.trace_id)
  assert.equal(ids, [named('first')[0].trace, undefined, named('second')[0].trace, undefined])
  await w.stop()
})

test('a job continues the trace, and a timer begins one that links to its cause', async () => {
  const { w, ask } = await cluster({
    later(cx) {
      const work = async () => {
        await null
        inSpan('in the job')
      }
      cx.job(work, () => inSpan('after the job'))
      cx.after('later', 5000, () => inSpan('in the timer'))
      cx.reply({})
    },
  })
  await ask('later')
  await w.advance(6000)
  assert.equal(outline(spans), [
    'DO (client)',
    '  DO (server)',
    '    after the job',
    '    in the job',
    'timer worker',
    '  in the timer',
  ])
  assert.equal(named('timer worker')[0].links, [named('in the job')[0].parent])
  await w.stop()
})

test('the promises and delays of a statechart are traced too', async () => {
  const machine = setup({
    actors: { call: fromPromise(async () => inSpan('call')) },
  }).createMachine({
    initial: 'idle',
    states: {
      idle: { meta: { accepts: ['NOTE'] }, on: { NOTE: 'calling' } },
      calling: { invoke: { src: 'call', onDone: 'resting' } },
      resting: { entry: () => inSpan('rest'), after: { 1000: 'idle' } },
    },
  })
  const behaviour = statechart({ label: 'chart', messages: [Note], machine, handlers: {} })
  const { w, probe } = await cluster({}, { more: () => [child({ id: 'chart', behaviour })] })
  await probe.turn((cx) => inSpan('outer', () => cx.send(pid('chart', 'a'), Note, { text: '' })))
  await w.advance(2000)
  assert.equal(outline(spans), [
    'outer',
    '  send NOTE (producer)',
    '    process NOTE (consumer)',
    '      call',
    '      rest',
    'timer chart',
  ])
  await w.stop()
})

test('a refusal and a crash mark their spans with a code, and never with a message', async () => {
  const { w, ask } = await cluster({
    refuse: (cx) => cx.refuse({ code: 'SOLD_OUT', message: 'secret' }),
    crash() {
      throw new Error('secret')
    },
  })
  await ask('refuse')
  await ask('crash')
  assert.equal(outline(spans), [
    'DO (client) ACTOR_DIED',
    '  DO (server) ACTOR_DIED',
    'DO (client) SOLD_OUT',
    '  DO (server) SOLD_OUT',
  ])
  assert.not.match(JSON.stringify(spans), /secret/)
  const thrown = w.troubles('a').find(({ message }) => message === 'worker threw in DO')
  assert.is(thrown.fields.trace_id, spans.at(-1).trace)
  await w.stop()
})

test('heartbeats, groups and replication make no spans, even for a traced request', async () => {
  const state = pid('state', 'a')
  const store = (cx, held = cx.hold()) => {
    joinGroup(cx, 'workers')
    cx.ask(state, FetchVariable, { name: 'x' }, {}, ({ value }) => {
      const variable = { name: 'x', version: value.version, value: new Uint8Array(1) }
      cx.ask(state, StoreVariable, variable, {}, () => cx.answer(held, {}))
    })
  }
  const more = () => [replicatedState({ replicas: ['a', 'b'] })]
  const { w, ask } = await cluster({ store }, { more })
  await w.advance(10_000)
  await ask('store')
  await w.advance(60_000)
  assert.equal(outline(spans), [
    'DO (client)',
    '  DO (server)',
    '    FETCH_VARIABLE (client)',
    '    STORE_VARIABLE (client)',
  ])
  await w.stop()
})

test('without an SDK, requests work, and the node says once why it has no spans', async () => {
  trace.disable()
  const { w, ask } = await cluster(relay)
  assert.equal([await ask('relay'), await ask('relay'), spans], [{}, {}, []])
  assert.equal(
    w.troubles('client').map(({ message }) => message.split(':')[0]),
    ['tracing is on, but there are no spans'],
  )
  await w.stop()
})

test.run()
