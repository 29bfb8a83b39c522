/**
 * Certificates for brokers, created by the program `openssl`, because Node's own library can only
 * read them.
 */
import { execFileSync } from 'node:child_process'
import { X509Certificate } from 'node:crypto'
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { isIP } from 'node:net'

const newKey = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:prime256v1', '-nodes']
/**
 * `meseta security init` renews the brokers' certificates. The authority's is part of all
 * credentials, so it has to last.
 */
const days = { broker: ['-days', '3650'], authority: ['-days', '10950'] }
/** RFC 5280 allows no longer name. */
const commonNameMax = 64
/** How long before it expires a certificate is renewed. */
const renewMs = 60 * 86_400_000

/** Files of an authority: its certificate, which is public, and its key. */
export interface CertificateFiles {
  readonly certificate: string
  readonly key: string
}

export function makeAuthority({ certificate, key }: CertificateFiles, name: string): void {
  const subject = ['-subj', `/CN=${name.slice(0, commonNameMax)}`]
  openssl([
    'req',
    '-x509',
    ...days.authority,
    ...subject,
    ...newKey,
    '-keyout',
    key,
    '-out',
    certificate,
  ])
}

/** @param hosts names and IP addresses by which clients reach the server */
export function makeCertificate(
  authority: CertificateFiles,
  files: CertificateFiles,
  hosts: readonly string[],
): void {
  const request = `${files.certificate}.csr`
  const extensions = `${files.certificate}.ext`
  const names = hosts.map((host) => `${isIP(host) === 0 ? 'DNS' : 'IP'}:${host}`)
  const subject = ['-subj', `/CN=${hosts[0]?.slice(0, commonNameMax)}`]
  try {
    openssl(['req', ...subject, ...newKey, '-keyout', files.key, '-out', request])
    // `clientAuth`, because brokers also present it when they connect to each other.
    writeFileSync(
      extensions,
      `subjectAltName=${names.join(',')}\nextendedKeyUsage=serverAuth,clientAuth\n`,
    )
    const signer = ['-CA', authority.certificate, '-CAkey', authority.key, '-set_serial', serial()]
    const out = ['-extfile', extensions, '-out', files.certificate]
    openssl(['x509', '-req', '-in', request, ...signer, ...days.broker, ...out])
  } finally {
    for (const file of [request, extensions]) rmSync(file, { force: true })
  }
}

/** Whether there is a certificate for this host that does not expire soon. */
export function isCertified({ certificate }: CertificateFiles, host: string, now: Date): boolean {
  if (!existsSync(certificate)) return false
  const found = new X509Certificate(readFileSync(certificate))
  const isFor = isIP(host) === 0 ? found.checkHost(host) : found.checkIP(host)
  return isFor !== undefined && Date.parse(found.validTo) > now.getTime() + renewMs
}

function serial(): string {
  return `0x${crypto.randomUUID().replaceAll('-', '')}`
}

/** @throws Error with the program's message; its `code` is ENOENT if the program is missing */
function openssl(args: readonly string[]): void {
  execFileSync('openssl', args, { stdio: ['ignore', 'ignore', 'pipe'], encoding: 'utf8' })
}
