import { encode } from '../../../protocol/encoding/codec.ts'
import { askOnce, type Carrier } from '../../../src/framework/operator-calls.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('operator calls of clients')

/** Loses the first answers. */
function lossy(lost: number) {
  const sent: string[] = []
  const carrier: Carrier = {
    request: async (subject) => {
      sent.push(subject)
      if (sent.length <= lost) throw Object.assign(new Error('no answer'), { code: 'TIMEOUT' })
      return encode({ healthy: true })
    },
    refused: (code, message) => Object.assign(new Error(message), { code }),
  }
  return { sent, carrier }
}

const codeOf = (answer: Promise<unknown>) => answer.catch(({ code }) => code)

test('a read whose answer is lost is sent once more', async () => {
  const { sent, carrier } = lossy(1)
  assert.equal(await askOnce(carrier, 'm', { type: 'GET_HEALTH' }), { healthy: true })
  assert.equal(sent, ['m', 'm'])
  const silent = lossy(9)
  assert.is(await codeOf(askOnce(silent.carrier, 'm', { type: 'GET_HEALTH' })), 'TIMEOUT')
  assert.is(silent.sent.length, 2)
})

test('a change is never sent twice, because it may have taken effect', async () => {
  const { sent, carrier } = lossy(1)
  assert.is(await codeOf(askOnce(carrier, 'm', { type: 'KILL_TASK' })), 'TIMEOUT')
  assert.equal(sent, ['m'])
})

test.run()
