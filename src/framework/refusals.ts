/** Finds the launches of an ACCEPT that cannot be sent: wrong ones, and those that do not fit into a message. */

import { decode, encode } from '../../protocol/encoding/codec.ts'
import type { CallOf } from '../../protocol/scheduler/index.ts'
import {
  fieldOf,
  type Launch,
  launchesIn,
  launchProblem,
} from '../../protocol/scheduler/launches.ts'
import { isObject } from '../../protocol/schemas/is-object.ts'
import { clipped } from '../../protocol/sizes.ts'
import type { TaskStatus } from '../../protocol/v1/status.ts'
import { inputProblem } from './executor/values.ts'

export type Accept = CallOf<'ACCEPT'>

export interface Refusal {
  readonly launch: Launch
  /** TASK_DROPPED if the same launch may succeed in another call. */
  readonly state: 'TASK_ERROR' | 'TASK_DROPPED'
  readonly message: string
}

/** Room for the stream's id, and for the lengths of lists. */
const RESERVE_BYTES = 256
/** For one argument or variable of a process. */
const PART_BYTES_MAX = 128 * 1024 - 1

/** In plain JavaScript, an id may have any form. A status must still name the task. */
export function idOf(task: unknown, field: 'task_id' | 'agent_id'): string {
  const id = fieldOf(task, field, 'value') ?? fieldOf(task, field)
  return typeof id === 'object' ? '' : String(id ?? '')
}

/** @param problemOf says why a launch is wrong, if it is */
export function refusalsOf(
  { accept }: Accept,
  problemOf: (launch: Launch) => string | undefined,
): Refusal[] {
  return [...launchesIn(accept.operations)].flatMap((launch) => {
    const message = problemOf(launch)
    return message === undefined ? [] : { launch, state: 'TASK_ERROR', message }
  })
}

/** A mistake that the master would not report for the tasks. */
export function mistakeIn({ accept }: Accept, launch: Launch): string | undefined {
  const type = launch.task === undefined ? 'LAUNCH_GROUP' : 'LAUNCH'
  if (accept.operations?.[launch.operation]?.type !== type) return `operation.type: must be ${type}`
  return launch.tasks.map((task) => inputProblem(task) ?? lengthProblem(task)).find(Boolean)
}

/** The agent would report only the exit status 126. */
function lengthProblem(task: unknown): string | undefined {
  const command = fieldOf(task, 'command') ?? fieldOf(task, 'executor', 'command')
  const listOf = (list: unknown): unknown[] => (Array.isArray(list) ? list : [])
  let problem = excessOfPart('the command', fieldOf(command, 'value'))
  for (const word of listOf(fieldOf(command, 'arguments')))
    problem ??= excessOfPart('an argument', word)
  for (const variable of listOf(fieldOf(command, 'environment', 'variables'))) {
    const { name, value } = isObject(variable) ? variable : {}
    if (typeof name !== 'string' || typeof value !== 'string') continue
    if (mayExceed(name.length + 1 + value.length))
      problem ??= excessOfPart(`the variable ${name}`, `${name}=${value}`)
  }
  return problem
}

/** A UTF-16 code unit takes at most three bytes, so most texts need not be measured. */
function mayExceed(length: number): boolean {
  return 3 * length > PART_BYTES_MAX
}

function excessOfPart(what: string, text: unknown): string | undefined {
  const bytes = typeof text === 'string' && mayExceed(text.length) ? Buffer.byteLength(text) : 0
  if (bytes <= PART_BYTES_MAX) return undefined
  return `${what} has ${bytes} bytes, but Linux allows ${PART_BYTES_MAX}. Pass a file in uris, or an input to an executor`
}

/** Why the master would drop a call with this launch. */
export function formProblem(launch: Launch): string | undefined {
  const unsendable = (why: unknown) =>
    `the ${nounOf(launch)} has a value that cannot be sent: ${why}`
  try {
    const decoded = decode(encode(launch.document))
    return launchProblem(launch) ?? (decoded.ok ? undefined : unsendable(decoded.error))
  } catch (error) {
    return unsendable(error)
  }
}

function nounOf({ task }: Launch): string {
  return task === undefined ? 'group' : 'task'
}

/** The launches that must go, so that the call fits. An offer can be accepted only once. */
export function excessOf(call: Accept, bytesMax: number): Refusal[] {
  const launches = [...launchesIn(call.accept.operations)]
  const room = bytesMax - RESERVE_BYTES - encode(without(call, launches)).length
  let left = room
  return launches.flatMap((launch): Refusal[] => {
    const size = encode(launch.document).length
    if (size <= left) {
      left -= size
      return []
    }
    const limit = `the broker's limit of ${bytesMax} bytes for a call`
    const tooLarge = `the ${nounOf(launch)} has ${size} bytes, which exceeds ${limit}; put its data into a file`
    const tooMany = `the tasks of this launch together exceed ${limit}; launch this one again`
    return size > room
      ? [{ launch, state: 'TASK_ERROR', message: tooLarge }]
      : [{ launch, state: 'TASK_DROPPED', message: tooMany }]
  })
}

export function without(call: Accept, launches: readonly Launch[]): Accept {
  if (launches.length === 0) return call
  const gone = new Set(launches.map(({ operation, task }) => `${operation}.${task ?? ''}`))
  const operations = (call.accept.operations ?? []).flatMap((operation, at) => {
    if (gone.has(`${at}.`)) return []
    const tasks = operation?.launch?.task_infos
    if (!Array.isArray(tasks)) return operation
    const task_infos = tasks.filter((_, task) => !gone.has(`${at}.${task}`))
    return { ...operation, launch: { task_infos } }
  })
  return { ...call, accept: { ...call.accept, operations } }
}

/** What the master would report. */
export function statusesOf({ launch, state, message }: Refusal): TaskStatus[] {
  const invalid = launch.task === undefined ? 'REASON_TASK_GROUP_INVALID' : 'REASON_TASK_INVALID'
  return launch.tasks.map((task) => ({
    task_id: { value: idOf(task, 'task_id') },
    agent_id: { value: idOf(task, 'agent_id') },
    state,
    source: 'SOURCE_MASTER',
    ...(state === 'TASK_ERROR' && { reason: invalid }),
    message: clipped(message),
  }))
}
