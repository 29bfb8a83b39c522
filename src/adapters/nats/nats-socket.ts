/**
 * Opens the socket to a broker, up to its greeting (the INFO line) and the TLS handshake.
 *
 * Most brokers greet first and then begin TLS. With `handshake_first`, or behind a proxy that ends
 * TLS, they wait for the handshake instead. The client finds that out by itself: if the broker stays
 * silent, it begins the handshake.
 */
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { connect, isIP, type Socket } from 'node:net'
import { checkServerIdentity, connect as connectTls, type TLSSocket } from 'node:tls'
import { afterInput } from '../system/timers.ts'

/** `ca` is the text of certificates; the others are paths, which are read at each attempt. */
export interface TlsSettings {
  readonly ca?: string
  readonly caFile?: string
  readonly certFile?: string
  readonly keyFile?: string
}

export interface SocketOptions {
  readonly host: string
  readonly port: number
  /** The broker's certificate must be valid for one of these. */
  readonly names: readonly string[]
  /** If present, a broker without TLS is refused. */
  readonly tls: TlsSettings | undefined
  readonly timeouts: Timeouts
}

/** All count from the start of an attempt. */
export interface Timeouts {
  /** Until the port accepts the connection. */
  readonly acceptMs: number
  /** Until the broker answers. The kernel also accepts connections for one that is frozen. */
  readonly greetingMs: number
  /** Until the login is complete. The caller enforces this one. */
  readonly attemptMs: number
}

/** A failure after the port has accepted the connection. */
export class HandshakeError extends Error {
  /** `NO_GREETING`: it said nothing. `NO_LOGIN`: it greeted, and then hung up or fell silent. */
  readonly code: 'NO_GREETING' | 'NO_LOGIN' | 'REFUSED'

  constructor(code: HandshakeError['code'], message: string) {
    super(message)
    this.code = code
  }
}

/** How long a broker that is known to use TLS has for its greeting. */
const GREETING_MS = 300
/** Addresses of brokers that were found to expect the handshake first. */
const handshakeFirst = new Set<string>()

/** A socket's own `errored` lacks the alerts of TLS. */
const firstErrors = new WeakMap<Socket, Error>()

interface Opened {
  readonly socket: Socket
  readonly greeting: Buffer
}

/** One attempt to connect. */
export class BrokerSocket {
  readonly #options: SocketOptions
  readonly #aborter = new AbortController()
  #socket: Socket | undefined
  #stage: 'dialling' | 'connected' | 'answered' = 'dialling'

  constructor(options: SocketOptions) {
    this.#options = options
  }

  /** Resolves with the socket and what has been read from it. */
  open(): Promise<Opened> {
    const { acceptMs, greetingMs } = this.#options.timeouts
    return new Promise((resolve, reject) => {
      const giveUp = (error: Error) => {
        reject(error)
        this.close()
      }
      const timers = [
        afterInput(acceptMs, () => {
          if (this.#stage === 'dialling')
            giveUp(Object.assign(new Error('TIMEOUT'), { code: 'TIMEOUT' }))
        }),
        afterInput(greetingMs, () => {
          if (this.#stage === 'connected')
            giveUp(new HandshakeError('NO_GREETING', silence(greetingMs)))
        }),
      ]
      this.#open()
        .then(resolve, reject)
        .finally(() => timers.forEach(clearTimeout))
    })
  }

  async #open(): Promise<Opened> {
    const { host, port, tls, timeouts } = this.#options
    const address = `${host}:${port}`
    // Without a sign of TLS, a handshake is the last resort: it spoils the attempt at a slow broker.
    const patienceMs = tls === undefined ? 0.75 * timeouts.greetingMs : GREETING_MS
    let socket = await this.#dial()
    if (handshakeFirst.delete(address) || (await isSilent(socket, patienceMs))) {
      const secure = await this.#secure(socket).catch((error: NodeJS.ErrnoException) => {
        if (!isPlainText(error)) throw error
      })
      if (secure !== undefined) {
        this.#stage = 'answered'
        handshakeFirst.add(address)
        return { socket: secure, greeting: await readLine(secure) }
      }
      // Its greeting was only late.
      socket = await this.#dial()
    }
    const greeting = await readLine(socket)
    this.#stage = 'answered'
    return { socket: this.#wantsTls(greeting) ? await this.#secure(socket) : socket, greeting }
  }

  /** Ends the attempt. */
  close(): void {
    this.#aborter.abort()
    this.#socket?.destroy()
  }

  /** A broker that has answered is not absent, whatever the error of the socket says. */
  explain(error: Error): Error {
    const { code = '' } = error as NodeJS.ErrnoException
    const isTimeout = code === 'TIMEOUT'
    if (this.#stage === 'dialling' || !(isTimeout || /^(?:ECONNRESET|EPIPE)$/.test(code)))
      return error
    const what = isTimeout ? silence(this.#options.timeouts.attemptMs) : 'it hung up'
    return new HandshakeError(this.#stage === 'connected' ? 'NO_GREETING' : 'NO_LOGIN', what)
  }

  async #dial(): Promise<Socket> {
    const { host, port } = this.#options
    const socket = this.#keep(connectTo(host, port))
    await once(socket, 'connect', { signal: this.#aborter.signal }).catch((error) => {
      // With several addresses for a name, Node reports one error for each.
      throw error instanceof AggregateError ? error.errors.at(-1) : error
    })
    this.#stage = 'connected'
    return socket
  }

  async #secure(socket: Socket): Promise<TLSSocket> {
    if (socket.destroyed) throw hungUp(socket)
    const { names, tls: { ca, caFile, certFile, keyFile } = {} } = this.#options
    const read = (path: string | undefined) => (path === undefined ? path : readFileSync(path))
    const secure = connectTls({
      socket,
      ca: read(caFile) ?? ca,
      cert: read(certFile),
      key: read(keyFile),
      servername: names.find((name) => isIP(name) === 0) ?? '',
      checkServerIdentity(_, certificate) {
        const problems = names.map((name) => checkServerIdentity(name, certificate))
        return problems.includes(undefined) ? undefined : problems[0]
      },
    })
    await once(this.#keep(secure), 'secureConnect', { signal: this.#aborter.signal })
    return secure
  }

  #keep(socket: Socket): Socket {
    this.#socket = socket
    if (this.#aborter.signal.aborted) socket.destroy()
    return socket.on('error', (error) => firstErrors.has(socket) || firstErrors.set(socket, error))
  }

  /** @throws HandshakeError if the two sides do not fit */
  #wantsTls(greeting: Buffer): boolean {
    const { tls } = this.#options
    const refuse = (why: string) => new HandshakeError('REFUSED', why)
    const { tls_required, tls_available, tls_verify } = infoIn(greeting)
    const [, next = ''] = greeting.toString().split('\r\n')
    if (next.startsWith('-ERR ')) throw refuse(next.slice('-ERR '.length).replaceAll("'", ''))
    const hasTls = Boolean(tls_required || tls_available)
    if (tls !== undefined && !hasTls) throw refuse('it does not offer TLS')
    if (tls_verify && tls_required && tls?.certFile === undefined)
      throw refuse('it requires a client certificate')
    return hasTls
  }
}

/** All plain sockets read into this, and copy what they have read. Node would allocate 64 KiB for each read. */
const readBuffer = new Uint8Array(64 * 1024)

function connectTo(host: string, port: number): Socket {
  const callback = (length: number): boolean => {
    socket.push(Buffer.from(readBuffer.subarray(0, length)))
    return true
  }
  const socket = connect({ host, port, noDelay: true, onread: { buffer: readBuffer, callback } })
  return socket
}

/** The fields of a broker's INFO line that matter before the login. */
export interface Greeting {
  readonly server_name: string
  readonly host: string
  readonly port: number
  readonly connect_urls?: readonly string[]
  readonly tls_required?: boolean
  readonly tls_available?: boolean
  readonly tls_verify?: boolean
}

/** @throws HandshakeError */
export function infoIn(greeting: Buffer): Greeting {
  const [line = ''] = greeting.toString().split('\r\n')
  const json = /^INFO\s+(\{.*\})\s*$/i.exec(line)?.[1]
  if (json !== undefined) return JSON.parse(json)
  throw new HandshakeError('REFUSED', 'it does not greet like a NATS server; check the port')
}

/** The error of a socket that has closed. */
export function hungUp(socket: Socket): Error {
  return firstErrors.get(socket) ?? Object.assign(new Error('it hung up'), { code: 'ECONNRESET' })
}

const silence = (ms: number) => `it was silent for ${ms} ms`

/** Whether nothing arrives for so long. Reads nothing. */
function isSilent(socket: Socket, ms: number): Promise<boolean> {
  return new Promise((resolve) => {
    const end = (silent: boolean) => {
      clearTimeout(timer)
      socket.off('readable', heard).off('close', heard)
      resolve(silent)
    }
    const heard = () => end(false)
    const timer = afterInput(ms, () => end(true))
    socket.on('readable', heard).on('close', heard)
  })
}

/** The first line, and whatever came with it. */
function readLine(socket: Socket): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    let bytes = Buffer.alloc(0)
    const fail = () => reject(hungUp(socket))
    const read = (chunk: Buffer) => {
      bytes = Buffer.concat([bytes, chunk])
      if (!bytes.includes('\n')) return
      socket.off('data', read).off('error', fail).off('close', fail)
      resolve(bytes)
    }
    if (socket.destroyed) fail()
    else socket.on('data', read).on('error', fail).on('close', fail).resume()
  })
}

/** OpenSSL's errors, by version, for bytes that are not TLS. */
function isPlainText({ code = '' }: NodeJS.ErrnoException): boolean {
  return /WRONG_VERSION_NUMBER|PACKET_LENGTH_TOO_LONG|RECORD_LAYER_FAILURE/.test(code)
}
