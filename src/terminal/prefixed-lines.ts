import { printable } from './plain-text.ts'

/** A program that never ends its line, such as a progress bar, must not fill the memory. */
const lineLengthMax = 1024 * 1024

/** Gives each line of a stream a prefix, so that the lines of several streams are never mixed. */
export class PrefixedLines {
  readonly #prefix: string
  readonly #decoder = new TextDecoder()
  #begun = ''

  constructor(prefix: string) {
    this.#prefix = printable(prefix)
  }

  /** The lines that are complete, as bytes, which a terminal leaves unchanged. */
  add(data: Uint8Array): Uint8Array {
    const lines = (this.#begun + this.#decoder.decode(data, { stream: true })).split('\n')
    this.#begun = lines.pop() ?? ''
    const complete = lines.map((line) => `${this.#prefix}${line}\n`).join('')
    const bytes = Buffer.from(complete)
    return this.#begun.length > lineLengthMax ? Buffer.concat([bytes, this.rest()]) : bytes
  }

  /** The remainder without a line break. */
  rest(): Uint8Array {
    const begun = this.#begun
    this.#begun = ''
    return Buffer.from(begun === '' ? '' : `${this.#prefix}${begun}\n`)
  }
}
