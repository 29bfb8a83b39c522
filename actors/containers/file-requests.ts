/** Asks the scheduler for the files that were sent with a service or job (protocol/work/files.ts). */
import { decode, encode } from '../../protocol/encoding/codec.ts'
import type { Failure } from '../../protocol/errors.ts'
import type { Reply } from '../../protocol/schemas/message.ts'
import { subjects } from '../../protocol/subjects.ts'
import { CHUNK_BYTES, GetSentFile, sentFileOf } from '../../protocol/work/files.ts'
import { filesOfVolume } from '../../protocol/work/task-files.ts'
import { sleep } from '../../src/base/time.ts'
import type { Context, Outcome } from '../../src/runtime/index.ts'
import { type ContainerConfig, roleOf } from './config.ts'
import type { IsolatorContext } from './isolator.ts'

const TIMEOUT_MS = 10_000
/** A new scheduler takes over within seconds. */
const ATTEMPTS_MAX = 30
const PAUSE_MS = 1000

function hasSentFiles({ command, container }: ContainerConfig): boolean {
  return (
    (command?.uris ?? []).some(({ value }) => sentFileOf(value) !== undefined) ||
    (container?.volumes ?? []).some((volume) => filesOfVolume(volume)?.sha256 !== undefined)
  )
}

/**
 * Lets the preparation of a container, which runs outside the actor's turns, send one request at a time.
 * Undefined if it has no need to.
 */
export function fileRequestsOf(containerConfig: ContainerConfig, cx: Context) {
  if (!hasSentFiles(containerConfig)) return undefined
  type Request = readonly [data: Uint8Array, answer: (outcome: Outcome<Uint8Array>) => void]
  let submit: (request?: Request) => void = () => {}
  const listen = () => {
    const next = new Promise<Request | undefined>((resolve) => {
      submit = resolve
    })
    cx.job(
      () => next,
      (outcome) => {
        if (!outcome.ok || outcome.value === undefined) return
        const [data, answer] = outcome.value
        cx.request(subjects(cx.cluster).workFile, data, { timeoutMs: TIMEOUT_MS }, answer)
        listen()
      },
    )
  }
  listen()
  return {
    request: (data: Uint8Array) =>
      new Promise<Outcome<Uint8Array>>((resolve) => submit([data, resolve])),
    close: () => submit(),
  }
}

export async function* chunksOf(
  sha256: string,
  context: IsolatorContext,
): AsyncIterable<Uint8Array> {
  for (let chunk = 0, size = 1; chunk * CHUNK_BYTES < size; chunk++) {
    const answer = await requestChunk(sha256, chunk, context)
    size = answer.size
    // A copy, because the data is a view into a buffer of the connection.
    yield new Uint8Array(answer.data)
  }
}

export async function readSentFile(sha256: string, context: IsolatorContext): Promise<Uint8Array> {
  const chunks: Uint8Array[] = []
  for await (const chunk of chunksOf(sha256, context)) chunks.push(chunk)
  return Buffer.concat(chunks)
}

async function requestChunk(sha256: string, chunk: number, context: IsolatorContext) {
  const { requestFile, containerConfig, ports, signal } = context
  const role = roleOf(containerConfig)
  const failed = (why: string) => new Error(`cannot fetch the files that were sent: ${why}`)
  if (requestFile === undefined || role === undefined) throw failed('only tasks can have them')
  const request = encode({ type: GetSentFile.name, get_sent_file: { role, sha256, chunk } })
  for (let attempt = 1; ; attempt++) {
    const outcome = await unlessAborted(requestFile(request), signal)
    if (outcome.ok) {
      const decoded = decode(outcome.value)
      if (!decoded.ok) throw failed(decoded.error)
      const answer = decoded.value.value as Reply<typeof GetSentFile> | { readonly error: Failure }
      if ('error' in answer) throw failed(answer.error.message)
      return answer.get_sent_file
    }
    if (outcome.error.code === 'DENIED')
      throw failed('the broker does not let agents ask the scheduler; run "meseta security renew"')
    if (attempt === ATTEMPTS_MAX) throw failed('no scheduler answers')
    await unlessAborted(sleep(ports.clock, PAUSE_MS), signal)
  }
}

export function unlessAborted<T>(promise: Promise<T>, signal: AbortSignal): Promise<T> {
  signal.throwIfAborted()
  return new Promise((resolve, reject) => {
    const abort = () => reject(signal.reason)
    signal.addEventListener('abort', abort, { once: true })
    promise.then(resolve, reject).finally(() => signal.removeEventListener('abort', abort))
  })
}
