/** Gets the certificates that routes name from the scheduler. They stay in memory. */
import type { Reply } from '../../protocol/schemas/message.ts'
import { GetCertificate } from '../../protocol/work/certificates.ts'
import { certificateWarnings, readCertificate } from '../../src/proxy/certificate.ts'
import type { ProxyServer } from '../../src/proxy/server.ts'
import type { Context } from '../../src/runtime/index.ts'
import { Recipient } from '../../src/security/secrets/envelope.ts'
import type { AskScheduler } from './requests.ts'

const ASK_AGAIN_MS = 1000
/** Requests under way. A proxy that starts may need thousands of certificates. */
const ASKING_MAX = 16

type Answer = Partial<Reply<typeof GetCertificate>> & {
  readonly error?: { readonly code: string; readonly message: string }
}

export class CertificateLoader {
  readonly #server: ProxyServer
  readonly #askScheduler: AskScheduler
  readonly #cx: Context
  readonly #recipient = new Recipient()
  /** By digest: those with a request under way, or with a pause after one. */
  readonly #asking = new Set<string>()
  /** By digest: why the last request failed. */
  readonly #failures = new Map<string, string>()
  /** What the log has been told. */
  #warnings = new Set<string>()

  constructor(server: ProxyServer, askScheduler: AskScheduler, cx: Context) {
    this.#askScheduler = askScheduler
    this.#server = server
    this.#cx = cx
  }

  /** Call this after each update of the server. */
  update(): void {
    const missing = this.#server.missingCertificates
    for (const sha256 of this.#failures.keys())
      if (!missing.includes(sha256)) this.#failures.delete(sha256)
    // Those that keep failing must not hold up the others.
    missing.sort((a, b) => Number(this.#failures.has(a)) - Number(this.#failures.has(b)))
    for (const sha256 of missing)
      if (this.#asking.size < ASKING_MAX && !this.#asking.has(sha256)) this.#ask(sha256)
    this.#warn()
  }

  #ask(sha256: string): void {
    const cx = this.#cx
    const get_certificate = { sha256, public_key: this.#recipient.publicKey }
    const done = () => {
      this.#asking.delete(sha256)
      this.update()
    }
    this.#asking.add(sha256)
    this.#askScheduler({ type: GetCertificate.name, get_certificate }, (answer) => {
      const problem = answer ? this.#take(sha256, answer as Answer) : 'no scheduler answers'
      if (problem === undefined) return done()
      this.#failures.set(sha256, problem)
      cx.after(`certificate ${sha256}`, ASK_AGAIN_MS, done)
    })
  }

  /** Returns the problem, if there is one. */
  #take(sha256: string, { get_certificate, error }: Answer): string | undefined {
    if (error?.code === 'DENIED') return `${error.message} A proxy needs a login of the role proxy.`
    const pem = get_certificate && this.#recipient.open(get_certificate)
    if (pem === undefined) return error?.message ?? 'the answer is damaged'
    const read = readCertificate(pem)
    if (!read.ok) return `it ${read.error}`
    if (read.value.sha256 !== sha256) return 'the answer has another certificate'
    this.#server.addCertificate(read.value)
    return undefined
  }

  /** Logs each problem when it appears. */
  #warn(): void {
    const warnings = new Set<string>()
    for (const { route } of this.#server.rules) {
      const { service, tls } = route
      for (const each of certificateWarnings(tls, this.#cx.now()))
        warnings.add(`${service}: ${each}`)
      const failure = this.#failures.get(tls?.certificate?.sha256 ?? '')
      if (failure) warnings.add(`${service}: could not get the secret ${tls?.secret}: ${failure}`)
    }
    for (const warning of warnings) if (!this.#warnings.has(warning)) this.#cx.log('warn', warning)
    this.#warnings = warnings
  }
}
