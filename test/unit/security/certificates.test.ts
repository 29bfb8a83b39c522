/** The certificates that Meseta writes, judged by the program `openssl`. */
import { execFileSync } from 'node:child_process'
import { X509Certificate } from 'node:crypto'
import { copyFileSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import {
  makeAuthority,
  makeCertificate,
  renewAuthority,
  renewalReason,
} from '../../../src/security/broker/certificates.ts'
import { assert, suite } from '../../support/suite.ts'
import { temporaryDirectory } from '../../support/temp.ts'

const test = suite('certificates')

function newFiles() {
  const directory = temporaryDirectory('certificate')
  return { certificate: join(directory, 'cert.pem'), key: join(directory, 'key.pem') }
}

const openssl = (...args) => execFileSync('openssl', args, { stdio: 'pipe', encoding: 'utf8' })
const read = ({ certificate }) => new X509Certificate(readFileSync(certificate))
const verify = (broker, authority, ...checks) =>
  assert.match(
    openssl('verify', ...checks, '-CAfile', authority.certificate, broker.certificate),
    'OK',
  )

test('new certificates pass strict checks, for servers and for clients', () => {
  const authority = newFiles()
  const broker = newFiles()
  makeAuthority(authority, `authority of ${'c'.repeat(64)}`)
  makeCertificate(authority, broker, ['broker-1', '10.0.0.1'])

  for (const purpose of ['sslserver', 'sslclient'])
    verify(broker, authority, '-x509_strict', '-check_ss_sig', '-purpose', purpose)
  assert.is(read(broker).subjectAltName, 'DNS:broker-1, IP Address:10.0.0.1')
  for (const files of [authority, broker]) {
    assert.is(renewalReason(files, new Date()), undefined)
    assert.is(statSync(files.key).mode & 0o777, 0o600)
    assert.ok(new Date(read(files).validFrom) < Date.now() - 23 * 3_600_000)
  }
})

test('a renewal keeps the key and each name once', () => {
  const authority = newFiles()
  const broker = newFiles()
  makeAuthority(authority, 'authority')
  makeCertificate(authority, broker, ['fd00::1', 'old'])
  const before = read(broker)

  makeCertificate(authority, broker, ['new', 'fd00::1'])

  assert.ok(read(broker).publicKey.equals(before.publicKey))
  assert.is(read(broker).subjectAltName, 'DNS:new, IP Address:FD00:0:0:0:0:0:0:1, DNS:old')
})

const keys = { EC: 'ec -pkeyopt ec_paramgen_curve:prime256v1', RSA: 'rsa:2048' }
for (const [type, key] of Object.entries(keys)) {
  test(`an ${type} authority that openssl made signs and is renewed, and old and new work together`, () => {
    const authority = newFiles()
    const made = `req -x509 -nodes -newkey ${key} -subj /C=DE/CN=authority`.split(' ')
    openssl(...made, '-keyout', authority.key, '-out', authority.certificate)
    const former = newFiles()
    copyFileSync(authority.certificate, former.certificate)
    const earlier = newFiles()
    makeCertificate(authority, earlier, ['earlier'])

    renewAuthority(authority)
    const later = newFiles()
    makeCertificate(authority, later, ['later'])

    for (const broker of [earlier, later]) {
      verify(broker, former)
      verify(broker, authority, '-x509_strict')
    }
  })
}

test('an authority with the wrong key signs nothing', () => {
  const authority = newFiles()
  const other = newFiles()
  makeAuthority(authority, 'one')
  makeAuthority(other, 'other')
  const mixed = { ...authority, key: other.key }
  assert.throws(() => makeCertificate(mixed, newFiles(), ['a']), /is not the key of/)
  assert.throws(() => renewAuthority(mixed), /is not the key of/)
})

test.run()
