/** What may change in an authority after years. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { readUserToken, tokenIn } from '../../../src/adapters/nats/user-token.ts'
import { checkAuthority } from '../../../src/host/doctor/authority.ts'
import { Authority } from '../../../src/security/broker/authority.ts'
import { assert, suite } from '../../support/suite.ts'
import { temporaryDirectory } from '../../support/temp.ts'

const test = suite('authority')
const now = new Date()
const year = 365 * 86_400_000
const [first, second] = ['broker-1', 'broker-2'].map((host) => ({ name: host, host, port: 4222 }))

test('other masters and brokers leave credentials and certificates as they are', () => {
  const directory = temporaryDirectory('authority')
  const given = { cluster: 'c', masters: ['m1'], brokers: [first!] }
  const authority = Authority.create(directory, given, [{ role: 'agent', name: 'a1' }], now)
  const read = (path: string) => readFileSync(join(directory, path), 'utf8')
  const kept = () => [authority.credentialsPath('a1'), join(directory, 'brokers/broker-1/cert.pem')]
  const before = kept().map((path) => readFileSync(path, 'utf8'))

  authority.reshape({ masters: ['m1', 'm2', 'm3'], brokers: [first!, second!] }, now)

  assert.equal(
    kept().map((path) => readFileSync(path, 'utf8')),
    before,
  )
  assert.match(read('brokers/broker-2/cert.pem'), 'BEGIN CERTIFICATE')
  assert.match(read('brokers/broker-1/nats.conf'), 'broker-2:6222')
  assert.match(read('credentials/a1.toml'), 'tls://broker-2:4222')
  assert.equal(Authority.open(directory)?.masters, ['m1', 'm2', 'm3'])
})

test('brokers with the files of 0.2.0 must reload before a further master can join', () => {
  const directory = temporaryDirectory('authority')
  const given = { cluster: 'c', masters: ['m1'], brokers: [first!] }
  Authority.create(directory, given, [], now)
  const path = join(directory, 'authority.json')
  const { revision: _, ...old } = JSON.parse(readFileSync(path, 'utf8'))
  writeFileSync(path, JSON.stringify(old))
  const authority = Authority.open(directory)!
  const needsReload = (name: string) => authority.issue({ role: 'master', name }, now)
  assert.equal(['m1', 'm2', 'm3'].map(needsReload), [false, true, false])
})

test('certificates of brokers are renewed before they end', () => {
  const directory = temporaryDirectory('authority')
  const given = { cluster: 'c', masters: ['m1'], brokers: [first!] }
  const authority = Authority.create(directory, given, [], now)
  const read = () => readFileSync(join(directory, 'brokers/broker-1/cert.pem'), 'utf8')
  const before = read()
  const later = new Date(now.getTime() + 9.9 * year)
  assert.is(authority.needsCertificates(now), false)
  assert.is(authority.needsCertificates(later), true)
  authority.reshape(given, later)
  assert.is.not(read(), before)
})

test('a new login of a framework is restricted, and a rotation keeps an older one as it is', () => {
  const directory = temporaryDirectory('authority')
  const given = { cluster: 'c', masters: ['m1'], brokers: [first!] }
  const authority = Authority.create(directory, given, [{ role: 'framework', name: 'old' }], now)
  authority.issue({ role: 'framework', name: 'new' }, now)
  authority.rotate('framework', now)
  const isRestricted = (name: string) =>
    readUserToken(tokenIn(readFileSync(authority.credentialsPath(name), 'utf8')))?.tags.includes(
      'restricted',
    )
  assert.equal(['old', 'new'].map(isRestricted), [false, true])

  const findings = () => checkAuthority(authority.credentialsPath('new'), now.getTime())
  assert.match(findings()[0]?.what ?? '', 'the frameworks old: without a rule')
  authority.revoke('old', now)
  assert.equal(findings(), [])
})

test.run()
