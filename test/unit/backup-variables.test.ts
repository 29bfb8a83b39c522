import { StoreVariable } from '../../protocol/state/index.ts'
import { setVariable } from '../../src/backup/variables.ts'
import { CallError } from '../../src/framework/driver.ts'
import { pid } from '../../src/runtime/index.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('restoring variables')

test('a read without an answer is repeated', async () => {
  const asked: string[] = []
  const ask = async (_to, message) => {
    if (asked.push(message.name) === 1) throw new CallError('TIMEOUT', 'no answer', '')
    return message === StoreVariable ? { changed: true } : { version: 0 }
  }
  await setVariable(ask, pid('state', 's'), 'a', Uint8Array.of(1))
  assert.equal(asked, ['FETCH_VARIABLE', 'FETCH_VARIABLE', 'STORE_VARIABLE'])
})

test.run()
