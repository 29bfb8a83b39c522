/** A response with server-sent events. Writers wait for the client, so a slow one costs no memory. */
import type { Clock, TimerHandle } from '../../../src/runtime/index.ts'

/** Proxies close a connection that is silent for long. */
const HEARTBEAT_MS = 15_000
const RECONNECT_MS = 1_000
const encoder = new TextEncoder()

export class EventStream {
  readonly response: Response
  readonly #ended = new AbortController()
  readonly #clock: Clock
  readonly #timers = new Set<TimerHandle>()
  readonly #waiting: Array<() => void> = []
  #controller!: ReadableStreamDefaultController<Uint8Array>

  constructor(clock: Clock) {
    this.#clock = clock
    const body = new ReadableStream<Uint8Array>({
      start: (controller) => {
        this.#controller = controller
      },
      pull: () => this.#wakeWriters(),
      cancel: () => this.#release(),
    })
    const headers = {
      'content-type': 'text/event-stream',
      'cache-control': 'no-cache, no-store, no-transform',
      'x-accel-buffering': 'no',
    }
    this.response = new Response(body, { headers })
    this.#enqueue(`retry: ${RECONNECT_MS}\n\n`)
    this.#keepAlive()
  }

  /** Aborts when either side has ended the stream. */
  get signal(): AbortSignal {
    return this.#ended.signal
  }

  /** Resolves when the client has taken this event, or has gone. `data` must be one line. */
  async send(event: string, data: string, id?: string): Promise<void> {
    this.#enqueue(`${id === undefined ? '' : `id: ${id}\n`}event: ${event}\ndata: ${data}\n\n`)
    while (!this.signal.aborted && !this.#hasRoom)
      await new Promise<void>((resolve) => this.#waiting.push(resolve))
  }

  /** Sets a timer that ends with the stream. */
  after(delayMs: number, run: () => void): void {
    if (this.signal.aborted) return
    const timer = this.#clock.setTimeout(() => {
      this.#timers.delete(timer)
      run()
    }, delayMs)
    this.#timers.add(timer)
  }

  /** The client still gets the events that were sent. */
  end(): void {
    if (!this.signal.aborted) this.#controller.close()
    this.#release()
  }

  get #hasRoom(): boolean {
    return (this.#controller.desiredSize ?? 0) > 0
  }

  #enqueue(text: string): void {
    if (!this.signal.aborted) this.#controller.enqueue(encoder.encode(text))
  }

  #keepAlive(): void {
    this.after(HEARTBEAT_MS, () => {
      if (this.#hasRoom) this.#enqueue(':\n\n')
      this.#keepAlive()
    })
  }

  #wakeWriters(): void {
    for (const wake of this.#waiting.splice(0)) wake()
  }

  #release(): void {
    this.#ended.abort()
    for (const timer of this.#timers) this.#clock.clearTimeout(timer)
    this.#wakeWriters()
  }
}
