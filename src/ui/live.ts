/**
 * The stream of the current page. It pauses while the tab is hidden, and then starts with the whole
 * page, so a missed message does no harm.
 */

import { useRef, useState } from 'hono/jsx/dom'
import { Refused } from './calls.ts'
import { useEffect } from './effect.ts'
import { followEvents } from './event-stream.ts'
import { setDenied } from './permissions.ts'
import type { Frame, View, ViewUpdate } from './view-models/index.ts'

/** The gateway sends something at least every 5 s. */
const silenceMs = 12_000
const hiddenMs = 10_000
const retryMs = 2000

export interface Live {
  readonly frame?: Frame
  readonly view?: View
  /** The address of `view`. */
  readonly viewOf?: string
  /** Time at which the connection was lost. */
  readonly lostAt?: number
  /** Connects again at once. */
  readonly again: () => void
}

/** Difference between the gateway's clock and this one, because ages use the cluster's time. */
let ahead = 0

export function now(): number {
  return Date.now() + ahead
}

export function useLive(address: string): Live {
  const [live, setLive] = useState<Omit<Live, 'again'>>({})
  const again = useRef(() => {})
  useEffect(() => {
    let source: AbortController | undefined
    let silence = 0
    let hidden = 0
    let retry = 0
    const close = () => {
      source?.abort()
      source = undefined
      for (const timer of [silence, retry]) clearTimeout(timer)
    }
    const lose = () => {
      close()
      setLive((known) => ({ ...known, lostAt: known.lostAt ?? now() }))
      retry = setTimeout(open, retryMs)
    }
    const hear = (data: string) => {
      const update = JSON.parse(data) as ViewUpdate
      if (update.denied) setDenied(update.denied)
      ahead = update.now - Date.now()
      clearTimeout(silence)
      silence = setTimeout(lose, silenceMs)
      setLive(({ lostAt: _, ...known }) => ({
        ...known,
        ...(update.frame && { frame: update.frame }),
        ...(update.view && { view: reuseRows(update.view, known.view), viewOf: address }),
      }))
    }
    const open = () => {
      close()
      source = new AbortController()
      const { signal } = source
      followEvents(`ui/live?at=${encodeURIComponent(address)}`, signal, hear).finally(() => {
        if (!signal.aborted) lose()
      })
      silence = setTimeout(lose, silenceMs)
    }
    const look = () => {
      clearTimeout(hidden)
      if (document.hidden) hidden = setTimeout(close, hiddenMs)
      else if (source === undefined) open()
    }
    again.current = open
    open()
    document.addEventListener('visibilitychange', look)
    return () => {
      close()
      clearTimeout(hidden)
      document.removeEventListener('visibilitychange', look)
    }
  }, [address])
  return { ...live, again: () => again.current() }
}

/**
 * The same view, but with the previous objects for unchanged rows, which need not be drawn again.
 */
function reuseRows(view: View, before: View | undefined): View {
  if (before === undefined || !('rows' in before) || !('rows' in view)) return view
  const known = new Map(before.rows.map((row) => [JSON.stringify(row), row]))
  const rows = view.rows.map((row) => known.get(JSON.stringify(row)) ?? row)
  return { ...view, rows } as View
}

/** A poll takes at most a tenth of the time, so a slow answer is requested less often. */
const pollMsMin = 2000
const pollMsMax = 30_000
const shareOfTime = 10

export interface Polled<T> {
  /** The latest answer. It stays if a later request fails. */
  readonly value?: T
  readonly problem?: string
}

/** Data that the stream does not carry. Asks again and again, and starts anew when `key` changes. */
export function usePolled<T>(key: string, ask: (signal: AbortSignal) => Promise<T>): Polled<T> {
  const [polled, setPolled] = useState<Polled<T> & { key?: string }>({})
  useEffect(() => {
    const ended = new AbortController()
    let timer = 0
    let latest: Polled<T> = {}
    const poll = async () => {
      const begun = performance.now()
      if (!document.hidden) {
        latest = await ask(ended.signal).then(
          (value) => ({ value }),
          (error: unknown) => ({ ...latest, problem: problemText(error) }),
        )
        if (ended.signal.aborted) return
        setPolled({ ...latest, key })
      }
      const pauseMs = Math.max(pollMsMin, (performance.now() - begun) * shareOfTime)
      timer = setTimeout(poll, Math.min(pollMsMax, pauseMs))
    }
    void poll()
    return () => {
      ended.abort()
      clearTimeout(timer)
    }
  }, [key])
  return polled.key === key ? polled : {}
}

export function problemText(error: unknown): string {
  return error instanceof Refused ? `${error.message} ${error.advice}` : String(error)
}

/** The current time, updated regularly, for ages. */
export function useNow(stepMs = 1000): number {
  const [time, setTime] = useState(now)
  useEffect(() => {
    const timer = setInterval(() => setTime(now()), stepMs)
    return () => clearInterval(timer)
  }, [stepMs])
  return time
}
