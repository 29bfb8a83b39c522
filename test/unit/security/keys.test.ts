import { nkeys } from 'nats'
import { keyOf, seedOf } from '../../../src/security/broker/keys.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('keys')

test('keys of each kind have the public key and the signatures that the NATS library computes', () => {
  const text = new TextEncoder().encode('claims')
  for (const theirs of [nkeys.createOperator(), nkeys.createAccount(), nkeys.createUser()]) {
    const ours = keyOf(seedOf(theirs))
    assert.is(ours.getPublicKey(), theirs.getPublicKey())
    assert.equal([...ours.sign(text)], [...theirs.sign(text)])
  }
})

test.run()
