/** Tells the author of a type, in the log, where its entities differ from a program in memory. */
import type { LogLevel } from '../../../src/runtime/index.ts'
import type { EntityContext } from '../define/definition.ts'
import {
  ERROR_CLASSES,
  encodeErrorField,
  errorKeys,
  isPlain,
  type Path,
  pathText,
} from '../store/data.ts'

/** A search costs more than a turn. So it covers this many states at first, and then one in this many. */
const SEARCHED = 200
const KEPT_CLASSES = [Array, Date, Map, Set, Uint8Array]
const KEPT_PROTOTYPES = new Set<unknown>(
  [...KEPT_CLASSES, ...Object.values(ERROR_CLASSES)].map(({ prototype }) => prototype),
)

export class Losses {
  readonly #reported = new Set<string>()
  #states = 0

  /** Logs only the first example of each kind. */
  report(cx: EntityContext, level: LogLevel, kind: string, example: string): void {
    if (this.#reported.has(kind)) return
    this.#reported.add(kind)
    cx.log(level, `${example}: ${kind}. See docs/reference/xstate.md`)
  }

  /** Whether to search the state that is being stored. */
  isSearchDue(): boolean {
    return ++this.#states <= SEARCHED || this.#states % SEARCHED === 0
  }

  /** Looks for the parts of a value that will come back changed. */
  search(cx: EntityContext, state: unknown): void {
    const seen = new Set<object>()
    const report = (level: LogLevel, kind: string, path: Path) =>
      this.report(cx, level, kind, pathText(path) || 'the state')
    const visit = (value: object, path: Path): void => {
      if (!isPlain(value) && ![...KEPT_CLASSES, Error].some((each) => value instanceof each)) return
      if (seen.has(value))
        return void report('info', 'an object that is held twice comes back as two copies', path)
      seen.add(value)
      if (Buffer.isBuffer(value)) report('info', 'a Buffer comes back as a Uint8Array', path)
      else if (!isPlain(value) && !KEPT_PROTOTYPES.has(Object.getPrototypeOf(value)))
        report('warn', 'an instance of a subclass comes back with its built-in class', path)
      if (value instanceof Uint8Array) return
      for (const key of value instanceof Error ? errorKeys(value) : Reflect.ownKeys(value)) {
        const field = Object.getOwnPropertyDescriptor(value, key)!
        const at = () => [...path, isIndex(value, key) ? Number(key) : String(key)]
        if (!isStored(value, key, field)) report('warn', 'this field is not stored', at())
        else if (field.get) report('warn', 'a getter comes back as its value', at())
        else if (field.value && typeof field.value === 'object') visit(field.value, at())
      }
      if (value instanceof Map || value instanceof Set) visit([...value], path)
    }
    visit(Object(state), [])
  }
}

function isStored(value: object, key: string | symbol, field: PropertyDescriptor): boolean {
  if (typeof key === 'symbol') return false
  if (value instanceof Error) return encodeErrorField(value, key) !== undefined
  if (Array.isArray(value)) return key === 'length' || isIndex(value, key)
  return isPlain(value) && field.enumerable === true
}

function isIndex(value: object, key: string | symbol): boolean {
  return Array.isArray(value) && /^\d+$/.test(String(key))
}
