/** Output of several tasks: each line begins with the name of its task, as in docker compose. */
import { oneLine } from '../../../terminal/plain-text.ts'

export interface Lines {
  write(data: Uint8Array): void
  /** The last line may have no line break. */
  end(): void
}

/** Longest line that is kept together, bytes. */
const lineMax = 1 << 16

export function linesOf(name: string, write: (data: Uint8Array) => void): Lines {
  const head = Buffer.from(`${oneLine(name)} | `)
  let rest = Buffer.alloc(0)
  const print = (line: Uint8Array) => write(Buffer.concat([head, line]))
  const end = () => {
    if (rest.length > 0) print(Buffer.concat([rest, Buffer.from('\n')]))
    rest = Buffer.alloc(0)
  }
  return {
    write(data) {
      rest = Buffer.concat([rest, data])
      for (let at = rest.indexOf(10); at >= 0; at = rest.indexOf(10)) {
        print(rest.subarray(0, at + 1))
        rest = rest.subarray(at + 1)
      }
      if (rest.length > lineMax) end()
    },
    end,
  }
}
