/**
 * Reads the secret of a route: a certificate, the certificates of its issuers, and its key, in PEM.
 * Each problem is the end of a sentence that begins with the secret, and quotes nothing of the key.
 */
import { createHash, createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto'
import { isIP } from 'node:net'
import { createSecureContext, type SecureContext } from 'node:tls'
import type { RouteTls } from '../../protocol/network/routes.ts'
import { err, ok, type Result } from '../../protocol/result.ts'
import { decodeText } from '../base/input/file-text.ts'

export interface Certificate extends NonNullable<RouteTls['certificate']> {
  /** The server's own certificate. */
  readonly leaf: X509Certificate
  /** The chain in the order that TLS prescribes, and then the key. */
  readonly pem: string
  readonly context: SecureContext
  /** The secret does not begin with the server's own certificate. */
  readonly isReordered: boolean
}

const DAY_SECONDS = 86_400
/** A certificate is reported this long before it expires, or in the last quarter of a short life. */
const DUE_SECONDS = 14 * DAY_SECONDS

interface Block {
  readonly label: string
  readonly body: string
}

export function readCertificate(value: Uint8Array): Result<Certificate> {
  const text = decodeText(value)
  if (!text.ok || !text.value.includes('-----BEGIN '))
    return err('is not in PEM format; it needs the certificate chain and the key as text')
  // Files that were joined may lack a line break, or have a byte-order mark, between them.
  const found = text.value.matchAll(
    /-----BEGIN ([A-Z\d ]+)-----((?:[^-]|-(?!-))*)-----END \1-----/g,
  )
  const blocks = [...found].map(([, label = '', body = '']): Block => ({ label, body }))
  if (blocks.length < text.value.split('-----BEGIN ').length - 1)
    return err('is cut off: a BEGIN line has no END line')
  const chain = certificatesIn(blocks)
  if (!chain.ok) return chain
  const key = keyIn(blocks)
  return key.ok ? assemble(chain.value, key.value) : key
}

function certificatesIn(blocks: readonly Block[]): Result<X509Certificate[]> {
  const own = blocks.filter(({ label }) => label === 'CERTIFICATE')
  if (own.length === 0) return err('has no certificate; it needs both the chain and the key')
  try {
    return ok(own.map((block) => new X509Certificate(pemOf(block))))
  } catch {
    return err('has a damaged certificate')
  }
}

function keyIn(blocks: readonly Block[]): Result<KeyObject> {
  const [block, other] = blocks.filter(({ label }) => label.endsWith('PRIVATE KEY'))
  if (block === undefined) return err('has no private key; it needs both the chain and the key')
  if (other !== undefined) return err('has more than one private key')
  if (block.label.startsWith('ENCRYPTED') || block.body.includes(',ENCRYPTED'))
    return err('has a key with a passphrase; remove that with "openssl pkey"')
  try {
    return ok(createPrivateKey(pemOf(block)))
  } catch {
    return err('has a damaged private key')
  }
}

/** Whatever indentation and line breaks it had. */
function pemOf({ label, body }: Block): string {
  const lines = body.replaceAll(/\s/g, '').replaceAll(/.{1,64}/g, '$&\n')
  return `-----BEGIN ${label}-----\n${lines}-----END ${label}-----\n`
}

function assemble(given: readonly X509Certificate[], key: KeyObject): Result<Certificate> {
  const own = given.filter((each) => each.checkPrivateKey(key))
  const [leaf] = own.sort((a, b) => Date.parse(b.validTo) - Date.parse(a.validTo))
  if (leaf === undefined) return err('has a key that does not match its certificate')
  const chain = new Set([leaf])
  // A set also visits what is added meanwhile.
  for (const last of chain) {
    const issuer = given.find((each) => !chain.has(each) && last.checkIssued(each))
    if (issuer !== undefined) chain.add(issuer)
  }
  for (const each of given) if (!own.includes(each)) chain.add(each)
  const chainPem = [...chain].join('')
  const pem = chainPem + key.export({ type: 'pkcs8', format: 'pem' }).toString()
  try {
    return ok({
      sha256: createHash('sha256').update(chainPem).digest('hex'),
      not_before: Date.parse(leaf.validFrom) / 1000,
      not_after: Date.parse(leaf.validTo) / 1000,
      leaf,
      pem,
      context: createSecureContext({ cert: pem, key: pem }),
      isReordered: given[0] !== leaf,
    })
  } catch (error) {
    const { reason, message } = error as Error & { readonly reason?: string }
    return err(`is refused by OpenSSL: ${reason ?? message}`)
  }
}

/** Whether a client that trusts its issuer accepts it. @param host undefined: whatever its name */
export function isValidFor(
  certificate: Certificate,
  host: string | undefined,
  nowMs: number,
): boolean {
  const { not_before, not_after } = certificate
  const isCurrent = not_before * 1000 <= nowMs && nowMs <= not_after * 1000
  return isCurrent && (host === undefined || covers(certificate, host))
}

/** @param host of a route; a wildcard needs the same wildcard in the certificate */
function covers({ leaf }: Certificate, host: string): boolean {
  if (isIP(host) !== 0) return leaf.checkIP(host) !== undefined
  const name = host.replace('*', 'any-name-at-all')
  return leaf.checkHost(name, { partialWildcards: false }) !== undefined
}

/** What everybody may know about the secret of a route with these hosts. */
export function describeCertificate(
  secret: string,
  read: Result<Certificate>,
  hosts: readonly string[],
): RouteTls {
  if (!read.ok) return { secret, problems: [read.error] }
  const { sha256, not_before, not_after, leaf, isReordered } = read.value
  const uncovered = hosts.filter((host) => !covers(read.value, host))
  const names = leaf.subjectAltName?.replaceAll(/DNS:|IP Address:/g, '') ?? leaf.subject ?? ''
  const problems: string[] = []
  if (uncovered.length > 0)
    problems.push(
      `has a certificate for ${names.replaceAll(/\p{Cc}/gu, ' ')}, not for ${uncovered.join(', ')}`,
    )
  if (isReordered)
    problems.push("has its chain in the wrong order; proxies put the server's certificate first")
  return {
    secret,
    certificate: { sha256, not_before, not_after },
    ...(problems.length > 0 && { problems }),
  }
}

/** Whole sentences about all that is wrong at this time. */
export function certificateWarnings(tls: RouteTls | undefined, nowMs: number): string[] {
  if (tls === undefined) return []
  const { secret, certificate, problems = [] } = tls
  const late = certificate && dateProblem(certificate, nowMs / 1000)
  return [...problems, ...(late ? [`has a certificate that ${late}`] : [])].map(
    (problem) => `the secret ${secret} ${problem}`,
  )
}

function dateProblem(
  { not_before, not_after }: Pick<Certificate, 'not_before' | 'not_after'>,
  now: number,
): string | undefined {
  const date = (seconds: number) => new Date(seconds * 1000).toISOString().replace('.000', '')
  if (now > not_after) return `expired on ${date(not_after)}`
  if (now < not_before) return `is not valid before ${date(not_before)}`
  const isDue = not_after - now < Math.min(DUE_SECONDS, (not_after - not_before) / 4)
  return isDue ? `expires on ${date(not_after)}` : undefined
}
