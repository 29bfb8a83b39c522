/** Shows what a benchmark is doing: one line that changes on a terminal, else a line now and then on standard error. */
import { LiveLines } from '../../../terminal/live.ts'
import type { Terminal } from '../../../terminal/terminal.ts'

/** Pauses between two reports of the same step, ms. */
const pauseMs = { live: 100, lines: 2000 }

export class Progress {
  readonly #terminal: Terminal
  #live: LiveLines | undefined
  #isDue = throttle(pauseMs.lines)

  constructor(terminal: Terminal) {
    this.#terminal = terminal
    if (!terminal.live) return
    this.#live = new LiveLines(terminal)
    this.#isDue = throttle(pauseMs.live)
  }

  /** Redraws nothing from now on, because another program writes to the terminal too. */
  share(): void {
    this.clear()
    this.#live = undefined
    this.#isDue = throttle(pauseMs.lines)
  }

  show(step: string, detail = ''): void {
    if (!this.#isDue(step)) return
    const line = detail === '' ? step : `${step}: ${detail}`
    if (this.#live === undefined) this.#terminal.note(line)
    // The end has the figures.
    else this.#live.draw([line.slice(-(this.#terminal.columns() - 1))])
  }

  /** Writes a line that stays. */
  note(line: string): void {
    this.clear()
    this.#terminal.note(line)
  }

  clear(): void {
    this.#live?.clear()
  }
}

/** Lets a new step pass at once, and the same one after a pause. */
export function throttle(ms: number): (step: string) => boolean {
  let last = ''
  let lastMs = 0
  return (step) => {
    if (step === last && performance.now() - lastMs < ms) return false
    last = step
    lastMs = performance.now()
    return true
  }
}
