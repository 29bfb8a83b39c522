/** The certificate of a gateway. Renewed files are noticed while it runs. */
import { MesetaError } from '../../../protocol/errors.ts'
import type { Context, Disk } from '../../../src/runtime/index.ts'
import type { HttpListener, HttpTls } from '../../../src/runtime/ports.ts'
import type { GatewayOptions } from '../options.ts'

const checkMs = 10_000

type Files = Pick<GatewayOptions, 'tls_cert' | 'tls_key'>

/**
 * Undefined: no TLS.
 * @throws MesetaError USAGE
 */
export async function readTls(
  { tls_cert, tls_key }: Files,
  disk: Pick<Disk, 'readFile'>,
): Promise<HttpTls | undefined> {
  if (tls_cert === '' && tls_key === '') return undefined
  const read = async (flag: string, path: string, other: string) => {
    if (path === '')
      throw new MesetaError('USAGE', { problem: `${flag}: is missing beside ${other}` })
    try {
      return new TextDecoder().decode(await disk.readFile(path))
    } catch (error) {
      throw new MesetaError('USAGE', { problem: `${flag}: ${(error as Error).message}` })
    }
  }
  return {
    cert: await read('--tls-cert', tls_cert, '--tls-key'),
    key: await read('--tls-key', tls_key, '--tls-cert'),
  }
}

/**
 * Passes a renewed certificate to the listeners. An invalid one is reported, and changes nothing.
 */
export function renewTls(
  options: Files,
  present: HttpTls,
  listeners: () => readonly HttpListener[],
  cx: Context,
): void {
  const again = (next: HttpTls) =>
    cx.after('tls', checkMs, () => renewTls(options, next, listeners, cx))
  cx.job(
    () => readTls(options, cx.ports.disk),
    (outcome) => {
      const next = outcome.ok ? outcome.value : undefined
      if (next === undefined) {
        cx.log('warn', 'could not read the certificate; the previous one stays in use')
        return again(present)
      }
      if (next.cert === present.cert && next.key === present.key) return again(present)
      try {
        for (const listener of listeners()) listener.renew(next)
        cx.log('info', 'serving with a renewed certificate')
      } catch (error) {
        // Perhaps only one of the files has been replaced so far.
        cx.log('warn', 'could not use the renewed certificate', { error: String(error) })
        return again(present)
      }
      again(next)
    },
  )
}
