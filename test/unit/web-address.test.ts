import { mkdirSync, writeFileSync } from 'node:fs'
import { Host } from '../../src/host/files/host.ts'
import { webAddress } from '../../src/host/files/web-address.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'

const test = suite('the address of the web UI')

function addressWith(...settings) {
  const host = new Host(temporaryDirectory('host'), {})
  mkdirSync(host.path('server'))
  writeFileSync(host.path('server', 'server.json'), JSON.stringify({ address: '192.0.2.1' }))
  writeFileSync(host.config, ['[gateway]', ...settings].join('\n'))
  return webAddress(host)
}

const open = 'listen = "0.0.0.0:8443"'
const tls = 'tls_cert = "cert.pem"'
const named = 'allowed_hosts = ["a.example", "b.example"]'

test('with a certificate, it has the first allowed name', () => {
  assert.is(addressWith(open, tls, named), 'https://a.example:8443')
})

test("without a certificate or a name, it has the server's address", () => {
  assert.is(addressWith(open, named), 'http://192.0.2.1:8443')
  assert.is(addressWith(open, tls), 'https://192.0.2.1:8443')
})

test('on loopback, it says how to open a tunnel', () => {
  assert.match(addressWith(tls, named), 'ssh -L 5050:127.0.0.1:5050 192.0.2.1')
})

test.run()
