/**
 * How a framework reads the files of its tasks. Meseta only. The master checks who calls, and
 * passes the call to the task's agent. That answers the framework itself, so the bytes avoid the
 * master.
 */
import Type, { type Static, type TProperties } from 'typebox'
import { member } from '../schemas/family.ts'
import { Bytes, Double, Uint64 } from '../schemas/schema.ts'
import { AgentId, ContainerId, ExecutorId, FrameworkId, idProblem, TaskId } from '../v1/ids.ts'

/** The longest that a call waits for more bytes, ms. */
export const taskFileWaitMsMax = 30_000

/**
 * The fields of a task's status that say where it ran. The master knows them for running and
 * recent tasks. With `container_id`, they choose one among tasks that have had the same id.
 */
const place = {
  agent_id: Type.Optional(AgentId),
  executor_id: Type.Optional(ExecutorId),
  container_id: Type.Optional(ContainerId),
}

/** Pass these fields in further calls, so that all are for the same sandbox. */
export const TaskPlace = Type.Object(place)
export type TaskPlace = Static<typeof TaskPlace>

/** `path` is relative to the task's sandbox. */
function about<Fields extends TProperties>(fields: Fields) {
  return Type.Object({
    task_id: TaskId,
    ...place,
    path: Type.String({ maxLength: 4096 }),
    ...fields,
  })
}

const ReadRequest = about({
  offset: Type.Optional(Uint64),
  length: Type.Optional(Uint64),
  /** At the end of the file, how long to wait for more while the task runs. Default 0. */
  wait_ms: Type.Optional(Type.Integer({ minimum: 0, maximum: taskFileWaitMsMax })),
})

export const ReadTaskFileCall = member(
  'READ_TASK_FILE',
  'Returns up to 1 MB of a file in the sandbox of one of its tasks. Send it as a request.',
  { framework_id: FrameworkId, read_task_file: ReadRequest },
  Type.Object({
    place: TaskPlace,
    /** Of the whole file. For `stdout` and `stderr`, it counts the bytes that were rotated away. */
    size: Uint64,
    /** Of `data`. It is later than requested if the output before it was rotated away. */
    offset: Uint64,
    data: Bytes,
    /** Everything has been read, and the task has ended. */
    ended: Type.Boolean(),
  }),
)

const ListRequest = about({
  /** The `next` of the previous answer. */
  after: Type.Optional(Type.String({ maxLength: 1024 })),
})

const TaskFileEntry = Type.Object({
  name: Type.String(),
  kind: Type.Enum(['file', 'directory', 'symlink', 'other']),
  /** In bytes. */
  size: Uint64,
  /** In seconds since the Unix epoch. */
  modified: Double,
})
export type TaskFileEntry = Static<typeof TaskFileEntry>

export const ListTaskFilesCall = member(
  'LIST_TASK_FILES',
  'Lists a directory in the sandbox of one of its tasks, by name. Send it as a request.',
  { framework_id: FrameworkId, list_task_files: ListRequest },
  Type.Object({
    place: TaskPlace,
    entries: Type.Array(TaskFileEntry),
    /** Present if there are more entries. */
    next: Type.Optional(Type.String()),
  }),
)

export const TaskFileCall = Type.Union([ReadTaskFileCall.body, ListTaskFilesCall.body])
export type TaskFileCall = Static<typeof TaskFileCall>

export function isTaskFileCall(call: { readonly type: string }): call is TaskFileCall {
  return call.type === ReadTaskFileCall.name || call.type === ListTaskFilesCall.name
}

export type TaskFileRequest = Static<typeof ReadRequest> | Static<typeof ListRequest>

export function requestIn(call: TaskFileCall): TaskFileRequest {
  return call.type === 'READ_TASK_FILE' ? call.read_task_file : call.list_task_files
}

/** The agent's records lie beside the sandboxes, under names with a dot. */
export function isTaskContainerId(id: string): boolean {
  return /^[\w-]{1,128}$/.test(id)
}

/** The ids become parts of a path. */
export function wrongTaskFileId(call: TaskFileCall): [field: string, expected: string] | undefined {
  const request = requestIn(call)
  const payload = call.type.toLowerCase()
  for (const name of ['task_id', 'agent_id', 'executor_id'] as const) {
    const problem = request[name] && idProblem(request[name].value)
    if (problem) return [`${payload}.${name}.value`, problem]
  }
  const { container_id: id } = request
  const isValid = [id, id?.parent].every((each) => !each || isTaskContainerId(each.value))
  if (isValid && id?.parent?.parent === undefined) return undefined
  return [`${payload}.container_id`, "must be the one in the task's status"]
}
