/**
 * Writes certificates, which Node's library can only read. They have the extensions that RFC 5280
 * requires, which strict clients check.
 *
 * `@peculiar/asn1-x509` encodes them, and Node signs. The generator of `@peculiar/x509` would do both,
 * but only asynchronously, and an authority changes its files synchronously, under a lock.
 */
import {
  createHash,
  createPublicKey,
  type KeyObject,
  randomBytes,
  sign,
  X509Certificate,
} from 'node:crypto'
import { isIP } from 'node:net'
import type * as Asn1 from '@peculiar/asn1-schema'
import type * as X509 from '@peculiar/asn1-x509'
import { loadAsn1, loadX509 } from '../../adapters/on-demand.cjs'

/** A certificate and its private key. */
export interface Signer {
  readonly certificate: X509Certificate
  readonly key: KeyObject
}

const asn1 = () => loadAsn1() as typeof Asn1
const x509 = () => loadX509() as typeof X509

/** The authority's certificate is part of all credentials, so it has to last. */
const days = { broker: 3650, authority: 10_950 }
const dayMs = 86_400_000
const commonName = '2.5.4.3'
/** RFC 5280 allows no longer name. */
const commonNameMax = 64
/** Signatures over SHA-256, by the type of the key: RFC 5758, 3.2 and RFC 4055, 5. */
const algorithms: Readonly<Record<string, Partial<X509.AlgorithmIdentifier>>> = {
  ec: { algorithm: '1.2.840.10045.4.3.2' },
  rsa: { algorithm: '1.2.840.113549.1.1.11', parameters: null },
}

/**
 * An authority's own certificate, in PEM.
 * @param name a text, or a former certificate whose name it keeps byte for byte
 */
export function authorityCertificate(name: string | X509Certificate, key: KeyObject): string {
  const x = x509()
  const subject = typeof name === 'string' ? nameOf(name) : contentOf(name).subject
  const subjectPublicKeyInfo = publicKeyOf(key)
  const usage = new x.KeyUsage(x.KeyUsageFlags.keyCertSign | x.KeyUsageFlags.cRLSign)
  const identifier = new x.SubjectKeyIdentifier(identifierOf(subjectPublicKeyInfo))
  const extensions = [
    critical(x.id_ce_basicConstraints, new x.BasicConstraints({ cA: true })),
    critical(x.id_ce_keyUsage, usage),
    extension(x.id_ce_subjectKeyIdentifier, identifier),
  ]
  return signed({ subject, issuer: subject, subjectPublicKeyInfo, extensions }, days.authority, key)
}

/**
 * A broker's certificate, in PEM.
 * @param hosts names and IP addresses. The first one is also its name
 */
export function brokerCertificate(
  hosts: readonly string[],
  key: KeyObject,
  authority: Signer,
): string {
  const x = x509()
  const issuer = contentOf(authority.certificate)
  const subjectPublicKeyInfo = publicKeyOf(key)
  const names = hosts.map(
    (host) => new x.GeneralName(isIP(host) === 0 ? { dNSName: host } : { iPAddress: host }),
  )
  // Brokers also present it when they connect to each other.
  const purposes = new x.ExtendedKeyUsage([x.id_kp_serverAuth, x.id_kp_clientAuth])
  const identifier = new x.SubjectKeyIdentifier(identifierOf(subjectPublicKeyInfo))
  const keyIdentifier = statedIdentifierOf(issuer)
  const extensions = [
    critical(x.id_ce_basicConstraints, new x.BasicConstraints({ cA: false })),
    critical(x.id_ce_keyUsage, new x.KeyUsage(x.KeyUsageFlags.digitalSignature)),
    extension(x.id_ce_extKeyUsage, purposes),
    extension(x.id_ce_subjectKeyIdentifier, identifier),
    extension(x.id_ce_authorityKeyIdentifier, new x.AuthorityKeyIdentifier({ keyIdentifier })),
    extension(x.id_ce_subjectAltName, new x.SubjectAlternativeName(names)),
  ]
  const subject = nameOf(hosts[0] ?? '')
  const content = { subject, issuer: issuer.subject, subjectPublicKeyInfo, extensions }
  return signed(content, days.broker, authority.key)
}

interface Content extends Pick<X509.TBSCertificate, 'subject' | 'issuer' | 'subjectPublicKeyInfo'> {
  readonly extensions: X509.Extension[]
}

function signed(content: Content, validDays: number, key: KeyObject): string {
  const { AlgorithmIdentifier, Certificate, Extensions, TBSCertificate, Validity, Version } = x509()
  const algorithm = algorithms[key.asymmetricKeyType ?? '']
  if (algorithm === undefined) throw new Error('the key of an authority must be an EC or RSA key')
  const signatureAlgorithm = new AlgorithmIdentifier(algorithm)
  const tbsCertificate = new TBSCertificate({
    ...content,
    version: Version.v3,
    // The first byte keeps the number positive, and its encoding minimal.
    serialNumber: Uint8Array.of(1, ...randomBytes(16)).buffer,
    signature: signatureAlgorithm,
    validity: new Validity({
      // The clocks of other hosts may be behind.
      notBefore: new Date(Date.now() - dayMs),
      notAfter: new Date(Date.now() + validDays * dayMs),
    }),
    extensions: new Extensions(content.extensions),
  })
  const signatureValue = Uint8Array.from(sign('sha256', derOf(tbsCertificate), key)).buffer
  const certificate = new Certificate({ tbsCertificate, signatureAlgorithm, signatureValue })
  return new X509Certificate(derOf(certificate)).toString()
}

function nameOf(text: string): X509.Name {
  const { AttributeTypeAndValue, AttributeValue, Name, RelativeDistinguishedName } = x509()
  const value = new AttributeValue({ utf8String: text.slice(0, commonNameMax) })
  const attribute = new AttributeTypeAndValue({ type: commonName, value })
  return new Name([new RelativeDistinguishedName([attribute])])
}

function publicKeyOf(key: KeyObject): X509.SubjectPublicKeyInfo {
  const der = createPublicKey(key).export({ type: 'spki', format: 'der' })
  return asn1().AsnConvert.parse(der, x509().SubjectPublicKeyInfo)
}

/** The first method of RFC 5280, 4.2.1.2. Stored certificates have it, so a renewal must not change it. */
function identifierOf({ subjectPublicKey }: X509.SubjectPublicKeyInfo): Uint8Array {
  return createHash('sha1').update(new Uint8Array(subjectPublicKey)).digest()
}

/** Clients look for the issuer by the identifier in its certificate, however that was derived. */
function statedIdentifierOf(issuer: X509.TBSCertificate): X509.KeyIdentifier {
  const { id_ce_subjectKeyIdentifier, KeyIdentifier } = x509()
  const stated = issuer.extensions?.find(({ extnID }) => extnID === id_ce_subjectKeyIdentifier)
  if (stated === undefined) return new KeyIdentifier(identifierOf(issuer.subjectPublicKeyInfo))
  return asn1().AsnConvert.parse(stated.extnValue, KeyIdentifier)
}

function contentOf({ raw }: X509Certificate): X509.TBSCertificate {
  return asn1().AsnConvert.parse(raw, x509().Certificate).tbsCertificate
}

function extension(extnID: string, value: object): X509.Extension {
  const { Extension } = x509()
  const { OctetString } = asn1()
  return new Extension({ extnID, extnValue: new OctetString(derOf(value)) })
}

function critical(extnID: string, value: object): X509.Extension {
  return Object.assign(extension(extnID, value), { critical: true })
}

function derOf(value: object): Uint8Array {
  return new Uint8Array(asn1().AsnConvert.serialize(value))
}
