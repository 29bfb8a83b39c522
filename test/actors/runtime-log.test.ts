import { openSync } from 'node:fs'
import { decode, encode } from '../../protocol/encoding/codec.ts'
import type { ReadLog } from '../../protocol/node.ts'
import type { Payload, Reply } from '../../protocol/schemas/message.ts'
import { pinoLog } from '../../src/adapters/system/pino-log.ts'
import { world } from '../support/nodes.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('runtime: log of a node')

/** A node with a real log, and a client that asks it. */
async function start() {
  const w = world()
  const log = pinoLog({ fd: openSync('/dev/null', 'w'), pretty: false })
  await w.start('n', { ports: { ...w.ports('n'), log } })
  const client = await w.broker.transport('client').connect({ name: 'client' })
  const answers: Reply<typeof ReadLog>[] = []
  client.subscribe('answer', ({ data }) => {
    const decoded = decode(data)
    if (decoded.ok) answers.push(decoded.value.value as Reply<typeof ReadLog>)
  })
  const ask = async (body: Payload<typeof ReadLog>) => {
    client.publish('meseta.node.n.log', encode(body), 'answer')
    await w.advance(10)
    return answers.at(-1)!
  }
  const stop = async () => {
    await client.close()
    await w.stop()
  }
  return { clock: w, log, ask, answers, stop }
}

test('gives its last lines, and only those after a number', async () => {
  const { log, ask, stop } = await start()
  for (let n = 1; n <= 1500; n++) log.write('info', `line ${n}`, { n })
  log.write('debug', 'too much')
  log.write('error', 'broken', { error: new Error('why') })
  const { lines, level } = await ask({ lines: 2 })
  assert.is(level, 'info')
  assert.equal(
    lines.map(({ message }) => message),
    ['line 1500', 'broken'],
  )
  assert.match(JSON.parse(lines[1]!.fields).error, /^Error: why\n/)
  assert.is((await ask({ after: lines[0]!.number })).lines.length, 1)
  assert.is((await ask({ lines: 1000 })).lines.length, 1000)
  await stop()
})

test('waits for a new line up to the requested time', async () => {
  const { clock, log, ask, answers, stop } = await start()
  log.write('info', 'old')
  const { number } = (await ask({ lines: 1 })).lines[0]!
  await ask({ after: number, wait_ms: 5000 })
  assert.is(answers.length, 1)
  log.write('warn', 'new')
  await clock.advance(10)
  assert.is(answers[1]?.lines[0]?.message, 'new')
  await ask({ after: number + 1, wait_ms: 5000 })
  await clock.advance(5000)
  assert.equal(answers[2]?.lines, [])
  await stop()
})

test('takes another level, for a time', async () => {
  const { clock, log, ask, stop } = await start()
  assert.is((await ask({ level: 'debug', level_for_ms: 60_000 })).level, 'debug')
  log.write('debug', 'seen')
  await clock.advance(60_000)
  log.write('debug', 'not seen')
  const { level, lines } = await ask({})
  assert.is(level, 'info')
  assert.is(lines.at(-1)?.message, 'seen')
  assert.match(JSON.stringify(await ask({ level: 'loud' as 'info' })), /READ_LOG.level/)
  await stop()
})

test.run()
