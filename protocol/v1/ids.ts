/**
 * Identifiers, times and addresses of Mesos v1.
 *
 * Ids become path segments and subject tokens. That is checked where an id enters (`idProblem`,
 * `frameworkIdProblem`), not in the documents: in an ACCEPT one invalid task id must fail only that
 * task, not the call.
 */
import Type, { type Static } from 'typebox'
import { Bytes, Int32, named } from '../schemas/schema.ts'
import { newFramework, token } from '../subjects.ts'
import { Parameter } from './resources.ts'

const id = Type.Object({ value: Type.String() })

export interface FrameworkId extends Static<typeof id> {}
export const FrameworkId = named<FrameworkId>('FrameworkID', id)

export interface OfferId extends Static<typeof id> {}
export const OfferId = named<OfferId>('OfferID', id)

export interface AgentId extends Static<typeof id> {}
export const AgentId = named<AgentId>('AgentID', id)

export interface TaskId extends Static<typeof id> {}
export const TaskId = named<TaskId>('TaskID', id)

export interface ExecutorId extends Static<typeof id> {}
export const ExecutorId = named<ExecutorId>('ExecutorID', id)

export interface OperationId extends Static<typeof id> {}
export const OperationId = named<OperationId>('OperationID', id)

/** A container, and the container it is nested in. */
export interface ContainerId {
  value: string
  parent?: ContainerId
}
export const ContainerId = named<ContainerId>(
  'ContainerID',
  Type.Cyclic(
    {
      ContainerID: Type.Object({
        value: Type.String(),
        parent: Type.Optional(Type.Ref('ContainerID')),
      }),
    },
    'ContainerID',
  ),
)

/** The 16 bytes of a UUID. */
const uuid = Type.Object({ value: Bytes })
export interface Uuid extends Static<typeof uuid> {}
export const Uuid = named<Uuid>('UUID', uuid)

/**
 * int64. Current times are beyond 2^53, and a double represents them to a quarter of a microsecond.
 */
const Nanoseconds = Type.Integer({ minimum: -(2 ** 63), maximum: 2 ** 63 })

/** A time in nanoseconds since the Unix epoch. */
const timeInfo = Type.Object({ nanoseconds: Nanoseconds })
export interface TimeInfo extends Static<typeof timeInfo> {}
export const TimeInfo = named<TimeInfo>('TimeInfo', timeInfo)

const durationInfo = Type.Object({ nanoseconds: Nanoseconds })
export interface DurationInfo extends Static<typeof durationInfo> {}
export const DurationInfo = named<DurationInfo>('DurationInfo', durationInfo)

const address = Type.Object({
  hostname: Type.Optional(Type.String()),
  ip: Type.Optional(Type.String()),
  port: Int32,
})
export interface Address extends Static<typeof address> {}
export const Address = named<Address>('Address', address)

const url = Type.Object({
  scheme: Type.String(),
  address: Address,
  path: Type.Optional(Type.String()),
  query: Type.Optional(Type.Array(Parameter)),
  fragment: Type.Optional(Type.String()),
})
export interface Url extends Static<typeof url> {}
export const Url = named<Url>('URL', url)

const unavailability = Type.Object({ start: TimeInfo, duration: Type.Optional(DurationInfo) })
/** A maintenance window; unbounded without a duration. */
export interface Unavailability extends Static<typeof unavailability> {}
export const Unavailability = named<Unavailability>('Unavailability', unavailability)

const machineId = Type.Object({
  hostname: Type.Optional(Type.String()),
  ip: Type.Optional(Type.String()),
})
export interface MachineId extends Static<typeof machineId> {}
export const MachineId = named<MachineId>('MachineID', machineId)

/** Maximum length of an id in bytes of UTF-8: the same as for a file name. */
export const idBytesMax = 255

// biome-ignore lint/suspicious/noControlCharactersInRegex: control characters are what it looks for
const unfitForPath = /[/\\\u0000-\u001f\u007f]/
const loneSurrogate = /\p{Surrogate}/u

/**
 * Why a text cannot be the id of a task, executor, agent or framework; undefined if it can. Ids are
 * used as names of directories.
 * @example idProblem('../etc') // 'must not contain "/", "\\" or control characters'
 */
export function idProblem(id: string): string | undefined {
  if (isPlainId(id)) return undefined
  if (id === '') return 'must not be empty'
  // A UTF-16 unit takes at most 3 bytes, so short ids need not be measured.
  if (3 * id.length > idBytesMax && Buffer.byteLength(id) > idBytesMax)
    return `must have at most ${idBytesMax} bytes`
  if (id === '.' || id === '..') return 'must not be "." or ".."'
  // Encodings differ in what they make of it, so the id would not stay the same.
  if (loneSurrogate.test(id)) return 'must be valid Unicode'
  if (unfitForPath.test(id)) return 'must not contain "/", "\\" or control characters'
  return undefined
}

const plainId = /^[\w-]+$/

/** Most ids pass this one test, and need no other. */
function isPlainId(id: string): boolean {
  return id.length <= idBytesMax && plainId.test(id)
}

/** Like `idProblem`, for the id of a framework, which people also type in subjects. */
export function frameworkIdProblem(id: string): string | undefined {
  if (isPlainId(id) && id !== newFramework) return undefined
  const problem = idProblem(id)
  if (problem) return problem
  if (id === newFramework) return `must not be "${newFramework}", which stands for no id`
  return token(id) === id ? undefined : 'must not contain ".", "*", ">", "%" or white space'
}

/**
 * Describes the first invalid id directly within a payload, in a sentence that names the place.
 * @example idFieldsProblem('kill', { task_id: { value: '..' } }) // 'kill.task_id.value: must not
 * be ...'
 */
export function idFieldsProblem(payloadName: string, payload: object): string | undefined {
  return wrongIdField(payloadName, payload)?.join(': ')
}

/** The same in two parts. */
export function wrongIdField(
  payloadName: string,
  payload: object,
): [field: string, expected: string] | undefined {
  for (const name in payload) {
    if (name !== 'task_id' && name !== 'executor_id' && name !== 'agent_id') continue
    const problem = idProblem((payload as Record<string, { value: string }>)[name]!.value)
    if (problem) return [`${payloadName}.${name}.value`, problem]
  }
  return undefined
}
