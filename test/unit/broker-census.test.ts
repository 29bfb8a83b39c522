import { BrokerCensus } from '../../src/adapters/nats/broker-census.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('counting brokers')

/** It listens on all interfaces. Addresses begin with the name of their broker. */
const broker = (server_id: string, announced: string, host = '0.0.0.0') => ({
  server_id,
  host,
  connect_urls: announced.split(' '),
})

/** The reach of the first broker, which is the client's own, and of each that has answered at an address. */
function reaches(own, visited, siblings = []) {
  const census = new BrokerCensus(own, new Map(Object.entries(visited)), siblings)
  return [...new Set([own, ...Object.values(visited)])].map((each) => census.reachOf(each))
}

test('a broker with several addresses counts once, whether they can be reached or not', () => {
  const a = broker('a', 'a1 b1')
  const b = broker('b', 'b1 a1')
  const c = broker('c', 'c1 c2 c3')
  assert.equal(reaches(a, { b1: b, c1: c, c2: c }), [2, 2, 1])
  assert.equal(reaches(c, { a1: a, b1: b, c2: c }), [1, 2, 2])
})

test('an address that every host has is not a route', () => {
  const a = broker('a', 'a1 bridge b1')
  const b = broker('b', 'b1 bridge a1')
  assert.equal(reaches(broker('c', 'c1 bridge'), { a1: a, bridge: a, b1: b }), [1, 2, 2])
})

test('a broker that the client cannot reach counts once if its route was seen to close', () => {
  const own = broker('a', 'a1 a2')
  const b = broker('b', 'b1 b2 c1 c2')
  const lost = ['b1 b2', 'c1 c2'].map((addresses) => addresses.split(' '))
  assert.equal(reaches(own, { b1: b }, lost), [1, 2])
  assert.equal(reaches(own, { b1: broker('b', 'b1 b2') }, lost), [1, 1])
})

test('where brokers have one address, each unknown one is a further broker', () => {
  assert.equal(reaches(broker('a', 'a1', 'a1'), { b1: broker('b', 'b1 c1 d1', 'b1') }), [1, 3])
})

test('brokers behind translated addresses are known by the first that they announce', () => {
  const visited = { 'outside-b': broker('b', 'b1 c1'), 'outside-c': broker('c', 'c1 b1') }
  assert.equal(reaches(broker('a', 'a1 a2 a3'), visited), [1, 2, 2])
})

test('a broker that announces nothing reaches only itself', () => {
  assert.equal(
    reaches({ server_id: 'a', host: '::' }, { b1: { server_id: 'b', host: '::' } }),
    [1, 1],
  )
})

test.run()
