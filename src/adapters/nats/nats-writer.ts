/**
 * Collects what a client sends to a NATS server in one buffer, and reuses that buffer. The library
 * allocates memory for each message and again for each write, which takes longer than the write.
 * Format: https://docs.nats.io/nats-protocol/nats-protocol
 */

/** Size of the buffer. A larger message gets a buffer of its own. */
const BUFFER_BYTES = 256 * 1024
const noBuffer: Buffer = Buffer.alloc(0)

/** What the writer needs of a socket. */
export interface Sink {
  write(bytes: Uint8Array): unknown
  /** Number of bytes that the operating system has not taken yet. */
  readonly writableLength: number
}

export class NatsWriter {
  #buffer = noBuffer
  /** Bytes before `#start` belong to the socket. Those up to `#end` wait for `writeTo`. */
  #start = 0
  #end = 0

  /** Number of waiting bytes. */
  get size(): number {
    return this.#end - this.#start
  }

  /** Appends text in UTF-8. */
  text(text: string): void {
    // A UTF-16 unit takes at most 3 bytes.
    this.#reserve(3 * text.length)
    const buffer = this.#buffer
    const end = this.#end
    // For a few ASCII characters, a loop is faster than a call of Node's encoder.
    let bits = 0
    for (let i = 0; i < text.length; i++) {
      const code = text.charCodeAt(i)
      buffer[end + i] = code
      bits |= code
    }
    this.#end += bits < 0x80 ? text.length : buffer.write(text, end)
  }

  publication(subject: string, data: Uint8Array, reply: string | undefined): void {
    this.text('PUB ')
    this.text(subject)
    if (reply !== undefined) {
      this.text(' ')
      this.text(reply)
    }
    this.text(` ${data.length}\r\n`)
    this.#reserve(data.length + 2)
    this.#buffer.set(data, this.#end)
    this.#end += data.length
    this.#buffer[this.#end++] = 0x0d
    this.#buffer[this.#end++] = 0x0a
  }

  writeTo(socket: Sink): void {
    if (this.size === 0) return
    socket.write(this.#buffer.subarray(this.#start, this.#end))
    this.#start = this.#end
    if (this.#buffer.length > BUFFER_BYTES) this.clear()
    // A socket that is behind still reads from the buffer.
    else if (socket.writableLength === 0) this.#start = this.#end = 0
  }

  /** Drops the waiting bytes, and leaves the buffer to any socket that still reads from it. */
  clear(): void {
    this.#buffer = noBuffer
    this.#start = this.#end = 0
  }

  #reserve(bytes: number): void {
    if (this.#end + bytes <= this.#buffer.length) return
    const next = Buffer.allocUnsafeSlow(Math.max(BUFFER_BYTES, 2 * this.size + bytes))
    this.#end = this.#buffer.copy(next, 0, this.#start, this.#end)
    this.#start = 0
    this.#buffer = next
  }
}
