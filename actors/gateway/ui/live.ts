/** One stream for each tab: the content of the current page, sent again after each change. */

import { sleep } from '../../../src/base/time.ts'
import type { Clock } from '../../../src/runtime/ports.ts'
import type { PageAction } from '../../../src/ui/view-models/index.ts'
import { ResponseStream } from '../http/response-stream.ts'
import type { Mirror } from '../mirror/index.ts'
import type { ViewCache } from './view-cache.ts'

/** Pause between two checks, and the longer one for data without events. */
const pauseMs = 500
const refreshMs = 2000
/** After this much silence the page considers the connection lost. */
const heartbeatMs = 5000

const encoder = new TextEncoder()

export interface LiveOptions {
  readonly address: string
  readonly denied: readonly PageAction[]
  readonly maker: ViewCache
  readonly mirror: Mirror
  readonly clock: Clock
  readonly fault: (error: unknown) => void
}

export function liveStream(options: LiveOptions): Response {
  const output = new ResponseStream()
  const ended = new AbortController()
  output.disconnected.then(() => ended.abort())
  send(options, output, ended.signal).catch((error: unknown) => {
    options.fault(error)
    output.end()
  })
  return new Response(output.body, {
    headers: {
      'content-type': 'text/event-stream',
      'cache-control': 'no-cache',
      'x-accel-buffering': 'no',
    },
  })
}

async function send(
  { address, denied, maker, mirror, clock }: LiveOptions,
  output: ResponseStream,
  signal: AbortSignal,
): Promise<void> {
  let frame = ''
  let view = ''
  let sentMs = Number.NEGATIVE_INFINITY
  while (!signal.aborted) {
    const { version } = mirror
    const made = await maker.make(address)
    const parts = [`"now":${Math.round(clock.now())}`]
    if (frame === '') parts.push(`"denied":${JSON.stringify(denied)}`)
    if (made.frame !== frame) parts.push(`"frame":${made.frame}`)
    if (made.view !== view) parts.push(`"view":${made.view}`)
    if (parts.length > 1 || clock.monotonic() - sentMs > heartbeatMs) {
      if (!output.write(encoder.encode(`data: {${parts.join()}}\n\n`))) return
      sentMs = clock.monotonic()
    }
    frame = made.frame
    view = made.view
    await sleep(clock, pauseMs)
    await changedOrLate(mirror, version, clock, signal)
  }
}

async function changedOrLate(
  mirror: Mirror,
  version: number,
  clock: Clock,
  signal: AbortSignal,
): Promise<void> {
  const late = new AbortController()
  const timer = clock.setTimeout(() => late.abort(), refreshMs - pauseMs)
  await mirror.changed(version, AbortSignal.any([late.signal, signal]))
  clock.clearTimeout(timer)
}
