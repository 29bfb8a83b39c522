/** Lines at the end of a terminal that are redrawn in place. */
import { ownCodes } from './plain-text.ts'
import type { Terminal } from './terminal.ts'

const clearBelow = '\u001b[0J'

export class LiveLines {
  readonly #terminal: Terminal
  #drawn = 0

  constructor(terminal: Terminal) {
    this.#terminal = terminal
  }

  /** Replaces the previous lines. Each must fit the width of the terminal, because wrapped lines are not counted. */
  draw(lines: readonly string[]): void {
    this.#terminal.out(`${this.#up()}${lines.map((line) => `${line}\n`).join('')}`)
    this.#drawn = lines.length
  }

  /** Removes the lines, so that other output can follow. */
  clear(): void {
    this.#terminal.out(this.#up())
    this.#drawn = 0
  }

  #up(): string {
    return this.#drawn === 0 ? '' : ownCodes(`\u001b[${this.#drawn}A\r${clearBelow}`)
  }
}
