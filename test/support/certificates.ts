/** Certificates for tests: an authority, and server certificates for given names. */
import { execFileSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'

export interface Authority {
  /** Path of the authority's own certificate. */
  readonly caFile: string
  /** Creates a certificate for alternative names such as `IP:127.0.0.1` or `DNS:localhost`. */
  issue(names: string, days?: number): { readonly certFile: string; readonly keyFile: string }
}

const newKey = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:prime256v1', '-nodes']

/** Keeps all files in the directory. Requires the program `openssl`. */
export function certificateAuthority(directory: string): Authority {
  const run = (args: readonly string[]) => execFileSync('openssl', args, { stdio: 'pipe' })
  const caFile = join(directory, 'ca.pem')
  const caKey = join(directory, 'ca-key.pem')
  const self = ['-x509', '-days', '2', '-subj', '/CN=authority of a test']
  run(['req', ...self, ...newKey, '-keyout', caKey, '-out', caFile])
  let count = 0
  return {
    caFile,
    issue(names, days = 2) {
      const base = join(directory, `server-${count++}`)
      const certFile = `${base}.pem`
      const keyFile = `${base}-key.pem`
      const request = `${base}.csr`
      run(['req', '-subj', '/CN=server of a test', ...newKey, '-keyout', keyFile, '-out', request])
      writeFileSync(`${base}.ext`, `subjectAltName=${names}\n`)
      const signed = ['-CA', caFile, '-CAkey', caKey, '-CAcreateserial', '-days', String(days)]
      run(['x509', '-req', '-in', request, ...signed, '-extfile', `${base}.ext`, '-out', certFile])
      return { certFile, keyFile }
    },
  }
}
