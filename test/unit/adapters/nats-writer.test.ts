import { NatsWriter } from '../../../src/adapters/nats/nats-writer.ts'
import { fc } from '../../support/property.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('NATS writer')

/** Like a real socket, it reads the bytes of a write only when it can send them. */
function socket() {
  const waiting = []
  return {
    sent: '',
    isSlow: false,
    get writableLength() {
      return waiting.reduce((sum, { length }) => sum + length, 0)
    },
    write(bytes) {
      waiting.push(bytes)
      if (!this.isSlow) this.drain()
    },
    drain() {
      this.sent += Buffer.concat(waiting.splice(0))
    },
  }
}

test('commands and publications leave in order; cleared ones never do', () => {
  const [writer, sink] = [new NatsWriter(), socket()]
  writer.text('SUB old 1\r\n')
  writer.clear()
  writer.publication('é', Buffer.from('hi'), 'inbox')
  writer.text('PING\r\n')
  assert.is(writer.size, 26)
  writer.writeTo(sink)
  assert.is(sink.sent, 'PUB é inbox 2\r\nhi\r\nPING\r\n')
  assert.is(writer.size, 0)
})

test('nothing that a slow socket still holds is overwritten', () => {
  const step = fc.tuple(fc.constantFrom(0, 10, 90_000, 300_000), fc.boolean(), fc.boolean())
  fc.assert(
    fc.property(fc.array(step), (steps) => {
      const [writer, sink] = [new NatsWriter(), socket()]
      let expected = ''
      for (const [index, [length, writes, isSlow]] of steps.entries()) {
        const data = Buffer.alloc(length, `${index}`)
        expected += `PUB a ${length}\r\n${data}\r\n`
        writer.publication('a', data, undefined)
        data.fill(0)
        sink.isSlow = isSlow
        if (writes) writer.writeTo(sink)
      }
      writer.writeTo(sink)
      sink.drain()
      return sink.sent === expected
    }),
  )
})

test.run()
