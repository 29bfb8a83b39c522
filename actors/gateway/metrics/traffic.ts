/** Counts this gateway's own work. */

import { firstOfLargest } from '../../../src/base/fair.ts'
import { byLabel, type Family, single } from '../../../src/base/metrics/prometheus.ts'
import { type HttpListener, httpRefusals } from '../../../src/runtime/ports.ts'
import { entryOf } from '../entry-of.ts'
import { ResponseStream } from '../http/response-stream.ts'
import { refusing } from '../http/responses.ts'
import { operatorStatus } from '../http/status-codes.ts'

/** Who an answer or a stream is for. */
export type Api = 'scheduler' | 'executor' | 'operator' | 'documents' | 'metrics' | 'other'

export class TrafficMetrics {
  /** By API and status. */
  readonly #answers = new Map<Api, Map<number, number>>()
  readonly #streams = new Map<ResponseStream, Api>()
  readonly #owners = new WeakMap<ResponseStream, string>()
  readonly #cut: Partial<Record<Api, number>> = { scheduler: 0, executor: 0, operator: 0 }
  readonly #listeners: HttpListener[] = []

  /** Counts an answer by its status, after turning a refusal by the cluster into one. */
  count(api: Api, work: Promise<Response>): Promise<Response> {
    const counted = (answer: Response) => {
      const byStatus = entryOf(this.#answers, api, () => new Map())
      byStatus.set(answer.status, (byStatus.get(answer.status) ?? 0) + 1)
      return answer
    }
    return work.then(counted, (error) => counted(refusing(operatorStatus)(error)))
  }

  /** Counts a stream until it ends. One above the limit ends the oldest of its kind, of the owner with the most. */
  stream(api: Api, max = Number.POSITIVE_INFINITY, owner = ''): ResponseStream {
    const open = [...this.#streams].filter(([, each]) => each === api)
    if (open.length >= max) firstOfLargest(open, ([each]) => this.#owners.get(each)!)?.[0].end()
    const output = new ResponseStream((wasCut) => {
      this.#streams.delete(output)
      if (wasCut) this.#cut[api] = (this.#cut[api] ?? 0) + 1
    })
    this.#streams.set(output, api)
    this.#owners.set(output, owner)
    return output
  }

  /** Number of open streams. */
  streams(api: Api): number {
    return [...this.#streams.values()].filter((each) => each === api).length
  }

  /** A server of this gateway, whose limits are included. */
  add(listener: HttpListener): void {
    this.#listeners.push(listener)
  }

  families(): Family[] {
    const listeners = this.#listeners
    const refused = httpRefusals.map((reason) => [
      reason,
      listeners.reduce((sum, each) => sum + each.refused[reason], 0),
    ])
    const open: Record<string, number> = { scheduler: 0, executor: 0, operator: 0 }
    const waiting = { ...open }
    for (const [output, api] of this.#streams) {
      open[api] = (open[api] ?? 0) + 1
      waiting[api] = (waiting[api] ?? 0) + output.waitingBytes
    }
    return [
      {
        name: 'meseta_http_requests_total',
        type: 'counter',
        help: 'HTTP responses of this gateway.',
        samples: [...this.#answers].flatMap(([api, byStatus]) =>
          [...byStatus].map(([status, value]) => ({
            labels: { api, code: String(status) },
            value,
          })),
        ),
      },
      single(
        'gauge',
        'meseta_http_connections',
        'Open client connections.',
        listeners.reduce((sum, { connections }) => sum + connections, 0),
      ),
      byLabel(
        'counter',
        'meseta_http_refused_total',
        'Requests that were invalid HTTP or exceeded a limit, and connections beyond the limit.',
        'reason',
        Object.fromEntries(refused),
      ),
      byLabel('gauge', 'meseta_http_streams', 'Open event streams.', 'api', open),
      byLabel(
        'gauge',
        'meseta_http_stream_queue_bytes',
        'Events that clients have not read yet.',
        'api',
        waiting,
      ),
      byLabel(
        'counter',
        'meseta_http_streams_cut_total',
        'Streams that were closed because the client read too slowly.',
        'api',
        this.#cut,
      ),
    ]
  }
}
