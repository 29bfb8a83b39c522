/** Entities whose code hangs or ends a real process, and the commands that deal with what is stuck. */
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { copiedExamples } from '../support/examples.ts'
import { meseta, Running } from '../support/meseta.ts'
import { natsServerFor } from '../support/nats.ts'
import { assert, suite } from '../support/suite.ts'
import { until } from '../support/wait.ts'

const test = suite('entities that end their node')
const broker = natsServerFor(test)
const slow = { timeoutMs: 400_000 }
const project = copiedExamples()
const [module, broken] = ['lots.mjs', 'broken'].map((name) => join(project, name))
const env = () => ({ MESETA_NATS_URL: broker().url, MESETA_REQUEST_TIMEOUT_MS: '60000' })
let node: Running

const source = `
import { existsSync } from 'node:fs'
import { entities, entity } from 'meseta/entities'
import { message } from 'meseta/protocol'
import { nodeModule, Type } from 'meseta/runtime'
import { createMachine, fromPromise } from 'meseta/xstate'
const [Hang, Call, Bid, Send] = ['HANG', 'CALL', 'BID', 'SEND'].map((name) => message(name, '', Type.Unknown()))
const hang = () => existsSync(${JSON.stringify(broken)}) && Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0)
const call = fromPromise(() => new Promise(() => setTimeout(() => Promise.reject(new Error('unhandled')), 1000)))
const machine = createMachine({ initial: 'new', states: {
  new: { on: { HANG: 'closing', CALL: 'calling' } },
  closing: { after: { 2000: { target: 'closed', actions: hang } } },
  calling: { invoke: { src: call } },
  closed: {},
} })
const SEND = (_state, body, cx) => cx.send(cx.self, Bid, body)
const Lot = entity({ label: 'lot', messages: [Hang, Call, Bid, Send], machine, handlers: { SEND } })
export default nodeModule({ name: 'lots', summary: 'Sells.', options: Type.Object({}),
  children: () => [entities([Lot], { path: ${JSON.stringify(join(project, 'state'))} })] })`

async function start(...flags: string[]): Promise<void> {
  node = new Running(['start', '--name', 'lots', ...flags, module], env())
  await node.says(/is up/)
}

async function entity(line: string, expected = 0): Promise<string> {
  const { code, stdout, stderr } = await meseta(['entity', ...line.split(' ')], env())
  assert.is(code, expected, `${line}\n${stdout}${stderr}`)
  return expected === 0 ? stdout : stderr
}

test.after(async () => {
  node.child.kill('SIGKILL')
  await node.ended
})

test(
  'a timer that hangs is named, and its entity is set aside until it is resumed',
  slow,
  async () => {
    writeFileSync(module, source)
    writeFileSync(broken, '')
    await start('--hang-timeout-ms', '8000')
    await entity('ask lot vase HANG')
    assert.match((await node.ended).stderr, 'it hung in the code of lot/vase\n')
    await start()
    assert.match(await entity('ask lot vase BID', 1), 'ENTITY_SET_ASIDE')
    assert.match(
      await entity('stuck'),
      /lots +lot +vase +set-aside +- +it hung its node in its timer/,
    )
    rmSync(broken)
    assert.is(await entity('resume lot vase'), 'resumed lot/vase\n')
    assert.match(await entity('get lot vase'), '"closed"')
  },
)

test('a promise that ends two processes is set aside', slow, async () => {
  await entity('ask lot clock CALL')
  await node.ended
  await start()
  await node.ended
  await start()
  await node.says(/lot\/clock is set aside: it ended its node twice/)
})

test(
  'a given-up message is listed with its body, and can be retried and discarded',
  slow,
  async () => {
    const givenUp = () =>
      until(async () => JSON.parse(await entity('stuck lot --kind given-up -o json'))[0], {
        what: 'a given-up message',
        timeoutMs: 120_000,
      })
    await entity('ask lot rug SEND {"cents":5}')
    const first = await givenUp()
    assert.equal([first.id, first.event.body], ['rug', { cents: 5 }])
    await entity(`retry lot rug --message ${first.message}`)
    assert.is.not((await givenUp()).message, first.message)
    assert.match(await entity('discard lot --message=', 3), 'there is no such message')
    assert.is(await entity('discard lot'), 'discarded 1 message\n')
    assert.match(await entity('discard lot', 3), 'there are no given-up messages')
  },
)

test('rm --erase also deletes the given-up messages of an entity', slow, async () => {
  await entity('ask lot lamp SEND {"cents":5}')
  await until(async () => (await entity('stuck lot lamp -o name')) !== '', { what: 'the message' })
  assert.is(await entity('rm lot lamp --erase'), 'erased lot/lamp\n')
  assert.is(await entity('stuck lot lamp'), 'Nothing is stuck.\n')
  assert.match(await entity('rm lot lamp --erase', 3), 'does not exist')
})

test(
  'a label that no node hosts is a notice, which scripts get only if they ask',
  slow,
  async () => {
    node.child.kill('SIGTERM')
    await node.ended
    writeFileSync(module, source.replace("label: 'lot'", "label: 'item'"))
    await start()
    await node.says(/no node hosts the type lot, so the timers/)
    assert.match(await entity('stuck'), /lots +lot +unhosted +\d +no node hosts/)
    assert.not.match(await entity('stuck -o json'), 'unhosted')
    assert.is(JSON.parse(await entity('stuck --kind unhosted -o json'))[0].type, 'lot')
  },
)

test.run()
