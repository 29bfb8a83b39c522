import { pack, unpack } from '../../../protocol/encoding/codec.ts'
import { copy } from '../../../src/runtime/actor/copy.ts'
import { hasLost, openValue, seal, unseal } from '../../../src/security/secrets/index.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('sealed secrets')

const data = new TextEncoder().encode('abc')
const task = () => ({
  name: 't',
  command: {
    environment: {
      variables: [
        { name: 'A', type: 'VALUE', value: 'a' },
        { name: 'B', type: 'SECRET', secret: { type: 'VALUE', value: { data } } },
      ],
    },
  },
})
const secretIn = (of: ReturnType<typeof task>) => of.command.environment.variables[1]!.secret!

test('a sealed document is written as stars', () => {
  const sealed = seal(task())
  assert.is(Buffer.from(secretIn(sealed).value.data).toString(), '***')
  assert.not.match(JSON.stringify(sealed), Buffer.from('abc').toString('base64'))
  assert.not(Buffer.from(pack(sealed)).includes('abc'))
})

test('who launches the task opens it, also in a message of the same process', () => {
  const sealed = copy(seal(seal(task())))
  assert.equal(openValue(secretIn(sealed).value), data)
  assert.equal(unseal(sealed), task())
  assert.not(hasLost(sealed))
})

test('a document that was stored has lost its secrets, and says so', () => {
  const stored = unpack(pack(seal(task()))) as ReturnType<typeof task>
  assert.ok(hasLost(stored))
  assert.is(openValue(secretIn(stored).value), undefined)
})

test('a document without secrets stays the same object', () => {
  const plain = { command: { environment: { variables: [{ name: 'A', value: 'a' }] } } }
  assert.is(seal(plain), plain)
  assert.not(hasLost(plain))
})

test.run()
