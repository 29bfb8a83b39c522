import { decodeJoinToken, encodeJoinToken } from '../../../src/security/broker/join-token.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('invitation to a cluster')
const invitation = {
  name: 'a1',
  role: 'agent',
  cluster: 'meseta',
  nats_url: 'tls://broker-1:4222',
  credentials: '-----BEGIN NATS USER JWT-----\n',
}

test('it can be read with the line breaks of a terminal', () => {
  const text = encodeJoinToken(invitation).replaceAll(/(.{40})/g, '$1\r\n ')
  assert.equal(decodeJoinToken(text), { ok: true, value: invitation })
})

test('other texts, and incomplete ones, are refused with the reason', () => {
  const problem = (text: string) => {
    const read = decodeJoinToken(text)
    return read.ok ? 'none' : read.error
  }
  assert.match(problem('hello'), 'must begin with')
  assert.match(problem(encodeJoinToken(invitation).slice(0, -20)), 'incomplete')
})

test.run()
