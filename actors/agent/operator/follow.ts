/**
 * Reads files of sandboxes while they grow. A client requests the next part when it has room for
 * it, and may request several at once. So a slow reader affects nobody, and a fast one gets as much
 * as the broker can carry. A call at the end of the file waits here for more data.
 */
import { encode, type Format } from '../../../protocol/encoding/codec.ts'
import { concat, encodeFields } from '../../../protocol/encoding/splice.ts'
import { type Failure, fail } from '../../../protocol/errors.ts'
import { type FollowFile, followFileBytesMax } from '../../../protocol/operator/index.ts'
import { err, ok, type Result } from '../../../protocol/result.ts'
import type { Payload } from '../../../protocol/schemas/message.ts'
import { type Share, Slots } from '../../../src/base/fair.ts'
import { backoff } from '../../../src/base/time.ts'
import type { Context } from '../../../src/runtime/index.ts'
import { noRoom } from '../../../src/security/acl/owners.ts'
import { isLive } from '../phases.ts'
import type { AgentState } from '../state.ts'
import { type FilePart, locateIn, readFile, type StartOffset } from './files.ts'
import { offsetSince } from './output-times.ts'
import { readOutput } from './rotated-output.ts'

/** Maximum number of calls that wait at the ends of their files. */
export const waitingMax = 1000
/** Pause before an unchanged file is checked again, ms; doubles up to the second number. */
const pauseMsMin = 20
const pauseMsMax = 200
/** The size of an answer without its data. */
const frameBytes = 2048

type Request = Payload<typeof FollowFile>['follow_file']
/** The bytes of an answer, or an error. */
type Answer = Result<Uint8Array, Failure>

/** The waiting calls of one agent. */
export interface Followers {
  readonly slots: Slots
  /** By timer: the file, and a function that checks it at once. */
  readonly waiting: Map<string, { readonly path: string; readonly poll: () => void }>
}

export const noFollowers = (): Followers => ({ slots: new Slots(waitingMax), waiting: new Map() })

/** A user has typed input for a task, and waits for its output. */
export function wakeFollowers({ waiting }: Followers, framework: string, executor: string): void {
  for (const { path, poll } of waiting.values())
    if (path.startsWith(`/frameworks/${framework}/executors/${executor}/`)) poll()
}

export function followFile(
  state: AgentState,
  followers: Followers,
  request: Request,
  share: Share,
  format: Format,
  cx: Context,
  respond: (answer: Answer) => void,
): void {
  const { wait_ms = 0, since } = request
  const free = followers.slots.take(share)
  if (free === undefined) {
    respond(err(noRoom(waitingMax, share)))
    return
  }
  const locate = locateIn(state)
  const bytesMax = partBytesMax(format, cx)
  const begins: StartOffset | undefined =
    since === undefined
      ? undefined
      : (realPath, file) => offsetSince(state.outputTimes, realPath, file, since * 1000)
  const readPart = request.across_rotations ? readOutput : readFile
  const file: Followed = {
    path: request.path,
    length: request.length,
    wait_ms,
    read: () => readPart(cx.ports.disk, locate, request, { bytesMax, begins }),
    hasEnded: () => hasEnded(state, request),
  }
  follow(followers, file, cx, (part, ended) => {
    free()
    respond(part.ok ? answerOf(part.value, ended, format) : part)
  })
}

/** The most bytes of a file that fit into an answer. */
export function partBytesMax(format: Format, { maxPayload }: Context): number {
  const room = maxPayload - frameBytes
  // In JSON, bytes are Base64 text, a third longer.
  return Math.min(followFileBytesMax, format === 'json' ? Math.floor(room * 0.75) : room)
}

interface Followed {
  readonly path: string
  readonly length: number | undefined
  readonly wait_ms: number
  read(): Promise<Result<FilePart, Failure>>
  /** Whether nobody writes to the file any more. */
  hasEnded(): boolean
}

/** Reads until there are bytes, the writer has ended, or the time is up. */
export function follow(
  followers: Followers,
  file: Followed,
  cx: Context,
  done: (part: Result<FilePart, Failure>, ended: boolean) => void,
): void {
  const deadlineMs = cx.monotonic() + file.wait_ms
  const timer = `follow ${cx.newId()}`

  // Checks first whether the task has ended, so that its last output is included.
  const poll = (ended: boolean, pauseMs: number) =>
    cx.job(file.read, (outcome) => {
      if (!outcome.ok) return done(fail('INTERNAL', { reason: outcome.error.message }), ended)
      const part = outcome.value
      if (part.ok && part.value.data.length > 0) return done(part, false)
      // The output was rotated while it was read.
      if (part.ok && part.value.offset < part.value.size && file.length !== 0)
        return done(part, false)
      if (!ended && file.hasEnded()) return poll(true, pauseMs)
      if (ended || cx.monotonic() >= deadlineMs) return done(part, ended)
      const again = (delayMs: number, nextMs: number) =>
        cx.after(timer, delayMs, () => {
          followers.waiting.delete(timer)
          poll(false, nextMs)
        })
      again(pauseMs, backoff(pauseMs, pauseMsMax))
      followers.waiting.set(timer, { path: file.path, poll: () => again(0, pauseMsMin) })
    })
  poll(false, pauseMsMin)
}

function answerOf(part: FilePart, ended: boolean, format: Format): Answer {
  const type = 'FOLLOW_FILE'
  if (format === 'json') return ok(encode({ type, follow_file: { ...part, ended } }, format))
  // Built by hand, because the data is then copied once instead of five times.
  const { data, ...rest } = part
  const fields = encodeFields({ ...rest, ended })
  const bin32 = new Uint8Array(5)
  bin32[0] = 0xc6
  new DataView(bin32.buffer).setUint32(1, data.length)
  const map = (count: number) => Uint8Array.of(0x80 | count)
  const head = [map(2), encode('type'), encode(type), encode('follow_file'), map(fields.count + 1)]
  return ok(concat([...head, fields.bytes, encode('data'), bin32, data]))
}

/** Whether nobody writes to it any more, because its task or executor has ended or is unknown. */
function hasEnded({ frameworks, launched }: AgentState, { path, task_id }: Request): boolean {
  const [, container] = /^\/containers\/([^/]+)\//.exec(path) ?? []
  const own = container === undefined ? undefined : launched.containers.get(container)
  if (own !== undefined) return own.record.end !== undefined
  const [, framework = '', executor = ''] =
    /\/frameworks\/([^/]+)\/executors\/([^/]+)\//.exec(path) ?? []
  const known = frameworks.get(framework)
  const writer =
    task_id === undefined ? known?.executors.get(executor) : known?.tasks.get(task_id.value)
  return writer === undefined || !isLive(writer)
}
