/**
 * Certificates for brokers, created by the program `openssl`, because Node's own library can only
 * read them. They have the extensions that RFC 5280 requires, which strict clients check. A renewal
 * keeps the name and the key, so old and new certificates of brokers and authority work together.
 */
import { execFileSync } from 'node:child_process'
import { X509Certificate } from 'node:crypto'
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { isIP } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { rewrite } from './store.ts'

const newKey = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:prime256v1', '-nodes']
/** The authority's certificate is part of all credentials, so it has to last. */
const days = { broker: ['-days', '3650'], authority: ['-days', '10950'] }
/** RFC 5280 allows no longer name. */
const commonNameMax = 64
/** How long before it expires a certificate is renewed. */
const renewMs = 60 * 86_400_000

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

/** Files of an authority or a broker: its certificate, which is public, and its key. */
export interface CertificateFiles {
  readonly certificate: string
  readonly key: string
}

export function makeAuthority({ certificate, key }: CertificateFiles, name: string): void {
  const request = openssl(['req', '-new', ...subject(name), ...newKey, '-keyout', key])
  const signing = ['x509', '-req', '-signkey', key, ...serial(), ...days.authority]
  rewrite(certificate, openssl(signing, request, ofAuthority))
}

export function renewAuthority({ certificate, key }: CertificateFiles): void {
  const signing = ['x509', '-clrext', '-signkey', key, ...serial(), ...days.authority]
  rewrite(certificate, openssl(signing, readFileSync(certificate, 'utf8'), ofAuthority))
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
  const former = existsSync(files.key) ? read(files) : undefined
  const names = new Set([
    ...hosts.map((host) => `${isIP(host) === 0 ? 'DNS' : 'IP'}:${host}`),
    ...(former?.subjectAltName?.replaceAll('IP Address:', 'IP:').match(/\b(?:DNS|IP):[^,]+/g) ??
      []),
  ])
  const key = former === undefined ? [...newKey, '-keyout', files.key] : ['-key', files.key]
  const request = openssl(['req', '-new', ...subject(hosts[0] ?? ''), ...key])
  const signer = ['-CA', authority.certificate, '-CAkey', authority.key, ...serial()]
  const extensions = [...ofBroker, `subjectAltName = ${[...names].join(', ')}`]
  rewrite(
    files.certificate,
    openssl(['x509', '-req', ...signer, ...days.broker], request, extensions),
  )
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
  const end = new Date(found.validTo)
  if (end.getTime() <= now.getTime() + renewMs)
    return `is valid only until ${end.toISOString().slice(0, 10)}`
  const isAuthority = found.subject === found.issuer
  return found.raw.includes(isAuthority ? keyUsage : authorityKeyIdentifier)
    ? undefined
    : 'fails the checks of strict clients, such as Python 3.13'
}

/** Puts the authority's certificate into a text, in place of its earlier ones. */
export function withAuthority(text: string, authority: string): string {
  const { publicKey } = new X509Certificate(authority)
  const renewed = text.replaceAll(
    /-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g,
    (found) => (new X509Certificate(found).publicKey.equals(publicKey) ? authority.trim() : found),
  )
  return renewed.includes(authority.trim()) ? renewed : authority + renewed
}

function read({ certificate }: CertificateFiles): X509Certificate | undefined {
  return existsSync(certificate) ? new X509Certificate(readFileSync(certificate)) : undefined
}

function subject(name: string): string[] {
  return ['-subj', `/CN=${name.slice(0, commonNameMax)}`]
}

function serial(): string[] {
  return ['-set_serial', `0x${crypto.randomUUID().replaceAll('-', '')}`]
}

/**
 * Returns the program's output. It reads a configuration of ours, because the host's may add or
 * lack extensions.
 * @throws Error with the program's message; its `code` is ENOENT if the program is missing
 */
function openssl(args: readonly string[], input = '', extensions: readonly string[] = []): string {
  const directory = mkdtempSync(join(tmpdir(), 'meseta-certificate-'))
  const file = join(directory, 'settings')
  try {
    writeFileSync(file, `${extensions.join('\n')}\n[req]\ndistinguished_name = name\n[name]\n`)
    const settings = [args[0] === 'req' ? '-config' : '-extfile', file]
    return execFileSync('openssl', [...args, ...settings], {
      input,
      stdio: 'pipe',
      encoding: 'utf8',
    })
  } finally {
    rmSync(directory, { recursive: true, force: true })
  }
}
