/** Operator API calls over any transport: returns whole lists, and refusals as errors. */
import { decode, encode } from '../../protocol/encoding/codec.ts'
import { advice, type Details, type ErrorReply } from '../../protocol/errors.ts'
import { readList } from '../base/paging.ts'

/** What a client provides. */
export interface Carrier {
  /** Rejects if there is no answer. */
  readonly request: (subject: string, data: Uint8Array) => Promise<Uint8Array>
  /** An error of the client's own type. */
  readonly refused: (code: string, message: string, advice: string, details?: Details) => Error
}

/**
 * Calls that may take effect twice: reads, and changes that describe the whole result. Questions to nodes have no
 * type.
 */
const repeatable = /^(GET|LIST|READ|FOLLOW|WAIT)_|^(APPLY_WORK|SCALE_SERVICE|PAUSE_JOB)$/

/**
 * The answer to one request. Rejects with the refusal. Some calls are sent once more without an answer: messages
 * are lost when a broker dies, and a frozen leader is replaced in the meantime.
 */
export async function askOnce(
  { request, refused }: Carrier,
  subject: string,
  document: unknown,
): Promise<unknown> {
  const send = () => request(subject, encode(document))
  const { type } = document as { readonly type?: string }
  const answer = await send().catch((error: { readonly code?: string }) => {
    if (error.code !== 'TIMEOUT' || (type !== undefined && !repeatable.test(type))) throw error
    return send()
  })
  const decoded = decode(answer)
  if (!decoded.ok) throw refused('INVALID_REPLY', `the answer on ${subject}: ${decoded.error}`, '')
  const { value } = decoded.value
  const refusal = (value as Partial<ErrorReply> | null)?.error
  if (refusal === undefined) return value
  const { code, message, details } = refusal
  throw refused(code, message, advice(code, details), details)
}

/** The complete answer to a call that lists, from its first page to its last. */
export function askList(carrier: Carrier, subject: string, call: object): Promise<object> {
  return readList((paging) => askOnce(carrier, subject, { ...call, ...paging }) as Promise<object>)
}
