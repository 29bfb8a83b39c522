import { readFileSync } from 'node:fs'
import { request } from 'node:https'
import { readTls } from '../../../actors/gateway/http/tls.ts'
import { systemDisk } from '../../../src/adapters/storage/disk.ts'
import { systemHttp } from '../../../src/adapters/system/system-http.ts'
import { certificateAuthority } from '../../support/certificates.ts'
import { assert, suite } from '../../support/suite.ts'
import { temporaryDirectory } from '../../support/temp.ts'

const test = suite('http server with TLS')

/** What the server answers on a new connection, and until when its certificate is valid. */
function ask(port: number, ca: string): Promise<{ serial: string; status: number | undefined }> {
  return new Promise((resolve, reject) => {
    const asked = request({ host: '127.0.0.1', port, ca, agent: false }, (response) => {
      const { serialNumber } = (
        response.socket as import('node:tls').TLSSocket
      ).getPeerCertificate()
      resolve({ serial: serialNumber, status: response.statusCode })
      response.resume()
    })
    asked.on('error', reject).end()
  })
}

test('a renewed certificate is used without a restart, a broken one is refused', async () => {
  const authority = certificateAuthority(temporaryDirectory('certificates'))
  const ca = readFileSync(authority.caFile, 'utf8')
  const issue = async () => {
    const { certFile, keyFile } = authority.issue('IP:127.0.0.1')
    const tls = await readTls({ tls_cert: certFile, tls_key: keyFile }, systemDisk)
    return tls!
  }
  const first = await issue()
  const second = await issue()
  const limits = { headerBytesMax: 1000, connectionsMax: 10, tls: first }
  const address = { host: '127.0.0.1', port: 0 }
  const server = await systemHttp.listen(address, limits, () => new Response('ok'))
  const before = await ask(server.port, ca)
  assert.is(before.status, 200)

  assert.throws(() => server.renew({ cert: second.cert, key: first.key }), /key values mismatch/)
  assert.is((await ask(server.port, ca)).serial, before.serial)
  server.renew(second)
  assert.not((await ask(server.port, ca)).serial === before.serial)
  await server.close(0)
})

test('a certificate needs its key', async () => {
  const problem = (tls_cert: string, tls_key: string) =>
    readTls({ tls_cert, tls_key }, systemDisk).then(
      () => 'none',
      (error: Error) => error.message,
    )
  assert.is(await problem('', ''), 'none')
  assert.match(await problem('', 'key.pem'), '--tls-cert: is missing beside --tls-key')
  assert.match(await problem('/nowhere/cert.pem', 'key.pem'), /--tls-cert: .*nowhere/)
})

test.run()
