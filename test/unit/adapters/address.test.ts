import {
  addressProblem,
  hostOf,
  parseAddress,
  splitAddresses,
  withoutCredentials,
} from '../../../src/adapters/nats/address.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('address')

test('an address without credentials stays unchanged', () => {
  for (const address of ['nats://host:4222', 'host', 'tls://[::1]:4222', ''])
    assert.equal(parseAddress(address), { address })
})

test('credentials are removed, whatever they contain', () => {
  const address = 'nats://host'
  assert.equal(parseAddress('nats://shop:se:cr@t%20@host'), {
    address,
    user: 'shop',
    pass: 'se:cr@t ',
  })
  assert.equal(parseAddress('nats://token@host'), { address, token: 'token' })
  assert.equal(parseAddress('shop:100%@host'), { address: 'host', user: 'shop', pass: '100%' })
})

test('a list may contain blanks and empty items', () => {
  assert.equal(splitAddresses(' nats://a:1, b ,,'), ['nats://a:1', 'b'])
  assert.equal(splitAddresses(''), [])
})

test('a list is passed on without credentials', () => {
  assert.is(withoutCredentials('nats://u:p@a:1, token@b'), 'nats://a:1,b')
})

test('hosts are written in the usual way, with or without port and scheme', () => {
  for (const [address, host] of [
    ['host', 'host'],
    ['NATS://host:4222/', 'host'],
    ['tls://a:b@[::1]:4222', '::1'],
    ['::1', '::1'],
    ['tcp://host:4222', 'host'],
    ['http://host:4222/path', 'host'],
    ['token@10.0.0.1:4222', '10.0.0.1'],
  ] as const) {
    assert.is(addressProblem(address), undefined, address)
    assert.is(hostOf(address), host)
  }
})

test('an invalid server address is refused in a sentence, without part of a password', () => {
  for (const [address, sentence] of [
    ['ws://host:8080', '"ws://host:8080" is a WebSocket address'],
    ['wss://user:secret@host', '"wss://host" is a WebSocket address'],
    ['ssl://host:4222', 'begins with nats:// or tls://'],
    ['nats:/host:4222', 'write host:port'],
    ['nats://host:99999', 'write host:port'],
    ['4222', 'write host:port'],
    ['', 'write host:port'],
    ['nats://user:sec', '"nats://user:..."'],
  ] as const) {
    assert.match(addressProblem(address) ?? '', sentence)
  }
})

test.run()
