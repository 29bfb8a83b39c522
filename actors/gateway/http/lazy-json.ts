/** Writes large documents as text, piece by piece, so that they are never in memory as a whole. */
import { encodeText } from '../../../protocol/encoding/codec.ts'

/**
 * A list whose entries are created when they are written. They may contain such lists themselves.
 */
export class LazyList {
  readonly entries: Iterable<object>
  constructor(entries: Iterable<object>) {
    this.entries = entries
  }
}

/** The entries changed by `change`, each when it is written. */
export function lazyMap<T>(items: Iterable<T>, change: (item: T) => object): LazyList {
  return new LazyList({
    *[Symbol.iterator]() {
      for (const item of items) yield change(item)
    },
  })
}

/** The text of a document, in pieces of any length. */
export function* jsonPieces(value: unknown): Generator<string, void> {
  if (value instanceof LazyList) {
    let before = '['
    for (const entry of value.entries) {
      yield before
      yield* jsonPieces(entry)
      before = ','
    }
    yield before === '[' ? '[]' : ']'
    return
  }
  const fields = Object.entries(value ?? {})
  if (Array.isArray(value) || !fields.some(([, field]) => field instanceof LazyList)) {
    yield encodeText(value)
    return
  }
  let before = '{'
  for (const [name, field] of fields) {
    if (field === undefined) continue
    yield `${before}${JSON.stringify(name)}:`
    yield* jsonPieces(field)
    before = ','
  }
  yield '}'
}
