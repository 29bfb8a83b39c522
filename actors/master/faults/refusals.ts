/** Explains why a call was refused. Unlike the answer to a request, the explanation quotes no value. */
import { formatOf } from '../../../protocol/encoding/codec.ts'
import { fromJson } from '../../../protocol/encoding/json.ts'
import type { ErrorCode, Failure } from '../../../protocol/errors.ts'
import type { CallFault } from '../../../protocol/scheduler/dropped-calls.ts'
import { brokenRule, type Call, schedulerCalls } from '../../../protocol/scheduler/index.ts'
import { isObject } from '../../../protocol/schemas/is-object.ts'
import { firstProblem, type Problem } from '../../../protocol/schemas/unions.ts'
import { counted } from '../../../src/base/counted.ts'
import { dropped, mismatch, pathText, valueAt } from './fields.ts'

const TYPE_NAMES: Readonly<Record<string, string>> = {
  object: 'a map',
  array: 'a list',
  string: 'a string',
  number: 'a finite number',
  integer: 'an integer',
  boolean: 'a boolean',
}

/** The messages of these errors name ids or principals. */
const REASONS: Partial<Record<ErrorCode, [problem: string, field?: string]>> = {
  UNKNOWN_FRAMEWORK: ['the framework has not subscribed to this master'],
  NOT_SUBSCRIBED: ['the framework is not subscribed'],
  FRAMEWORK_REMOVED: ['the framework has been removed'],
  FRAMEWORK_FAILED_OVER: ['is not that of the current subscription', 'stream_id'],
  UNKNOWN_AGENT: ['no such agent is registered', 'agent_id'],
  AGENT_DISCONNECTED: ['the agent is disconnected', 'agent_id'],
  NOT_FOUND: ['no such operation waits for an acknowledgement', 'operation_id'],
  RATE_LIMITED: ['too many calls are waiting'],
  DENIED: ['the sender lacks the permission'],
}

/** @param problem from `decode`. Only JSON's parser quotes its input. */
export function unreadable(data: Uint8Array, problem: string): CallFault {
  const size = counted(data.length, 'byte')
  const reason = formatOf(data) === 'json' ? 'as JSON' : `as MessagePack: ${problem}`
  return dropped(undefined, undefined, `a payload of ${size} cannot be read ${reason}`)
}

/** @param value a decoded payload that `validateCall` has refused */
export function invalid(value: unknown, refusal: Failure): CallFault {
  if (!isObject(value))
    return dropped(undefined, undefined, mismatch('a call must be a map with named fields', value))
  const declared = schedulerCalls.find(({ name }) => name === value.type)
  if (declared === undefined) {
    const expected = oneOf(schedulerCalls.map(({ name }) => name))
    return dropped(undefined, 'type', mismatch(expected, value.type), refusal.code)
  }
  const call = fromJson(declared.body, value)
  const problem = firstProblem(declared.body, call)
  if (problem === undefined) {
    const [field, expected] = brokenRule(call as Call) ?? []
    if (field === undefined || expected === undefined) return refused(call as Call, refusal)
    return dropped(declared.name, field, mismatch(expected, valueAt(call, field.split('.'))))
  }
  const path = pathOf(problem, call)
  const given = valueAt(value, path)
  return dropped(declared.name, pathText(path), mismatch(expectation(problem), given))
}

/** A well-formed call that its handler has refused. */
export function refused({ type }: Call, { code, details }: Failure): CallFault {
  const known = REASONS[code]
  if (known !== undefined) return dropped(type, known[1], known[0], code)
  const { problem = 'send the call as a request to learn why', field } = details ?? {}
  const fault = dropped(type, undefined, withoutQuotes(String(problem)), code)
  return typeof field === 'string' ? { ...fault, field } : fault
}

export function oneOf(names: readonly unknown[]): string {
  return `must be one of ${names.filter((name) => name !== 'UNKNOWN').join(', ')}`
}

/** Removes all from the first quotation mark to the last, or to the end of a text that is cut off. */
function withoutQuotes(problem: string): string {
  const quoted = problem.endsWith('...') ? /['"`].*/s : /['"`](.*['"`]|.*)/s
  return problem.replace(quoted, "'...'").slice(0, 500)
}

function pathOf({ instancePath, keyword, params }: Problem, call: unknown): Array<string | number> {
  const path: Array<string | number> = []
  for (const step of instancePath.split('/').slice(1)) {
    const name = step.replaceAll('~1', '/').replaceAll('~0', '~')
    path.push(Array.isArray(valueAt(call, path)) ? Number(name) : name)
  }
  if (keyword === 'required')
    path.push((params as { requiredProperties: string[] }).requiredProperties[0]!)
  return path
}

function expectation({ keyword, params, message }: Problem): string {
  const { type = '', allowedValues = [] } = params as { type?: string; allowedValues?: unknown[] }
  if (keyword === 'required') return 'is required'
  if (keyword === 'enum') return oneOf(allowedValues)
  return keyword === 'type' ? `must be ${TYPE_NAMES[type] ?? type}` : message
}
