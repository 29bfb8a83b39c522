/**
 * The input and the result of a task, in the field `data` of its TaskInfo and of its status. A value
 * is JSON, which every language reads. Bytes stay as they are, and a label says so.
 */
import type { Labels } from '../../../protocol/v1/resources.ts'

/** The fields of a task or a status that hold a value. */
export interface Encoded {
  readonly data?: Uint8Array
  readonly labels?: Labels
}

const BYTES = { key: 'meseta.data', value: 'bytes' } as const
const PLAIN_KINDS: ReadonlySet<string> = new Set(['Object', 'Array', 'Null'])
const LONG_INTEGER = /(?<![\d.])\d{16}/
/** Python reads no longer integers. */
const DIGITS_MAX = 4300
const INTEGER_LIMIT = 10n ** BigInt(DIGITS_MAX)
/** TypeScript's library lacks this function. */
const json = JSON as JSON & { rawJSON(text: string): unknown }
const encoder = new TextEncoder()
const decoder = new TextDecoder('utf-8', { fatal: true })

/**
 * @param labels that the task has anyway
 * @throws TypeError for a value that JSON would refuse, change or drop
 */
export function encodeValue(value: unknown, labels?: Labels): Encoded {
  if (value === undefined || value === null) return {}
  if (value instanceof Uint8Array)
    return { data: value, labels: { labels: [...(labels?.labels ?? []), BYTES] } }
  return { data: encoder.encode(JSON.stringify(value, exact)) }
}

/** A wrong input must fail only its own task, so its error travels to the driver in place of the data. */
export function encodeInput(input: unknown, labels?: Labels): Encoded {
  try {
    return encodeValue(input, labels)
  } catch (error) {
    return { data: new Error(`the input cannot be encoded: ${(error as Error).message}`) as never }
  }
}

export function inputProblem(task: unknown): string | undefined {
  const data: unknown = (task as Encoded | undefined)?.data
  return data instanceof Error ? data.message : undefined
}

/** Undefined without data. Data that is not JSON, from a program without an SDK, stays bytes. */
export function decodeValue({ data, labels }: Encoded): unknown {
  const isBytes = labels?.labels?.some(
    ({ key, value }) => key === BYTES.key && value === BYTES.value,
  )
  if (data === undefined || isBytes) return data
  try {
    const text = decoder.decode(data)
    // A reviver makes parsing several times slower.
    return JSON.parse(text, LONG_INTEGER.test(text) ? withBigints : undefined)
  } catch {
    return data
  }
}

/**
 * What the function of an executor has returned, from the task's TASK_FINISHED.
 * @example
 * update: (status) => console.log(status.state, resultOf(status))
 */
export function resultOf<Result = unknown>(status: Encoded | undefined): Result | undefined {
  return status && (decodeValue(status) as Result | undefined)
}

function exact(this: Record<string, unknown>, key: string, value: unknown): unknown {
  // A Buffer or a Date has already turned itself into something else.
  const own = this[key]
  if (own instanceof Uint8Array) throw new TypeError('JSON cannot hold bytes')
  if (ArrayBuffer.isView(own) && Symbol.iterator in own) return [...(own as Float64Array)]
  for (const each of [own, value]) {
    const kind = typeof each === 'object' ? kindOf(each) : 'Object'
    if (!PLAIN_KINDS.has(kind)) throw new TypeError(`JSON cannot hold a ${kind}`)
  }
  if (typeof value === 'function' || typeof value === 'symbol')
    throw new TypeError(`JSON cannot hold a ${typeof value}`)
  if (value === undefined && Array.isArray(this))
    throw new TypeError('JSON cannot hold undefined in an array')
  if (typeof value === 'number') return exactNumber(value)
  if (typeof value !== 'bigint') return value
  if (value > -INTEGER_LIMIT && value < INTEGER_LIMIT) return json.rawJSON(String(value))
  throw new TypeError(`JSON cannot hold an integer of more than ${DIGITS_MAX} digits`)
}

function kindOf(value: object | null): string {
  return Object.prototype.toString.call(value).slice('[object '.length, -1)
}

function exactNumber(value: number): unknown {
  if (!Number.isFinite(value)) throw new TypeError(`JSON cannot hold ${value}`)
  if (Object.is(value, -0)) return json.rawJSON('-0.0')
  // In plain digits, it would be read as an exact integer, and another one.
  return Math.abs(value) > Number.MAX_SAFE_INTEGER ? json.rawJSON(value.toExponential()) : value
}

function withBigints(
  _: string,
  value: unknown,
  { source = '' }: { source?: string } = {},
): unknown {
  const isRounded = typeof value === 'number' && !Number.isSafeInteger(value)
  return isRounded && /^-?\d+$/.test(source) ? BigInt(source) : value
}
