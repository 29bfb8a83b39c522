import { NatsReader } from '../../../src/adapters/nats/nats-reader.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('NATS reader')

function heard(text, chunkBytes = Number.MAX_SAFE_INTEGER) {
  const all = []
  const reader = new NatsReader({
    message: (sid, { subject, reply, data, caller, noResponders }) =>
      all.push([sid, subject, reply, `${data}`, caller, noResponders]),
    control: (line) => all.push(`${line}`),
  })
  const bytes = Buffer.from(text)
  for (let at = 0; at < bytes.length; at += chunkBytes)
    reader.read(bytes.subarray(at, at + chunkBytes))
  return all
}

test('messages and other lines arrive in order, wherever the stream is cut', () => {
  const headers = 'NATS/1.0\r\nNats-Request-Info: {"user":"ops"}\r\n\r\n'
  const stream = [
    'INFO {}\r\n',
    'MSG é\u00a0.b 1 6\r\nPING\r\n\r\n',
    'msg\ta  22 33 0\r\n\r\n',
    'PING\r\n',
    `HMSG a 3 inbox ${headers.length} ${headers.length + 2}\r\n${headers}hi\r\n`,
    'HMSG inbox 4 16 16\r\nNATS/1.0 503\r\n\r\n\r\n',
    "-ERR 'Stale Connection'\r\n",
  ].join('')
  for (let chunkBytes = 1; chunkBytes < 2 * stream.length; chunkBytes++)
    assert.equal(heard(stream, chunkBytes), [
      'INFO {}\r\n',
      [1, 'é\u00a0.b', undefined, 'PING\r\n', undefined, false],
      [22, 'a', '33', '', undefined, false],
      'PING\r\n',
      [3, 'a', 'inbox', 'hi', 'ops', false],
      [4, 'inbox', undefined, '', undefined, true],
      "-ERR 'Stale Connection'\r\n",
    ])
})

test('a wrong length and an endless line are errors', () => {
  assert.throws(() => heard('MSG a 1 2\r\nlonger\r\n'), /announced length/)
  assert.throws(() => heard('x'.repeat(2 ** 21), 2 ** 16), /endless line/)
})

test.run()
