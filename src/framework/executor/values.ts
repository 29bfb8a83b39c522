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
    return JSON.parse(decoder.decode(data))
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
  // A Buffer has already turned itself into an object.
  if (this[key] instanceof Uint8Array) throw new TypeError('JSON cannot hold bytes')
  if (typeof value === 'number' && !Number.isFinite(value))
    throw new TypeError(`JSON cannot hold ${value}`)
  if (typeof value === 'function' || typeof value === 'symbol' || typeof value === 'bigint')
    throw new TypeError(`JSON cannot hold a ${typeof value}`)
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return value
  if (ArrayBuffer.isView(value) && Symbol.iterator in value) return [...(value as Float64Array)]
  const kind = Object.prototype.toString.call(value).slice('[object '.length, -1)
  if (kind !== 'Object') throw new TypeError(`JSON cannot hold a ${kind}`)
  return value
}
