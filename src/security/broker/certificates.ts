/**
 * Certificates for brokers, created by the program `openssl`, because Node's own library can only
 * read them. They have the extensions that RFC 5280 requires, which strict clients check. A renewal
 * keeps the name and the key, so old and new certificates of brokers and authority work together.
 */
import { execFileSync } from 'node:child_process'
import {
  createHash,
  type KeyObject,
  sign as signData,
  verify as verifyData,
  X509Certificate,
} from 'node:crypto'
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { isIP } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { rewrite, syncToDisk } from '../../adapters/storage/whole-file.ts'

const newKey = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:prime256v1', '-nodes']
/** The authority's certificate is part of all credentials, so it has to last. */
const days = { broker: 3650, authority: 10_950 }
const dayMs = 86_400_000
/** RFC 5280 allows no longer name. */
const commonNameMax = 64
/** How long before it expires a certificate is renewed. */
const renewMs = 60 * dayMs

const ofAuthority = [
  'basicConstraints = critical, CA:TRUE',
  'keyUsage = critical, keyCertSign, cRLSign',
  'subjectKeyIdentifier = hash',
]
const ofBroker = [
  'basicConstraints = critical, CA:FALSE',
  'keyUsage = critical, digitalSignature',
  // Brokers also present it when they connect to each other.
  'extendedKeyUsage = serverAuth, clientAuth',
  'subjectKeyIdentifier = hash',
  'authorityKeyIdentifier = keyid',
]

/** Absolute paths for an authority or a broker: its certificate, which is public, and its key. */
export interface CertificateFiles {
  readonly certificate: string
  readonly key: string
}

/** The port through which servers make and check certificates. All texts are PEM. */
export interface Certificates {
  readonly makeAuthority: typeof makeAuthority
  readonly makeCertificate: typeof makeCertificate
  /** Whether there is a certificate for this host that is valid now, and needs no renewal. */
  isCurrent(files: CertificateFiles, host: string, now: Date): boolean
  /** The first certificate in a text. @throws if it has none */
  firstIn(text: string): string
  /** The digest of its public key. A renewed certificate keeps it. */
  pinOf(certificate: string): string
  /** Returns the signature in Base64. */
  sign(key: string, text: string): string
  verify(certificate: string, text: string, signature: string): boolean
}

export const systemCertificates: Certificates = {
  makeAuthority,
  makeCertificate,
  isCurrent: (files, host, now) =>
    isCertified(files, host, now) && new Date(read(files)!.validFrom) <= now,
  firstIn: (text) => new X509Certificate(text).toString(),
  pinOf(certificate) {
    const key = publicKeyOf(certificate).export({ type: 'spki', format: 'der' })
    return createHash('sha256').update(key).digest('base64url')
  },
  sign: (key, text) => signData('sha256', Buffer.from(text), key).toString('base64'),
  verify: (certificate, text, signature) =>
    verifyData(
      'sha256',
      Buffer.from(text),
      publicKeyOf(certificate),
      Buffer.from(signature, 'base64'),
    ),
}

/** A server checks signatures every few seconds, and parsing the certificate costs more than a check. */
let lastParsed: { readonly certificate: string; readonly key: KeyObject } | undefined

function publicKeyOf(certificate: string): KeyObject {
  if (lastParsed?.certificate !== certificate)
    lastParsed = { certificate, key: new X509Certificate(certificate).publicKey }
  return lastParsed.key
}

export function makeAuthority({ certificate, key }: CertificateFiles, name: string): void {
  const request = requestWithNewKey(name, key)
  rewrite(certificate, sign(request, ['-selfsign', '-keyfile', key], days.authority, ofAuthority))
}

export function renewAuthority({ certificate, key }: CertificateFiles): void {
  const request = openssl(['x509', '-x509toreq', '-in', certificate, '-signkey', key])
  rewrite(certificate, sign(request, ['-selfsign', '-keyfile', key], days.authority, ofAuthority))
}

/**
 * Creates a certificate, or renews it with the names that it has.
 * @param hosts names and IP addresses by which clients reach the server
 */
export function makeCertificate(
  authority: CertificateFiles,
  files: CertificateFiles,
  hosts: readonly string[],
): void {
  const former = read(files)
  const names = new Set([
    ...hosts.map((host) => `${isIP(host) === 0 ? 'DNS' : 'IP'}:${host}`),
    ...(former?.subjectAltName?.replaceAll('IP Address:', 'IP:').match(/\b(?:DNS|IP):[^,]+/g) ??
      []),
  ])
  const [name = ''] = hosts
  const request =
    former === undefined || !existsSync(files.key)
      ? requestWithNewKey(name, files.key)
      : openssl(['req', '-new', ...subject(name), '-key', files.key])
  const signer = ['-cert', authority.certificate, '-keyfile', authority.key]
  const extensions = [...ofBroker, `subjectAltName = ${[...names].join(', ')}`]
  rewrite(files.certificate, sign(request, signer, days.broker, extensions))
}

/** Whether there is a certificate for this host that needs no renewal. */
export function isCertified(files: CertificateFiles, host: string, now: Date): boolean {
  const found = read(files)
  const isFor = isIP(host) === 0 ? found?.checkHost(host) : found?.checkIP(host)
  return isFor !== undefined && renewalReason(files, now) === undefined
}

/** Whether there is a certificate that another authority has signed. */
export function isForeign(files: CertificateFiles, authority: CertificateFiles): boolean {
  return read(files)?.verify(read(authority)!.publicKey) === false
}

/** Identifiers of extensions in DER. Node's library shows neither extension. */
const keyUsage = Buffer.from('0603551d0f', 'hex')
const authorityKeyIdentifier = Buffer.from('0603551d23', 'hex')

/** Why a certificate needs a renewal, as the end of a sentence. */
export function renewalReason(files: CertificateFiles, now: Date): string | undefined {
  const found = read(files)
  if (found === undefined) return undefined
  const [start, end] = [new Date(found.validFrom), new Date(found.validTo)]
  // It was made while the clock was ahead. `sign` dates certificates by this clock, not by `now`.
  if (start.getTime() > Date.now()) return `is not valid before ${start.toISOString().slice(0, 10)}`
  if (end.getTime() <= now.getTime() + renewMs)
    return `is valid only until ${end.toISOString().slice(0, 10)}`
  const isAuthority = found.subject === found.issuer
  return found.raw.includes(isAuthority ? keyUsage : authorityKeyIdentifier)
    ? undefined
    : 'fails the checks of strict clients, such as Python 3.13'
}

/** Puts the authority's certificate into a text, in place of those with the key of `former`. */
export function withAuthority(
  text: string,
  authority: string,
  former = new X509Certificate(authority),
): string {
  const { publicKey } = former
  const renewed = text.replaceAll(
    /-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g,
    (found) => (new X509Certificate(found).publicKey.equals(publicKey) ? authority.trim() : found),
  )
  return renewed.includes(authority.trim()) ? renewed : authority + renewed
}

function read({ certificate }: CertificateFiles): X509Certificate | undefined {
  return existsSync(certificate) ? new X509Certificate(readFileSync(certificate)) : undefined
}

/** The key is on the disk before its certificate, which would be useless without it. */
function requestWithNewKey(name: string, key: string): string {
  const request = openssl(['req', '-new', ...subject(name), ...newKey, '-keyout', key])
  syncToDisk(key)
  return request
}

function subject(name: string): string[] {
  return ['-subj', `/CN=${name.slice(0, commonNameMax)}`]
}

/**
 * A certificate that is valid since yesterday, because the clocks of other hosts may be behind.
 * Before OpenSSL 3.4, only `ca` can set that date.
 */
function sign(
  request: string,
  signer: readonly string[],
  validDays: number,
  extensions: readonly string[],
): string {
  const start = new Date(Date.now() - dayMs).toISOString().replaceAll(/^20|[-:T]|\.\d+/g, '')
  const terms = ['-startdate', start, '-days', String(validDays), '-extensions', 'extensions']
  const plain = ['-batch', '-notext', '-preserveDN', '-md', 'sha256', '-outdir', '.']
  return openssl(['ca', '-in', 'request', ...signer, ...terms, ...plain], {
    request,
    serial: `${crypto.randomUUID().replaceAll('-', '')}\n`,
    database: '',
    settings: `${settings}[extensions]\n${extensions.join('\n')}\n`,
  })
}

/** Used in place of the host's configuration, which may add or lack extensions. */
const settings = `[req]
distinguished_name = name
[name]
[ca]
default_ca = authority
[authority]
database = database
serial = serial
policy = policy
[policy]
commonName = supplied
`

/**
 * Runs the program in a temporary directory with these files, and returns its output.
 * @throws Error with the program's message; its `code` is ENOENT if the program is missing
 */
function openssl(args: readonly string[], files: Readonly<Record<string, string>> = {}): string {
  const cwd = mkdtempSync(join(tmpdir(), 'meseta-certificate-'))
  try {
    for (const [name, text] of Object.entries({ settings, ...files }))
      writeFileSync(join(cwd, name), text)
    const env = { ...process.env, OPENSSL_CONF: join(cwd, 'settings') }
    return execFileSync('openssl', args, { cwd, env, stdio: 'pipe', encoding: 'utf8' })
  } finally {
    rmSync(cwd, { recursive: true, force: true })
  }
}
