import { printable } from './plain-text.ts'

/** A program that never ends its line, such as a progress bar, must not fill the memory. */
const lineLengthMax = 1024 * 1024

/**
 * Gives each line of a stream a prefix, so that the lines of several streams are never mixed. Its
 * strings are Latin-1, in which every byte stays as it is.
 */
export class PrefixedLines {
  readonly #prefix: string
  #begun = ''

  constructor(prefix: string) {
    this.#prefix = Buffer.from(printable(prefix)).toString('latin1')
  }

  /** The lines that are complete, as bytes, which a terminal leaves unchanged. */
  add(data: Uint8Array): Uint8Array {
    const lines = (this.#begun + Buffer.from(data).toString('latin1')).split('\n')
    this.#begun = lines.pop() ?? ''
    if (this.#begun.length > lineLengthMax) {
      // The last character of UTF-8 may be incomplete.
      const [last = ''] = /[\xc0-\xff][\x80-\xbf]*$/.exec(this.#begun.slice(-3)) ?? []
      lines.push(this.#begun.slice(0, this.#begun.length - last.length))
      this.#begun = last
    }
    return Buffer.from(lines.map((line) => `${this.#prefix}${line}\n`).join(''), 'latin1')
  }

  /** The remainder without a line break. */
  rest(): Uint8Array {
    return this.add(Buffer.from(this.#begun === '' ? '' : '\n'))
  }
}
