/** Decodes what the cluster sends. Its nodes are trusted, so documents are not checked. */
import { decode } from '../../../protocol/encoding/codec.ts'
import type { ErrorBody } from '../../../protocol/errors.ts'
import { err, ok, type Result } from '../../../protocol/result.ts'
import { CallRefused, refused } from '../http/responses.ts'

/** Undefined if it cannot be decoded. */
export function documentIn<T>(data: Uint8Array): T | undefined {
  const decoded = decode(data)
  return decoded.ok ? (decoded.value.value as T) : undefined
}

/** The answer to a request, or why there is none. */
export function answerIn<T>(
  outcome: Result<Uint8Array, Pick<ErrorBody, 'code' | 'message'>>,
): Result<T, CallRefused> {
  if (!outcome.ok) return err(new CallRefused(outcome.error))
  const decoded = decode(outcome.value)
  if (!decoded.ok) return err(refused('INVALID_REPLY', { problem: decoded.error }))
  const answer = decoded.value.value as T & { readonly error?: ErrorBody }
  return answer.error === undefined ? ok(answer) : err(new CallRefused(answer.error))
}
