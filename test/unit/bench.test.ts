/** The program that runs benchmarks, as somebody who mistypes sees it. */
import { spawnSync } from 'node:child_process'
import { readdirSync, readFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { benchmarks, ownOptions } from '../../benchmarks/support/options.ts'
import { encode } from '../../protocol/encoding/codec.ts'
import { AnswerSampler } from '../../src/bench/answer-times.ts'
import { frameIn } from '../../src/bench/faults/relay.ts'
import { isSteady } from '../../src/bench/measure.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('bench')
const root = join(import.meta.dirname, '..', '..')
const slow = { timeoutMs: 60_000 }

function bench(...args: string[]) {
  const program = ['--import', 'tsx', 'benchmarks/run.ts']
  return spawnSync(process.execPath, [...program, ...args], { cwd: root, encoding: 'utf8' })
}

test('an unknown option is named, together with the usage', slow, () => {
  const { status, stderr } = bench('--nosuch')
  assert.is(status, 2)
  assert.match(stderr, /^Unknown option '--nosuch'.*\n.*--quick/)
})

test('--help lists the options of the named benchmark, and of no other', slow, () => {
  const { status, stdout } = bench('failover', '--help')
  assert.is(status, 0)
  assert.match(stdout, /\n\nfailover\n {2}--part PART .*\n {2}--busy N .*\n$/)
})

test('every program in benchmarks/ is listed', () => {
  const programs = readdirSync(join(root, 'benchmarks'))
    .filter((file) => file.endsWith('.ts') && file !== 'run.ts')
    .map((file) => basename(file, '.ts'))
  assert.equal(Object.keys(benchmarks).sort(), programs.sort())
})

test('each benchmark declares the options that are passed on to it', () => {
  assert.equal(ownOptions.get('frameworks'), { type: 'string', names: ['offers'] })
  const undeclared = [...ownOptions].flatMap(([option, { type, names }]) => {
    const declaration = new RegExp(`\\b${option}'?: \\{ type: '${type}'`)
    return names
      .filter(
        (name) => !declaration.test(readFileSync(join(root, `benchmarks/${name}.ts`), 'utf8')),
      )
      .map((name) => `${name} --${option}`)
  })
  assert.equal(undeclared, [])
})

test('the relay splits a stream into whole frames, whatever their payloads hold', () => {
  const frames = ['PING\r\n', 'pub a r 6\r\nPING\r\n\r\n', 'HMSG b 1 3 5\r\nhdrxy\r\n']
  const read = frames.map((text) => frameIn(Buffer.from(`${text}PONG`)))
  assert.equal(
    read.map((frame) => [`${frame?.bytes}`, frame?.subject, frame?.payload?.toString()]),
    [
      [frames[0], undefined, undefined],
      [frames[1], 'a', 'PING\r\n'],
      [frames[2], 'b', 'xy'],
    ],
  )
  for (const text of frames) assert.is(frameIn(Buffer.from(text.slice(0, -1))), undefined)
})

/** A sampler on a broker that tells who listens: `call`, or `event` for those of the framework `f`. */
function sampled() {
  const listeners = new Map<string, (error: null, message: object) => void>()
  const nats = {
    isClosed: () => false,
    subscribe(subject: string, { callback }: { callback: never }) {
      const end = subject.replace(/^meseta\.framework\.(\*\.(?=call)|f\.(?=event))/, '')
      listeners.set(end, callback)
      return { unsubscribe: () => listeners.delete(end) }
    },
  }
  const send = (end: string, message: object) =>
    listeners.get(end)?.(null, { subject: `meseta.framework.f.${end}`, data: encode(message) })
  return { listeners, send, sampler: new AnswerSampler(nats as never) }
}

test('the sampler does not listen before a framework does, so the master sends no offer too early', () => {
  const { listeners, send, sampler } = sampled()
  const framework_id = { value: 'f' }
  const framework_info = { id: framework_id, user: 'nobody', name: 'f' }
  send('call', { type: 'SUBSCRIBE', framework_id, subscribe: { framework_info } })
  assert.equal([...listeners.keys()], ['call'])
  send('call', { type: 'REVIVE', framework_id })
  assert.equal([...listeners.keys()], ['call', 'event'])
  sampler.stop()
})

test('only the answer to the sampled offer counts, and a silent framework is left alone', () => {
  const { listeners, send, sampler } = sampled()
  const decline = (first: number) => {
    const offer_ranges = [{ id_prefix: 'm-O', first, count: 2 }]
    send('call', { type: 'DECLINE', framework_id: { value: 'f' }, decline: { offer_ranges } })
  }
  decline(0)
  for (const _ of [1, 2]) send('event', { type: 'HEARTBEAT' })
  assert.equal([...listeners.keys()], ['call'])
  decline(0)
  const compact = { sequence: 1, id_prefix: 'm-O', first: 7, agents: [0, 1], allocations: [0, 0] }
  send('event', { type: 'OFFERS', offers: { compact } })
  decline(5)
  assert.is(sampler.figures().answer_ms, null)
  decline(7)
  assert.is(sampler.figures().answer_ms?.samples, 1)
  assert.is(listeners.size, 0)
  sampler.stop()
})

test('a warm-up lasts until two windows in a row have not beaten the best rate', () => {
  assert.not.ok(isSteady([100, 100]))
  assert.not.ok(isSteady([100, 200, 205]))
  assert.not.ok(isSteady([100, 100, 120]))
  assert.ok(isSteady([100, 200, 150, 205]))
})

test.run()
