/** A program that never ends its line, such as a progress bar, must not fill the memory. */
const lineLengthMax = 1024 * 1024

/** Gives each line of a stream a prefix, so that the lines of several streams are never mixed. */
export class PrefixedLines {
  readonly #prefix: string
  readonly #decoder = new TextDecoder()
  #begun = ''

  constructor(prefix: string) {
    this.#prefix = prefix
  }

  /** The lines that are complete. */
  add(data: Uint8Array): string {
    const lines = (this.#begun + this.#decoder.decode(data, { stream: true })).split('\n')
    this.#begun = lines.pop() ?? ''
    const complete = lines.map((line) => `${this.#prefix}${line}\n`).join('')
    return this.#begun.length > lineLengthMax ? complete + this.rest() : complete
  }

  /** The remainder without a line break. */
  rest(): string {
    const begun = this.#begun
    this.#begun = ''
    return begun === '' ? '' : `${this.#prefix}${begun}\n`
  }
}
