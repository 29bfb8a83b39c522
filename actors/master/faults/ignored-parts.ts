/**
 * Finds the parts of a valid call that have no effect. The master accepts them, so that newer
 * frameworks work with it, but most are misspelt. Empty ones do not count: libraries write them unasked.
 */

import type { Shape } from '../../../protocol/encoding/json.ts'
import type { CallFault } from '../../../protocol/scheduler/dropped-calls.ts'
import { type Call, type CallOf, schedulerCalls } from '../../../protocol/scheduler/index.ts'
import { isObject } from '../../../protocol/schemas/is-object.ts'
import { OperationType } from '../../../protocol/v1/offer.ts'
import { tasksOf } from '../offers/operations.ts'
import { ignored, mismatch, type Path, pathText, typeAndSize, valueAt } from './fields.ts'
import { oneOf } from './refusals.ts'

const PARTS_MAX = 5
/** A gateway or the command adds these to a call. */
const SENDER_FIELDS = ['for_principal', 'unix_user']
const REPLACEMENT = '\ufffd'

const shapes = new Map(schedulerCalls.map(({ name, body }) => [name, body as Shape]))
const payloadNames = new Map(OperationType.enum.map((type) => [type, type.toLowerCase()]))

type Note = (path: Path, problem: string) => void

/**
 * @param decoded the call as it was sent; undefined if it is known to have only declared fields and valid text
 * @param data its payload
 */
export function ignoredParts(call: Call, decoded: unknown, data: Uint8Array): CallFault[] {
  const given = decoded ?? call
  const faults: CallFault[] = []
  if (call === given && call.type !== 'ACCEPT') return faults
  const places: string[] = []
  const note: Note = (path, problem) => {
    const place = path.filter((step) => typeof step === 'string').join('.')
    if (places.length === PARTS_MAX || places.includes(place)) return
    places.push(place)
    faults.push(ignored(call.type, pathText(path), problem))
  }
  if (call.type === 'ACCEPT') {
    checkOperations(call, given, note)
    if (decoded !== undefined) checkCommands(call, data, note)
  }
  compare(shapes.get(call.type)!, {}, given, call, [], note)
  return faults
}

function checkOperations({ accept }: CallOf<'ACCEPT'>, given: unknown, note: Note): void {
  for (const [index, operation] of (accept.operations ?? []).entries()) {
    const { type = 'UNKNOWN' } = operation
    const at = (field: string) => ['accept', 'operations', index, field]
    if (type === 'UNKNOWN') {
      const problem = mismatch(oneOf(OperationType.enum), valueAt(given, at('type')))
      note(at('type'), `${problem}, so the operation has no effect`)
      continue
    }
    const own = payloadNames.get(type)!
    if (!(own in operation) && own.startsWith('launch'))
      note(at(own), `is required for ${type}, but is missing`)
    for (const field in operation) {
      if (field === 'type' || field === 'id' || field === own) continue
      if (!isEmpty(valueAt(operation, [field]))) note(at(field), `does not belong to ${type}`)
    }
  }
}

/** The decoder replaces bytes that are not UTF-8, so the task would run another command. */
function checkCommands({ accept }: CallOf<'ACCEPT'>, data: Uint8Array, note: Note): void {
  let isMeant: boolean | undefined
  accept.operations?.forEach((operation, index) => {
    const list = operation.launch
      ? ['launch', 'task_infos']
      : ['launch_group', 'task_group', 'tasks']
    tasksOf(operation).forEach(({ command, executor }, task) => {
      const place = placeOfReplacement(command ?? executor?.command)
      if (place === undefined) return
      isMeant ??= Buffer.from(data.buffer, data.byteOffset, data.length).includes(REPLACEMENT)
      if (isMeant) return
      const owner = command ? ['command'] : ['executor', 'command']
      const path = ['accept', 'operations', index, ...list, task, ...owner, ...place]
      note(path, 'must be UTF-8, but has other bytes; the task gets U+FFFD in their place')
    })
  })
}

function placeOfReplacement(value: unknown): Path | undefined {
  if (typeof value === 'string') return value.includes(REPLACEMENT) ? [] : undefined
  if (typeof value !== 'object' || value instanceof Uint8Array) return undefined
  for (const key in value) {
    const place = placeOfReplacement((value as Record<string, unknown>)[key])
    if (place !== undefined) return [Array.isArray(value) ? Number(key) : key, ...place]
  }
  return undefined
}

/** Notes what `fromJson` has left out. That returns unchanged parts as they are, which ends the search. */
function compare(
  declared: Shape,
  outer: NonNullable<Shape['$defs']>,
  given: unknown,
  kept: unknown,
  path: Path,
  note: Note,
): void {
  if (given === kept) return
  const definitions = declared.$defs ?? outer
  const shape = declared.$ref === undefined ? declared : definitions[declared.$ref]!
  if (shape.enum !== undefined) {
    if (!isEmpty(given)) note(path, mismatch(oneOf(shape.enum), given))
  } else if (shape.items !== undefined && Array.isArray(kept)) {
    const items: unknown[] = Array.isArray(given) ? given : [given]
    // Unknown names are removed from a list, so the indices of the two may differ.
    const names = shape.items.enum
    items.forEach((item, index) => {
      if (names?.includes(item)) return
      compare(shape.items!, definitions, item, kept[index], [...path, index], note)
    })
  } else if (shape.type === 'object' && isObject(given) && isObject(kept)) {
    const { properties = {}, additionalProperties: entry, patternProperties = {} } = shape
    for (const name in given) {
      if (given[name] === kept[name] || isEmpty(given[name])) continue
      const own = Object.hasOwn(properties, name) ? properties[name] : undefined
      const field = own ?? (entry || Object.values(patternProperties)[0])
      if (typeof field === 'object')
        compare(field, definitions, given[name], kept[name], [...path, name], note)
      else if (path.length > 0 || !SENDER_FIELDS.includes(name))
        note([...path, name], unknownField(given[name], Object.keys(properties)))
    }
  }
}

function unknownField(value: unknown, known: readonly string[]): string {
  const expected =
    known.length > 0 ? `the fields here are ${known.join(', ')}` : 'there are none here'
  return `is an unknown field, with ${typeAndSize(value)}; ${expected}`
}

/** 0 and false are not empty: they are what an author writes to change a default. */
function isEmpty(value: unknown): boolean {
  if (value instanceof Uint8Array) return value.length === 0
  if (value === undefined || value === null || value === '') return true
  return typeof value === 'object' && Object.values(value).every(isEmpty)
}
