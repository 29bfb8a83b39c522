/** Sends calls: the same as operators do, with the gateway's answer to a refusal. */
import { inPageWords } from './denials.ts'
import { fetchSignedIn } from './session.ts'
import type { FileRow } from './view-models/index.ts'

export class Refused extends Error {
  readonly code: string
  /** Advice for the user. */
  readonly advice: string
  constructor(message: string, advice: string, code: string) {
    super(message)
    this.name = 'Refused'
    this.advice = advice
    this.code = code
  }
}

export async function refusalIn(response: Response): Promise<Refused> {
  const [message = '', advice = ''] = (await response.text()).split('\n')
  return new Refused(inPageWords(message), advice, response.headers.get('meseta-error') ?? '')
}

async function checked(path: string, init?: RequestInit): Promise<Response> {
  const response = await fetchSignedIn(path, init).catch(() => {
    throw new Refused('The gateway does not answer.', 'Try again when the page is live.', '')
  })
  if (response.ok) return response
  throw await refusalIn(response)
}

/** Sends a call of the operator API. Rejects with Refused. */
export function call(type: string, payload: object): Promise<void> {
  return post('api/v1', type, payload)
}

/** Sends a call about services or jobs. Rejects with Refused. */
export function callScheduler(type: string, payload: object): Promise<void> {
  return post('ui/work', type, payload)
}

/** Sends a call about a shell in a container, and returns the answer. Rejects with Refused. */
export async function callShell<T>(agent: string, type: string, payload: object): Promise<T> {
  const name = type.toLowerCase()
  const path = `ui/shell?agent=${encodeURIComponent(agent)}`
  const answer = (await (await send(path, { type, [name]: payload })).json()) as Record<string, T>
  return answer[name] as T
}

/** Sends a read-only call of the operator API. Rejects with Refused. */
export async function ask<T>(type: string): Promise<T> {
  const answer = (await (await send('api/v1', { type })).json()) as Record<string, T>
  return answer[type.toLowerCase()] as T
}

async function post(path: string, type: string, payload: object): Promise<void> {
  await send(path, { type, [type.toLowerCase()]: payload })
}

function send(path: string, document: object): Promise<Response> {
  const headers = { 'content-type': 'application/json' }
  return checked(path, { method: 'POST', headers, body: JSON.stringify(document) })
}

function address(page: string, query: Readonly<Record<string, string>>): string {
  return `ui/${page}?${new URLSearchParams(query)}`
}

/** Reads a document of the gateway. Rejects with Refused. */
export async function read<T>(
  page: string,
  query: Readonly<Record<string, string>>,
  signal?: AbortSignal,
): Promise<T> {
  const response = await checked(address(page, query), signal ? { signal } : {})
  return (await response.json()) as T
}

/** The agent that holds a sandbox. */
export interface FileHost {
  readonly agent: string
  readonly host: string
}

/** Names the host if its agent does not answer. The gateway's own words are about the brokers. */
function explainSilence(host: string): (error: unknown) => never {
  return (error) => {
    if (!(error instanceof Refused) || !['NO_RESPONDERS', 'TIMEOUT'].includes(error.code))
      throw error
    throw new Refused(`${host} does not answer, so its files cannot be read.`, '', error.code)
  }
}

/** Lists a folder of a sandbox. Rejects with Refused. */
export function listFiles(
  { agent, host }: FileHost,
  path: string,
  signal: AbortSignal,
): Promise<FileRow[]> {
  return read<FileRow[]>('files', { agent, path }, signal).catch(explainSilence(host))
}

export interface Piece {
  readonly data: Uint8Array
  readonly offset: number
  /** Size of the whole file. */
  readonly size: number
  /** Link to the whole file. */
  readonly download: string
}

/**
 * Reads bytes of a file in a sandbox. A negative offset counts from the end. Rejects with Refused.
 */
export async function readPiece(
  { agent, host }: FileHost,
  path: string,
  offset: number,
  length: number,
): Promise<Piece> {
  const query = { agent, path, offset: String(offset), length: String(length) }
  const response = await checked(address('file', query)).catch(explainSilence(host))
  const number = (name: string) => Number(response.headers.get(name) ?? 0)
  const data = new Uint8Array(await response.arrayBuffer())
  const download = response.headers.get('meseta-download') ?? ''
  return { data, offset: number('meseta-offset'), size: number('meseta-size'), download }
}
