/**
 * Times and ages. A page may show hundreds, so one timer updates them all, and the exact time is
 * added only when the pointer is over one.
 */
import { useRef } from 'hono/jsx/dom'
import { useEffect } from './effect.ts'
import { duration, exactTime, time } from './format.ts'
import { now } from './live.ts'

type Words = (nowMs: number) => string

/** How to update the text of each element. */
const moving = new Map<HTMLTimeElement, Words>()

setInterval(() => {
  for (const [element, words] of moving) {
    const text = words(now())
    if (element.textContent !== text) element.firstChild!.nodeValue = text
  }
}, 1000)

function LiveTime({ at, words }: { at: number; words: Words }) {
  const element = useRef<HTMLTimeElement>(null)
  useEffect(() => {
    const { current } = element
    if (current === null) return
    moving.set(current, words)
    return () => {
      moving.delete(current)
    }
  }, [at])
  return (
    <time ref={element} datetime={isoTime(at)}>
      {words(now())}
    </time>
  )
}

const unknown = <span class="muted">–</span>

/** The age of something. */
export function Age({ since }: { since: number | undefined }) {
  if (since === undefined) return unknown
  return <LiveTime at={since} words={(nowMs) => duration(Math.max(1000, nowMs - since))} />
}

/** How long something took, or has been taking. */
export function Took({ from, to }: { from: number | undefined; to: number | undefined }) {
  return from === undefined || to === undefined ? <Age since={from} /> : duration(to - from)
}

/** `in 40 s` */
export function Until({ at }: { at: number | undefined }) {
  if (at === undefined) return unknown
  const words = (nowMs: number) => (at - nowMs < 1000 ? 'now' : `in ${duration(at - nowMs)}`)
  return <LiveTime at={at} words={words} />
}

export function Time({ at }: { at: number | undefined }) {
  if (at === undefined) return unknown
  return <time datetime={isoTime(at)}>{time(at, now())}</time>
}

export function isoTime(at: number): string {
  return new Date(at).toISOString()
}

/** For pointer events: sets the exact time as the title of the element below the pointer. */
export function showExactTime({ target }: Event): void {
  const element = target instanceof Element ? target.closest('time') : null
  if (element?.dateTime) element.title = exactTime(Date.parse(element.dateTime))
}
