import {
  documentIn,
  failureIn,
  networkInfo,
  resolverConfig,
} from '../../../actors/containers/host/cni-result.ts'
import { inputForDelete } from '../../../actors/containers/host/networks.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('results of CNI plugins')

test('addresses of interfaces on the host are not those of the task', () => {
  const interfaces = [{ name: 'br0' }, { name: 'eth0', sandbox: '/run/netns/a' }]
  const ips = [
    { address: '192.0.2.1/24', interface: 0 },
    { address: '192.0.2.2/24', interface: 1 },
    { address: '2001:DB8:0::2/64' },
  ]
  assert.equal(networkInfo({}, { interfaces, ips }).ip_addresses, [
    { protocol: 'IPv4', ip_address: '192.0.2.2' },
    { protocol: 'IPv6', ip_address: '2001:db8::2' },
  ])
})

test('name servers of the networks replace those of the host', () => {
  const results = [
    { dns: { nameservers: ['192.0.2.53'], domain: 'a.example', options: ['ndots:2'] } },
    { dns: { nameservers: ['192.0.2.53', '192.0.2.54'], search: ['b.example'] } },
  ]
  assert.is(
    resolverConfig(results, 'nameserver 198.51.100.1\n'),
    'nameserver 192.0.2.53\nnameserver 192.0.2.54\nsearch a.example b.example\noptions ndots:2\n',
  )
})

test('without name servers of the networks, those of the host stay', () => {
  const usual = 'nameserver 198.51.100.1\nsearch host.example\n'
  assert.is(resolverConfig([{ dns: {} }, { dns: null }, {}], usual), undefined)
  assert.is(
    resolverConfig([{ dns: { search: ['a.example'] } }], usual),
    'nameserver 198.51.100.1\nsearch a.example\n',
  )
})

test('a failure is explained by its document, or else by the log', () => {
  assert.is(failureIn('{"code": 7, "msg": "no range", "details": "full"}', 'x'), 'no range: full')
  assert.is(failureIn('', 'starting\npanic: no bridge\n'), 'panic: no bridge')
  assert.is(documentIn('done'), undefined)
})

test('plugins get the result back since version 0.4.0', () => {
  const result = { ips: [] }
  assert.equal(inputForDelete({ cniVersion: '0.4.0' }, result).prevResult, result)
  assert.is(inputForDelete({ cniVersion: '0.3.1' }, result).prevResult, undefined)
})

test.run()
