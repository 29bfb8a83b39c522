/** Keys and certificates that cost nothing. They have the relations of real ones, and no secrecy. */
import { crc32 } from 'node:zlib'
import type { SyncFiles } from '../../../../src/adapters/storage/sync-files.ts'
import { accountsOf } from '../../../../src/security/broker/accounts.ts'
import type {
  CertificateFiles,
  Certificates,
} from '../../../../src/security/broker/certificates.ts'
import type { NatsKeys } from '../../../../src/security/broker/keys.ts'
import type { KeyPorts } from '../../../../src/security/broker/ports.ts'
import { claimsOf } from '../../../../src/security/broker/tokens.ts'

export interface ModelCertificate {
  readonly key: string
  readonly issuer: string
  readonly hosts: readonly string[]
}

/** Begins the private key of an authority. */
export const secretMark = 'AUTHORITY-SECRET-'

export function readCertificate(text: string): ModelCertificate {
  const [mark, key = '', issuer = '', ...hosts] = text.split(' ')
  if (mark !== 'CERTIFICATE') throw new Error('not a certificate')
  return { key, issuer, hosts }
}

export function modelCryptography(files: SyncFiles, next: () => number): Omit<KeyPorts, 'files'> {
  const natsKeys: NatsKeys = {
    newSeed: (kind) => `S${kind[0]}${next()}`,
    keyOf: (seed) => ({
      getPublicKey: () => seed.slice(1),
      getSeed: () => Buffer.from(seed),
      sign: (input) => Buffer.from(signatureOf(seed.slice(1), input)),
    }),
    verify: (key, input, signature) =>
      Buffer.from(signature).toString() === signatureOf(key, input),
  }
  return {
    natsKeys,
    certificates: modelCertificates(files, next),
    entropy: {
      uuid: () => `id-${next()}`,
      hex: (bytes) =>
        next()
          .toString(16)
          .padStart(2 * bytes, '0'),
    },
    tokensOf(keys) {
      // Two spare accounts show as much as a hundred.
      const accounts = accountsOf({ ...keys, spare: keys.spare?.slice(0, 2) ?? [] }, natsKeys)
      const tokens = accounts.map(({ key, signingKeys, revocations }) => {
        const signers = signingKeys.map((each) => (typeof each === 'string' ? each : each.key))
        return [key, JSON.stringify({ signers, revocations })]
      })
      return {
        operator: natsKeys.keyOf(keys.operator).getPublicKey(),
        accounts: Object.fromEntries(tokens),
      }
    },
  }
}

/** Whether a broker with this `accounts.conf` admits the login in a `.creds` file. */
export function admitsLogin(accounts: string, credentials: string): boolean {
  const { iss, sub, iat, nats } = claimsOf(credentials) as {
    iss: string
    sub: string
    iat: number
    nats?: { issuer_account: string }
  }
  const token = accounts.split(`\n  ${nats?.issuer_account}: `)[1]?.split('\n', 1)[0]
  if (token === undefined) return false
  const { signers, revocations } = JSON.parse(token)
  return signers.includes(iss) && !(revocations[sub] >= iat)
}

function modelCertificates(files: SyncFiles, next: () => number): Certificates {
  const hostsOf = ({ certificate }: CertificateFiles) =>
    files.exists(certificate) ? readCertificate(files.read(certificate)).hosts : []
  return {
    makeAuthority({ certificate, key }) {
      const id = `K${next()}K`
      files.write(key, secretMark + id, 0o600)
      files.rewrite(certificate, `CERTIFICATE ${id} ${id}`)
    },
    makeCertificate(authority, own, hosts) {
      if (!files.exists(own.certificate) || !files.exists(own.key))
        files.write(own.key, `K${next()}K`, 0o600)
      const issuer = files.read(authority.key).slice(secretMark.length)
      const names = new Set([...hosts, ...hostsOf(own)])
      files.rewrite(
        own.certificate,
        ['CERTIFICATE', files.read(own.key), issuer, ...names].join(' '),
      )
    },
    isCurrent: (own, host) => hostsOf(own).includes(host),
    firstIn: (text) => readCertificate(text) && text,
    pinOf: (certificate) => readCertificate(certificate).key.padEnd(43, '_'),
    sign: (key, text) => signatureOf(key.slice(secretMark.length), text),
    verify: (certificate, text, signature) =>
      signature === signatureOf(readCertificate(certificate).key, text),
  }
}

const signatureOf = (key: string, data: string | Uint8Array) => `${key}-${crc32(data)}`
