import { closeSync, fstatSync, openSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { type PinoLogOptions, pinoLog } from '../../../src/adapters/system/pino-log.ts'
import type { Log } from '../../../src/runtime/ports.ts'
import { assert, suite } from '../../support/suite.ts'
import { temporaryDirectory } from '../../support/temp.ts'

const test = suite('pino log')

/** What `use` makes a log write to its file descriptor. */
function written(options: PinoLogOptions, use: (log: Log) => void): string {
  const path = join(temporaryDirectory('log'), 'out')
  const fd = openSync(path, 'w')
  use(pinoLog({ ...options, fd }))
  closeSync(fd)
  return readFileSync(path, 'utf8')
}

test('a line is one JSON object with its level, message and fields', () => {
  const output = written({ base: { node: 'n1' } }, (log) => log.write('warn', 'slow', { ms: 12 }))
  const { time, ...line } = JSON.parse(output)
  assert.ok(Number.isInteger(time))
  assert.equal(line, { level: 40, node: 'n1', ms: 12, msg: 'slow' })
})

test('an error is written with its stack and its cause', () => {
  const error = new Error('outer', { cause: new Error('inner') })
  const line = JSON.parse(written({}, (log) => log.write('error', 'failed', { error })))
  assert.is(line.error.message, 'outer')
  assert.match(line.error.stack, 'pino-log.test')
  assert.is(line.error.cause.message, 'inner')
})

test('lines below the level are dropped', () => {
  const output = written({ level: 'warn' }, (log) => {
    log.write('info', 'quiet')
    log.write('fatal', 'loud')
  })
  assert.not.match(output, 'quiet')
  assert.match(output, 'loud')
})

test('a terminal gets readable text', () => {
  const output = written({ pretty: true }, (log) => log.write('info', 'started', { port: 1 }))
  assert.match(output, /INFO.*started/)
  assert.not.match(output, '{"')
})

test('control characters in a line do not reach the terminal', () => {
  const text = 'a\u001b]0;title\u0007\u009b2J\r\b\u202e\\u0041'
  const write = (log: Log) => log.write('info', text, { text, error: new Error(text) })
  const pretty = written({ pretty: true }, write)
  assert.match(pretty, 'a\\u001b]0;title\\u0007\\u009b2J\\r\\b\\u202e\\u0041')
  const json = written({}, write)
  assert.is(JSON.parse(json).text, text)
  for (const raw of ['\u001b]', '\u0007', '\u009b', '\r', '\b', '\u202e'])
    assert.not.ok((pretty + json).includes(raw), JSON.stringify(raw))
})

test("lines for systemd's journal begin with their priority", () => {
  const path = join(temporaryDirectory('log'), 'journal')
  const fd = openSync(path, 'w')
  const { dev, ino } = fstatSync(fd)
  process.env.JOURNAL_STREAM = `${dev}:${ino}`
  try {
    const log = pinoLog({ fd })
    log.write('info', 'started')
    log.write('error', 'failed')
    const others = written({}, (other) => other.write('info', 'elsewhere'))
    assert.match(others, /^\{/)
  } finally {
    delete process.env.JOURNAL_STREAM
  }
  assert.match(readFileSync(path, 'utf8'), /^<6>\{.*"started"\}\n<3>\{.*"failed"\}\n$/)
  closeSync(fd)
})

test.run()
