/** The files for TLS, as users give them in settings and variables. */
import { readFileSync } from 'node:fs'
import { createSecureContext } from 'node:tls'
import { TransportError } from '../../runtime/ports.ts'
import { certificatesIn } from './expiries.ts'
import { reasonOf } from './failures.ts'
import type { TlsSettings } from './nats-socket.ts'

/** Paths; empty or absent for none. */
export interface TlsFiles {
  readonly ca?: string | undefined
  readonly cert?: string | undefined
  readonly key?: string | undefined
}

/**
 * The option `tls` of a transport, if any file is given.
 * @throws TransportError `CONNECT_FAILED` if a file cannot be used
 */
export function tlsOption({ ca, cert, key }: TlsFiles): { readonly tls?: TlsSettings } {
  if (key && !cert)
    throw new TransportError('CONNECT_FAILED', `the key ${key} is given without its certificate`)
  if (!ca && !cert) return {}
  const keyFile = key || (cert as string)
  if (ca) check(`the authority ${ca}`, () => readCertificates(ca))
  if (cert) {
    check(`the client certificate ${cert} with the key in ${keyFile}`, () => {
      const text = readFileSync(keyFile, 'utf8')
      if (!text.includes('PRIVATE KEY-----')) throw new Error('there is no key in PEM format')
      if (text.includes('ENCRYPTED')) throw new Error('the key has a passphrase')
      createSecureContext({ cert: readCertificates(cert), key: text })
    })
  }
  return { tls: { ...(ca && { caFile: ca }), ...(cert && { certFile: cert, keyFile }) } }
}

function readCertificates(path: string): string {
  const found = certificatesIn(readFileSync(path, 'utf8'))
  if (found.length === 0) throw new Error('there is no certificate in PEM format')
  return found.join('\n')
}

function check(what: string, use: () => unknown): void {
  try {
    use()
  } catch (error) {
    throw new TransportError('CONNECT_FAILED', `${what} cannot be used: ${reasonOf(error)}`)
  }
}
