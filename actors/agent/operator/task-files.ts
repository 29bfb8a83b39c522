/**
 * Answers a framework's calls for the files of its tasks, which the master passes on. Only the
 * sandbox of that task is accessible, whatever `..` and symbolic links say.
 */
import { posix } from 'node:path'
import type { ServeTaskFile } from '../../../protocol/agent/index.ts'
import { errorReply, type Failure, fail, failure } from '../../../protocol/errors.ts'
import { err, ok, type Result } from '../../../protocol/result.ts'
import {
  type ListTaskFilesCall,
  type ReadTaskFileCall,
  requestIn,
  type TaskFileEntry,
} from '../../../protocol/scheduler/task-files.ts'
import type { Payload, Reply } from '../../../protocol/schemas/message.ts'
import type { Context, Disk } from '../../../src/runtime/index.ts'
import { encodeAnswer } from '../../../src/runtime/paging/index.ts'
import { noRoom, shareOfLogin } from '../../../src/security/acl/owners.ts'
import { admit, admitLogin } from '../access/index.ts'
import type { AgentHandlers } from '../machine.ts'
import type { AgentState } from '../state.ts'
import { inOrder } from '../tasks/reused-ids.ts'
import { inDirectory, type Locate } from './files.ts'
import { type Followers, follow, noFollowers, partBytesMax, waitingMax } from './follow.ts'
import { isOutput, readOutput } from './rotated-output.ts'
import { liveTask, sandboxSearch, type TaskSandbox, type WantedTask } from './task-sandbox.ts'

type Order = Payload<typeof ServeTaskFile>
type Respond = (outcome: Result<object, Failure>) => undefined
type ReadRequest = Payload<typeof ReadTaskFileCall>['read_task_file']
type ListRequest = Payload<typeof ListTaskFilesCall>['list_task_files']

const pageEntriesMax = 1000
/** The size of an entry with the longest name, in JSON. */
const entryBytesMax = 1700

/** Frameworks do not use up the room of operators. */
const followersOf = new WeakMap<AgentState, Followers>()

export const taskFiles: AgentHandlers = {
  SERVE_TASK_FILE(state, order, cx) {
    cx.reply({})
    const respond: Respond = (outcome) => {
      const body = outcome.ok ? outcome.value : errorReply(outcome.error)
      cx.publish(order.reply, encodeAnswer(body, order.format, cx))
    }
    // The launch of the task may still wait.
    inOrder(state, order.call.framework_id.value, () => serve(state, order, respond, cx))
  },
}

function serve(state: AgentState, order: Order, respond: Respond, cx: Context): undefined {
  const { call, login } = order
  const { task_id, path } = requestIn(call)
  if (!isInside(path)) return respond(err(outside(path)))
  const followers = followersOf.getOrInsertComputed(state, noFollowers)
  const share = shareOfLogin(state.access.acls, login)
  const free = followers.slots.take(share)
  if (free === undefined) return respond(err(noRoom(waitingMax, share)))
  const done: Respond = (outcome) => {
    free()
    respond(outcome.ok ? outcome : err(explained(outcome.error, call)))
  }
  const wanted = { framework: call.framework_id.value, task: task_id.value, place: order.place }
  const wasLive = liveTask(state, wanted) !== undefined
  const search = sandboxSearch(state, wanted)
  cx.job(
    () => search(cx.ports.disk),
    (found) => {
      if (!found.ok) return done(fail('INTERNAL', { reason: found.error.message }))
      const sandbox = found.value
      const details = { task_id: task_id.value, hostname: state.info.hostname }
      if (sandbox === undefined)
        return done(fail(wasLive ? 'TASK_NOT_STARTED' : 'NO_SANDBOX', details))
      const refusal =
        refusalOfStranger(order, sandbox) ??
        (order.needs_access ? refusalOfOperator(state, login, sandbox, cx) : undefined)
      if (refusal !== undefined) return done(err(refusal))
      if (call.type === 'LIST_TASK_FILES') return list(sandbox, call.list_task_files, done, cx)
      const source = { state, wanted: { ...wanted, place: sandbox.place }, sandbox }
      read(source, followers, call.read_task_file, partBytesMax(order.format, cx), done, cx)
    },
  )
}

/** A login may take the id of another's ended framework, and must not get its files that way. */
function refusalOfStranger(order: Order, { principal }: TaskSandbox): Failure | undefined {
  const { login, is_anonymous, call } = order
  if (login === undefined || login === principal) return undefined
  if (principal === undefined && is_anonymous) return undefined
  const task_id = requestIn(call).task_id.value
  const message = `The login ${login} has not launched the task ${task_id}, so it cannot read its files as a framework. An operator can, with "meseta task logs".`
  return { code: 'DENIED', message, details: { task_id } }
}

/** A framework must not be a way around the rules for an operator. */
function refusalOfOperator(
  state: AgentState,
  login: string | undefined,
  { path }: TaskSandbox,
  cx: Context,
): Failure | undefined {
  const call = { type: 'READ_FILE', read_file: { path, offset: 0 } } as const
  const refusal = admitLogin(state, login, undefined, cx) ?? admit(state, call, login, cx)
  if (refusal?.code !== 'NOT_FOUND') return refusal
  return failure('DENIED', { principal: login, action: 'access_sandboxes' })
}

interface Source {
  readonly state: AgentState
  readonly wanted: WantedTask
  readonly sandbox: TaskSandbox
}

function read(
  { state, wanted, sandbox }: Source,
  followers: Followers,
  { path, offset = 0, length = Number.POSITIVE_INFINITY, wait_ms = 0 }: ReadRequest,
  bytesMax: number,
  done: Respond,
  cx: Context,
): void {
  const request = { path, offset, length }
  const hasEnded = () => liveTask(state, wanted) === undefined
  const readPart = () => readOutput(cx.ports.disk, locateIn(sandbox), request, { bytesMax })
  follow(followers, { path, length, wait_ms, read: readPart, hasEnded }, cx, (part, ended) => {
    const { place } = sandbox
    if (part.ok) {
      const { size, offset, data } = part.value
      return done(ok({ place, size, offset, data, ended } satisfies Reply<typeof ReadTaskFileCall>))
    }
    // The task may yet create it.
    const isAwaited = !ended && isMissing(part.error) && (wait_ms > 0 || isOutput(path))
    done(isAwaited ? ok({ place, size: 0, offset, data: new Uint8Array(0), ended }) : part)
  })
}

function list(
  sandbox: TaskSandbox,
  { path, after }: ListRequest,
  done: Respond,
  cx: Context,
): void {
  const { disk } = cx.ports
  const count = Math.max(1, Math.min(pageEntriesMax, Math.floor(cx.maxPayload / entryBytesMax) - 1))
  const page = async (directory: string): Promise<Reply<typeof ListTaskFilesCall>> => {
    const rest = (await disk.list(directory)).filter((name) => after === undefined || name > after)
    const names = rest.slice(0, count)
    const entries = await Promise.all(names.map((name) => entryOf(disk, directory, name)))
    const next = rest.length > count && { next: names.at(-1) as string }
    return { place: sandbox.place, entries: entries.flatMap((each) => each ?? []), ...next }
  }
  cx.job(
    () => inDirectory(disk, locateIn(sandbox), path, page),
    (listed) => done(listed.ok ? listed.value : fail('INTERNAL', { reason: listed.error.message })),
  )
}

async function entryOf(
  disk: Disk,
  directory: string,
  name: string,
): Promise<TaskFileEntry | undefined> {
  const stat = await disk.stat(`${directory}/${name}`)
  if (stat === undefined) return undefined
  const kinds = ['file', 'directory', 'symlink'] as const
  const kind = kinds.find((each) => each === stat.kind) ?? 'other'
  return { name, kind, size: stat.size, modified: stat.mtimeMs / 1000 }
}

function locateIn({ path: within, root }: TaskSandbox): Locate {
  return (path) => ({ path: posix.resolve(within, path), within, root })
}

function isInside(path: string): boolean {
  return !posix.isAbsolute(path) && posix.normalize(path).split('/')[0] !== '..'
}

function isMissing({ code, details }: Failure): boolean {
  return code === 'NOT_FOUND' && details?.withheld !== true
}

function outside(path: string): Failure {
  const message = `${path} leads out of the task's sandbox. Paths are relative to it, and links to volumes, secrets and other places are not followed.`
  return { code: 'DENIED', message, details: { path } }
}

function explained(error: Failure, call: Order['call']): Failure {
  const { task_id, path } = requestIn(call)
  if (error.code !== 'NOT_FOUND') return error
  if (!isMissing(error)) return outside(path)
  const kind = call.type === 'LIST_TASK_FILES' ? 'directory' : 'regular file'
  return { ...error, message: `The task ${task_id.value} has no ${kind} ${path}.` }
}
