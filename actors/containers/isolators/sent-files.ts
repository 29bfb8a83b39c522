/**
 * Files that were sent with a job (protocol/work-files.ts). The fetcher has no connection to the broker, so
 * the agent requests them from the scheduler. The fetcher then puts them into its cache, from where the
 * other tasks of the same role on this agent get them.
 */
import { decode, encode } from '../../../protocol/codec.ts'
import type { Failure } from '../../../protocol/errors.ts'
import type { Reply } from '../../../protocol/message.ts'
import { subjects } from '../../../protocol/subjects.ts'
import { CHUNK_BYTES, GetSentFile, sentFileOf } from '../../../protocol/work-files.ts'
import { cacheEntry, cacheKey } from '../../../src/containers/fetcher/index.ts'
import type { Context, Outcome } from '../../../src/runtime/index.ts'
import { type ContainerConfig, roleOf } from '../config.ts'
import type { IsolatorContext } from '../isolator.ts'
import { setupPath } from '../paths.ts'

const TIMEOUT_MS = 10_000
/** A new scheduler takes over within seconds. */
const ATTEMPTS_MAX = 30
const PAUSE_MS = 1000

/** By entry of the cache: the end of the fetch that fills it. */
const receiving = new Map<string, Promise<unknown>>()

function sentAddresses({ command }: ContainerConfig): string[] {
  const all = (command?.uris ?? []).map(({ value }) => value)
  return [...new Set(all.filter((address) => sentFileOf(address) !== undefined))]
}

/**
 * Lets the preparation of a container, which runs outside the actor's turns, send one request at a time.
 * Undefined if it has no need to.
 */
export function fileRequestsOf(containerConfig: ContainerConfig, cx: Context) {
  if (sentAddresses(containerConfig).length === 0) return undefined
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

/** Calls `fetch` with a directory that has the sent files that the cache lacks. */
export async function withSentFiles(
  context: IsolatorContext,
  fetch: (received: string) => Promise<unknown>,
): Promise<void> {
  const { run, containerConfig, support, ports, signal } = context
  const directory = `${setupPath(run)}/received`
  const entryOf = (address: string) =>
    cacheEntry(support.fetcher.directory, cacheKey(address, roleOf(containerConfig)))
  const missing: string[] = []
  for (const address of sentAddresses(containerConfig))
    if ((await ports.disk.stat(entryOf(address))) === undefined) missing.push(address)
  if (missing.length === 0) {
    await fetch(directory)
    return
  }
  // The tasks of an array start at the same time, and one transfer is enough.
  const other = missing.map((address) => receiving.get(entryOf(address))).find(Boolean)
  if (other !== undefined) {
    await unlessAborted(other, signal)
    return withSentFiles(context, fetch)
  }
  const own = (async () => {
    try {
      await ports.disk.makeDirectory(directory, 0o700)
      for (const address of missing) await receive(sentFileOf(address) ?? '', directory, context)
      await fetch(directory)
    } finally {
      for (const address of missing) receiving.delete(entryOf(address))
      await ports.disk.removeTree(directory)
    }
  })()
  const ended = own.catch(() => undefined)
  for (const address of missing) receiving.set(entryOf(address), ended)
  await own
}

async function receive(sha256: string, directory: string, context: IsolatorContext): Promise<void> {
  const file = await context.ports.disk.open(`${directory}/${sha256}`, 'append')
  try {
    for (let chunk = 0, size = 1; chunk * CHUNK_BYTES < size; chunk++) {
      const answer = await requestChunk(sha256, chunk, context)
      size = answer.size
      await file.append(answer.data)
    }
  } finally {
    await file.close()
  }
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
    await unlessAborted(new Promise<void>((done) => ports.clock.setTimeout(done, PAUSE_MS)), signal)
  }
}

function unlessAborted<T>(promise: Promise<T>, signal: AbortSignal): Promise<T> {
  signal.throwIfAborted()
  return new Promise((resolve, reject) => {
    const abort = () => reject(signal.reason)
    signal.addEventListener('abort', abort, { once: true })
    promise.then(resolve, reject).finally(() => signal.removeEventListener('abort', abort))
  })
}
