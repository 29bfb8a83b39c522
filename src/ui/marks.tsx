/** Symbols: each state always has the same symbol and a word, never a colour alone. */
import type { Child } from 'hono/jsx'
import { type Mark, stateLabel } from './format.ts'

const line = { fill: 'none', stroke: 'currentColor' }

const shapes: Readonly<Record<Mark, () => Child>> = {
  run: () => <circle cx="7" cy="7" r="4" fill="currentColor" />,
  start: () => (
    <>
      <circle cx="7" cy="7" r="4.75" stroke-width="1.5" {...line} />
      <path d="M7 2.5a4.5 4.5 0 0 1 0 9z" fill="currentColor" />
    </>
  ),
  stage: () => <circle cx="7" cy="7" r="4.75" stroke-width="1.5" {...line} />,
  done: () => <path d="M2.5 7.5l3 3 6-7" stroke-width="1.75" {...line} />,
  fail: () => (
    <>
      <circle cx="7" cy="7" r="6.5" fill="currentColor" />
      <path d="M4.75 4.75l4.5 4.5m0-4.5l-4.5 4.5" class="cut" stroke-width="1.6" />
    </>
  ),
  kill: () => <path d="M3 7h8" stroke-width="1.75" {...line} />,
  lost: () => (
    <>
      <path d="M4.2 5a2.8 2.8 0 1 1 4.3 2.3C7.4 8 7 8.4 7 9.5" stroke-width="1.75" {...line} />
      <circle cx="7" cy="12" r="1.1" fill="currentColor" />
    </>
  ),
  drain: () => <path d="M7 2v8M3.5 7L7 10.5 10.5 7M3 12.5h8" stroke-width="1.6" {...line} />,
  off: () => <path d="M4.75 3v8M9.25 3v8" stroke-width="1.75" {...line} />,
}

export function MarkOf({ state }: { state: string }) {
  const [mark] = stateLabel(state)
  return (
    <svg class={`mark ${mark}`} viewBox="0 0 14 14" aria-hidden="true">
      {shapes[mark]()}
    </svg>
  )
}

/** Symbol and word. `children` can add details to the word. */
export function State({ state, children }: { state: string; children?: Child }) {
  const [mark, word] = stateLabel(state)
  return (
    <span class={`state ${mark}`}>
      <MarkOf state={state} />
      {children ?? word}
    </span>
  )
}

const icons = {
  mesa: [20, 'M6 4h8l1.5 4h-11zM4 9.5h12l3 7H1z'],
  search: [14, 'M9.2 9.2L13 13M10.25 6a4.25 4.25 0 1 1-8.5 0a4.25 4.25 0 1 1 8.5 0z'],
  menu: [16, 'M2 4.5h12M2 8h12M2 11.5h12'],
  down: [10, 'M1.5 3.5L5 7l3.5-3.5'],
  up: [10, 'M1.5 6.5L5 3l3.5 3.5'],
  close: [14, 'M3 3l8 8M11 3l-8 8'],
} as const

export function Icon({ name }: { name: keyof typeof icons }) {
  const [size, path] = icons[name]
  const paint = name === 'mesa' ? { fill: 'currentColor' } : { 'stroke-width': 1.5, ...line }
  return (
    <svg class="icon" viewBox={`0 0 ${size} ${size}`} aria-hidden="true">
      <path d={path} {...paint} />
    </svg>
  )
}

export function ThemeIcon() {
  return (
    <svg class="icon" viewBox="0 0 16 16" aria-hidden="true">
      <circle cx="8" cy="8" r="6.25" stroke-width="1.5" {...line} />
      <path d="M8 2a6 6 0 0 1 0 12z" fill="currentColor" />
    </svg>
  )
}
