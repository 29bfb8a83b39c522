/** The logs of nodes as files that grow. */

import type { GatewayContext } from '../../../actors/gateway/context.ts'
import { logFiles } from '../../../actors/gateway/files/logs.ts'
import { subjects } from '../../../protocol/subjects.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('gateway, logs of nodes')

/** A node that keeps its last three lines. */
function nodeWith(messages: string[]) {
  const call = async (_subject: string, { after = 0, lines = 100 }) => {
    const all = messages.map((message, index) => ({
      number: index + 1,
      time: Date.UTC(2026, 0, 2),
      level: 'info',
      message,
      fields: index === 0 ? '{"x":1}' : '{}',
    }))
    return { lines: all.slice(after).slice(-Math.min(3, lines)) }
  }
  const context = {
    cluster: { call, traffic: {} },
    subjects: subjects('test'),
  } as unknown as GatewayContext
  return logFiles('/master/log', () => 'master@master-1', context)
}

const line = (text: string) => `2026-01-02T00:00:00.000Z INFO  ${text}\n`

test('a log is a file that grows, over gaps and restarts of its node', async () => {
  const messages = ['one', 'two']
  const log = nodeWith(messages)
  const text = async (offset = 0) =>
    Buffer.from((await log.read('/master/log', offset, 65_536)).data).toString()
  const first = `${line('one {"x":1}')}${line('two')}`
  assert.is(await text(), first)
  assert.is(await text(), first)

  messages.push('three', 'four', 'five', 'six')
  const second = `... 1 lines are missing ...\n${line('four')}${line('five')}${line('six')}`
  assert.is(await text(first.length), second)

  messages.splice(0, messages.length, 'again')
  assert.is(await text(first.length + second.length), line('again {"x":1}'))
  const [file] = await log.list('/master')
  assert.is(file?.size, (await text()).length)
})

test('the log is the only file of a node', async () => {
  const log = nodeWith(['one'])
  const codeOf = (reading: Promise<unknown>) =>
    reading.then(
      () => 'none',
      (error) => error.code,
    )
  assert.is(await codeOf(log.read('/etc/passwd', 0, 1)), 'NOT_FOUND')
  assert.is(await codeOf(log.list('/master/log')), 'NOT_FOUND')
  assert.is(await codeOf(log.list('/')), 'none')
})

test.run()
