/** The body of a streaming answer. Each record is sent as one chunk, as soon as it is written. */

/** Maximum number of bytes, or of records, that wait for a client that does not read. */
const bytesMax = 8 * 1024 * 1024
const recordsMax = 10_000

export class ResponseStream {
  readonly body: ReadableStream<Uint8Array>
  /** Resolves when the client is gone. */
  readonly disconnected: Promise<void>
  #controller: ReadableStreamDefaultController<Uint8Array> | undefined
  /** Does not count as waiting, because it may have any size. */
  #snapshot: Uint8Array | undefined
  readonly #ended: (wasCut: boolean) => void

  /**
   * @param ended called once with the reason for the end: whether the stream was cut because its
   * client did not read
   */
  constructor(ended: (wasCut: boolean) => void = () => {}) {
    this.#ended = ended
    let disconnect = () => {}
    this.disconnected = new Promise((resolve) => {
      disconnect = resolve
    })
    this.body = new ReadableStream<Uint8Array>(
      {
        start: (controller) => {
          this.#controller = controller
        },
        cancel: () => {
          this.#close(false)
          disconnect()
        },
      },
      // Small records count as their share of the limit, which also limits their number.
      {
        highWaterMark: bytesMax,
        size: (record) =>
          record === this.#snapshot ? 0 : Math.max(record?.length ?? 0, bytesMax / recordsMax),
      },
    )
  }

  /**
   * Returns false if the client reads too slowly and its stream was cut. Skipping an event would
   * disconnect the client with a wrong state; after the end of a stream it subscribes again and
   * reconciles.
   */
  write(record: Uint8Array): boolean {
    const controller = this.#controller
    if (controller === undefined) return true
    if ((controller.desiredSize ?? 0) > 0) {
      controller.enqueue(record)
      return true
    }
    this.#close(true)
    controller.error(new Error('the client does not read'))
    return false
  }

  /** Writes the initial state of a stream, whatever its size. */
  begin(snapshot: Uint8Array): void {
    this.#snapshot = snapshot
    this.#controller?.enqueue(snapshot)
    this.#snapshot = undefined
  }

  get isOpen(): boolean {
    return this.#controller !== undefined
  }

  /** Ends the body after everything written so far. */
  end(): void {
    this.#controller?.close()
    this.#close(false)
  }

  /** Approximate size of the data that the client has not read yet. */
  get waitingBytes(): number {
    return bytesMax - (this.#controller?.desiredSize ?? bytesMax)
  }

  #close(wasCut: boolean): void {
    if (this.#controller === undefined) return
    this.#controller = undefined
    this.#ended(wasCut)
  }
}
