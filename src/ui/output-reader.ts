/** Reads and searches a file of any size, while the page holds only an excerpt of it. */
import type { Piece } from './calls.ts'
import { type Line, lineEnds, linesOf, plainText } from './output-text.ts'

/** A negative offset counts from the end. */
export type ReadPiece = (offset: number, length: number) => Promise<Piece>

interface Limits {
  readonly lines: number
  readonly bytes: number
}

const excerptMax: Limits = { lines: 5000, bytes: 1024 * 1024 }
/** Less than an excerpt, so that the lines on the screen stay in it. */
const stepMax: Limits = { lines: 2500, bytes: 256 * 1024 }

export class OutputReader {
  readonly #read: ReadPiece
  readonly #tailBytes: number
  #excerpt: Piece | undefined
  #lines: readonly Line[] = []
  /** Each move begins where the previous one has ended. */
  #moves: Promise<unknown> = Promise.resolve()

  constructor(read: ReadPiece, tailBytes = stepMax.bytes) {
    this.#read = read
    this.#tailBytes = tailBytes
  }

  /** Undefined until the file has been read. */
  get excerpt(): Piece | undefined {
    return this.#excerpt
  }

  get lines(): readonly Line[] {
    return this.#lines
  }

  /** Moves to the end of the file. */
  follow(): Promise<void> {
    return this.#move(async (known) => {
      const next = await this.#read(endOf(known), stepMax.bytes)
      return endOf(next) === next.size ? lastPart(joined(known, next), excerptMax) : this.#tail()
    })
  }

  /** Adds new output while there is room, and drops no line. */
  refresh(): Promise<void> {
    return this.#move(async (known) => {
      const room = this.#lines.length < excerptMax.lines ? excerptMax.bytes - known.data.length : 0
      const next = await this.#read(endOf(known), room > 0 ? stepMax.bytes : 1)
      if (next.size < next.offset) return this.#tail()
      return room > 0 ? firstPart(joined(known, next), excerptMax) : { ...known, size: next.size }
    })
  }

  earlier(): Promise<void> {
    return this.#move(async (known) => {
      const before = await this.#before(known.offset)
      return firstPart({ ...joined(before, known), size: before.size }, excerptMax)
    })
  }

  later(): Promise<void> {
    return this.#move(async (known) =>
      lastPart(joined(known, await this.#after(endOf(known))), excerptMax),
    )
  }

  /** Moves to the line that begins at an offset. */
  reach(offset: number): Promise<void> {
    return this.#move(async (known) => {
      if (known.offset <= offset && offset < endOf(known)) return known
      return joined(...(await Promise.all([this.#before(offset), this.#after(offset)])))
    })
  }

  /** The first move of all goes to the end of the file. */
  #move(next: (known: Piece) => Promise<Piece>): Promise<void> {
    const moved = this.#moves.then(async () => {
      const known = this.#excerpt
      const excerpt = await (known === undefined ? this.#tail() : next(known))
      const isSame = excerpt.offset === known?.offset && endOf(excerpt) === endOf(known)
      if (!isSame) this.#lines = linesOf(excerpt.data, excerpt.offset)
      this.#excerpt = excerpt
    })
    this.#moves = moved.catch(() => undefined)
    return moved
  }

  async #tail(): Promise<Piece> {
    return lastPart(withWholeStart(await this.#read(-this.#tailBytes, this.#tailBytes)), excerptMax)
  }

  async #before(end: number): Promise<Piece> {
    const offset = Math.max(0, end - stepMax.bytes)
    // The gateway takes a length of 0 to mean "as much as possible".
    const piece = await this.#read(offset, Math.max(1, end - offset))
    return lastPart(withWholeStart(slice(piece, 0, end - offset)), stepMax)
  }

  async #after(offset: number): Promise<Piece> {
    const piece = await this.#read(offset, stepMax.bytes)
    const end = endOf(piece) < piece.size ? piece.data.lastIndexOf(0x0a) + 1 : 0
    return firstPart(end > 0 ? slice(piece, 0, end) : piece, stepMax)
  }
}

/** The result of a search in a part of a file. */
export interface Found {
  readonly from: number
  readonly to: number
  /** Where a search of newer output must begin, since the last line may still grow. */
  readonly lastLine: number
  /** Offsets of the lines that contain the text, in ascending order. */
  readonly hits: readonly number[]
}

/** A search stops at these limits, and goes on when the user asks. */
const searchMax = { hits: 10_000, bytes: 32 * 1024 * 1024 }
const searchPieceBytes = 512 * 1024
/** Pieces of a very long line overlap, so that a text at their border is found. */
const overlapBytes = 1024

/** Searches backwards from `to`, ignoring case, until it reaches `from` or a limit. */
export async function searchBack(
  read: ReadPiece,
  text: string,
  { from, to }: Pick<Found, 'from' | 'to'>,
): Promise<Found> {
  const contains = (output: string) => plainText(output).toLowerCase().includes(text.toLowerCase())
  let hits: number[] = []
  let lastLine = to
  let end = to
  while (end > from && to - end < searchMax.bytes && hits.length < searchMax.hits) {
    const length = Math.min(searchPieceBytes, end - from)
    const whole = await read(end - length, length)
    const piece = whole.offset > from ? withWholeStart(whole) : whole
    const { data, offset } = piece
    if (end === to) lastLine = offset + data.lastIndexOf(0x0a) + 1
    // Most pieces have no hit, and need not be split into lines.
    if (contains(new TextDecoder().decode(data).replaceAll('\r', ''))) {
      const lines = linesOf(data, offset).filter((line) => contains(line.text))
      hits = [...lines.map((line) => line.offset), ...hits]
    }
    const isWithinLine = piece === whole && offset > from
    end = isWithinLine ? offset + overlapBytes : offset
  }
  return { from: end, to, lastLine, hits }
}

/** Joins the results for two parts of a file. A part before a gap is dropped. */
export function joinFound(earlier: Found, later: Found): Found {
  if (later.from > earlier.to) return later
  const hits = [...earlier.hits.filter((hit) => hit < later.from), ...later.hits]
  return { ...later, from: earlier.from, hits }
}

export function endOf({ offset, data }: Piece): number {
  return offset + data.length
}

/** Drops the first line, which may be incomplete, unless it is the only one. */
function withWholeStart(piece: Piece): Piece {
  const start = piece.offset === 0 ? 0 : piece.data.indexOf(0x0a) + 1
  return start > 0 && start < piece.data.length ? slice(piece, start) : piece
}

/** As many whole lines as the limits allow, or a part of a line that exceeds them alone. */
function firstPart(piece: Piece, max: Limits): Piece {
  const ends = lineEnds(piece.data).slice(0, max.lines)
  return slice(piece, 0, ends.findLast((end) => end <= max.bytes) ?? max.bytes)
}

/** Like `firstPart`, from the end. */
function lastPart(piece: Piece, max: Limits): Piece {
  const earliest = piece.data.length - max.bytes
  const starts = [0, ...lineEnds(piece.data).slice(0, -1)].slice(-max.lines)
  return slice(piece, starts.find((start) => start >= earliest) ?? earliest)
}

function slice(piece: Piece, start: number, end?: number): Piece {
  return { ...piece, offset: piece.offset + start, data: piece.data.subarray(start, end) }
}

function joined(first: Piece, second: Piece): Piece {
  const data = new Uint8Array(first.data.length + second.data.length)
  data.set(first.data)
  data.set(second.data, first.data.length)
  return { ...second, offset: first.offset, data }
}
