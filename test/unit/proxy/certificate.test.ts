import { createPrivateKey, X509Certificate } from 'node:crypto'
import { readFileSync } from 'node:fs'
import {
  certificateWarnings,
  describeCertificate,
  readCertificate,
} from '../../../src/proxy/certificate.ts'
import { envelopeFor, Recipient } from '../../../src/security/secrets/envelope.ts'
import { certificateAuthority } from '../../support/certificates.ts'
import { assert, suite } from '../../support/suite.ts'
import { temporaryDirectory } from '../../support/temp.ts'

const test = suite('the certificate of a route')
const dayMs = 86_400_000
const authority = certificateAuthority(temporaryDirectory('certificate'))
const read = (path: string) => readFileSync(path, 'utf8')
const files = authority.issue('DNS:shop.example,DNS:*.shop.example', 90)
const issuer = read(authority.caFile)
const leaf = read(files.certFile)
const key = read(files.keyFile)
const otherKey = read(authority.issue('DNS:other.example').keyFile)
const beginMs = Date.parse(new X509Certificate(leaf).validFrom)

function describe(value: string | Uint8Array, hosts = ['shop.example']) {
  return describeCertificate('cert', readCertificate(Buffer.from(value)), hosts)
}

function warnings(value: string | Uint8Array, hosts?: string[], days = 1): string {
  return certificateWarnings(describe(value, hosts), beginMs + days * dayMs).join('\n')
}

test('it is the same, however its files were saved and joined', () => {
  const clean = leaf + issuer + key
  const traditional = createPrivateKey(key).export({ type: 'sec1', format: 'pem' })
  assert.is(warnings(clean), '')
  for (const value of [
    key + leaf + issuer,
    clean.replaceAll('\n', '\r\n'),
    [leaf, issuer, key].map((each) => `\ufeff${each}`).join(''),
    [leaf, issuer, key].map((each) => each.trim()).join(''),
    clean.replaceAll(/^/gm, '    '),
    `Bag Attributes\n  friendlyName: shop\n${leaf}${issuer}${traditional}`,
    Buffer.from(`\ufeff${clean}`, 'utf16le'),
  ])
    assert.equal(describe(value), describe(clean))
})

test('a chain in the wrong order is named, and put right', () => {
  assert.equal(describe(issuer + leaf + key).certificate, describe(leaf + issuer + key).certificate)
  assert.match(warnings(issuer + leaf + key), /the secret cert has its chain in the wrong order/)
})

test('what cannot be used is named', () => {
  const locked = { format: 'pem', cipher: 'aes-128-cbc', passphrase: 'open sesame' } as const
  for (const [value, problem] of [
    [leaf + otherKey, /key that does not match/],
    [leaf, /no private key/],
    [key, /no certificate/],
    [leaf + key + otherKey, /more than one private key/],
    [leaf + createPrivateKey(key).export({ type: 'pkcs8', ...locked }), /passphrase/],
    [leaf + createPrivateKey(key).export({ type: 'sec1', ...locked }), /passphrase/],
    [leaf + key.slice(0, 100), /cut off/],
    [leaf.replace(/\n.*\n/, '\n') + key, /damaged certificate/],
    [leaf + key.replace(/\n.*\n/, '\n'), /damaged private key/],
    [new X509Certificate(leaf).raw, /not in PEM format/],
    ['cert.pem', /not in PEM format/],
  ] as const) {
    assert.match(warnings(value), problem)
    assert.is(describe(value).certificate, undefined)
  }
})

test('hosts that it is not for are named', () => {
  assert.is(warnings(leaf + key, ['SHOP.example', 'www.shop.example', '*.shop.example']), '')
  assert.is(
    warnings(leaf + key, ['shop.example', 'a.b.shop.example', '*.example']),
    'the secret cert has a certificate for shop.example, *.shop.example, not for a.b.shop.example, *.example',
  )
})

test('it is named before it is valid, in its last two weeks, and afterwards', () => {
  const after = (days: number) => warnings(leaf + key, undefined, days)
  assert.match(after(-1), /is not valid before 2\d{3}-/)
  assert.is(after(75), '')
  assert.match(after(77), /expires on/)
  assert.match(after(91), /expired on/)
})

test('only the proxy that asked can read its key', () => {
  const asker = new Recipient()
  const other = new Recipient()
  const envelope = envelopeFor(asker.publicKey, Buffer.from(key))!
  assert.is(String(asker.open(envelope)), key)
  assert.is(other.open(envelope), undefined)
  assert.not(Buffer.from(envelope.data).includes('PRIVATE'))
  assert.is(envelopeFor(Buffer.from('no key'), Buffer.from(key)), undefined)
})

test.run()
