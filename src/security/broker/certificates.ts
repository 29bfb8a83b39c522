/**
 * The certificates of an authority and its brokers, as files. A renewal keeps the name and the key,
 * so old and new certificates of brokers and authority work together.
 */
import {
  createHash,
  createPrivateKey,
  generateKeyPairSync,
  type KeyObject,
  sign as signData,
  verify as verifyData,
  X509Certificate,
} from 'node:crypto'
import { existsSync, readFileSync } from 'node:fs'
import { isIP, isIPv6, SocketAddress } from 'node:net'
import { rewrite } from '../../adapters/storage/whole-file.ts'
import { authorityCertificate, brokerCertificate, type Signer } from './x509.ts'

/** How long before it expires a certificate is renewed. */
const renewMs = 60 * 86_400_000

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
  rewrite(certificate, authorityCertificate(name, writeNewKey(key)))
}

export function renewAuthority(files: CertificateFiles): void {
  const { certificate, key } = signerOf(files)
  rewrite(files.certificate, authorityCertificate(certificate, key))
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
  const formerHosts = former?.subjectAltName?.match(/(?<=\b(?:DNS|IP Address):)[^,]+/g) ?? []
  // Node prints an IPv6 address in full, so the two lists may spell it differently.
  const names = new Set([...hosts, ...formerHosts].map(canonical))
  const signer = signerOf(authority)
  const key =
    former === undefined || !existsSync(files.key)
      ? writeNewKey(files.key)
      : createPrivateKey(readFileSync(files.key))
  rewrite(files.certificate, brokerCertificate([...names], key, signer))
}

function canonical(host: string): string {
  return isIPv6(host) ? new SocketAddress({ address: host, family: 'ipv6' }).address : host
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
  const start = new Date(found.validFrom)
  const end = new Date(found.validTo)
  // It was made while the clock was ahead. Certificates are dated by this clock, not by `now`.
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
function writeNewKey(path: string): KeyObject {
  const { privateKey } = generateKeyPairSync('ec', {
    namedCurve: 'prime256v1',
    publicKeyEncoding: { type: 'spki', format: 'pem' },
    privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
  })
  rewrite(path, privateKey, 0o600)
  return createPrivateKey(privateKey)
}

/** @throws Error if the key is not that of the certificate, because no client would accept what it signs */
function signerOf(files: CertificateFiles): Signer {
  const certificate = new X509Certificate(readFileSync(files.certificate))
  const key = createPrivateKey(readFileSync(files.key))
  if (!certificate.checkPrivateKey(key))
    throw new Error(
      `${files.key} is not the key of ${files.certificate}; restore both from a backup`,
    )
  return { certificate, key }
}
