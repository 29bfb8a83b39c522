/**
 * Common deviations from HTTP that Node's parser rejects, and nginx passes. The repairs change a
 * head before the parser reads it, so the parser alone decides where a message ends. They apply only
 * if the faulty line arrives in the first piece of its message.
 */
import { isAscii } from 'node:buffer'
import type { IncomingMessage } from 'node:http'
import { Socket } from 'node:net'

/** Lets the requests of one connection have bytes above 127 in their target, such as raw UTF-8. */
export class RawTargets {
  readonly #client: Socket
  #latest: IncomingMessage | undefined
  #hidden: { readonly target: string; readonly masked: string } | undefined

  constructor(client: Socket) {
    this.#client = client
    client.prependListener('data', this.#mask)
  }

  /** Call this with each request, as soon as it is parsed. */
  restore(request: IncomingMessage): void {
    if (this.#hidden?.masked === request.url) request.url = this.#hidden?.target
    this.#hidden = undefined
    this.#latest = request
  }

  /** Call this when the parser lets go of the connection. */
  stop(): void {
    this.#client.off('data', this.#mask)
  }

  readonly #mask = (piece: Buffer): void => {
    // The piece begins with a part of a body.
    if (this.#latest?.complete === false) return
    const line = piece.subarray(0, piece.indexOf('\n') + 1)
    if (isAscii(line)) return
    const [, method, target] =
      /^([A-Z-]+ )([^ ]+) HTTP\/1\.[01]\r\n$/.exec(line.toString('latin1')) ?? []
    if (method === undefined || target === undefined) return
    const masked = target.replace(/[\x80-\xff]/g, '_')
    piece.write(masked, method.length, 'latin1')
    this.#hidden = { target, masked }
  }
}

/** Turns repetitions of the same `Content-Length` into a header that the proxy drops. */
export function maskRepeatedLength(piece: Buffer): void {
  const head = piece.toString('latin1', 0, piece.indexOf('\r\n\r\n') + 2)
  // Nearly every answer has at most one, and this is cheaper than the search below.
  if (!/\ncontent-length:.*\ncontent-length:/is.test(head)) return
  const [first, ...others] = head.matchAll(/(?<=\n)content-length:[ \t]*(\d+)[ \t]*(?=\r\n)/gi)
  // In a head with bare line feeds, the search may have run into the body.
  if (/\n\r?\n/.test(head)) return
  for (const { 0: line, 1: length, index } of others)
    if (length === first?.[1]) piece.write('Keep-Alive:'.padEnd(line.length), index, 'latin1')
}

/** Adds `Connection: upgrade` to a 101, without which Node does not hand over the connection. */
export class UpgradeSocket extends Socket {
  #isFirst = true

  override push(piece: Buffer | null): boolean {
    const isSwitch = this.#isFirst && piece?.toString('latin1', 0, 12) === 'HTTP/1.1 101'
    this.#isFirst = false
    const end = isSwitch ? (piece?.indexOf('\n') ?? -1) + 1 : 0
    if (piece === null || end === 0) return super.push(piece)
    const header = Buffer.from('Connection: upgrade\r\n')
    return super.push(Buffer.concat([piece.subarray(0, end), header, piece.subarray(end)]))
  }
}
