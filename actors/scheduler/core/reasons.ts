/** Makes the reasons and refusals that operators get (protocol/work/reasons.ts). */
import { type Failure, failure } from '../../../protocol/errors.ts'
import type { Finding, Reason, ReasonCode } from '../../../protocol/work/index.ts'
import { defined } from '../../../src/base/defined.ts'

/** So that an answer fits into a message. */
const REFUSALS_MAX = 100
const MESSAGE_LENGTH_MAX = 1000

type Fields = Omit<Reason, 'code' | 'message'>

export function because(code: ReasonCode, message: string, fields: Fields = {}): Reason {
  return { code, message, ...fields }
}

/** Undefined without a message. */
export function maybe(code: ReasonCode, message: string | undefined): Reason | undefined {
  return message === undefined ? undefined : { code, message }
}

/** The fields of an answer that say why. */
export function explained(all: ReadonlyArray<Reason | undefined>) {
  const reasons = all.filter((each) => each !== undefined)
  const reason = reasons.map(({ message }) => message).join('; ')
  return reasons.length > 0 ? { reason, reasons } : undefined
}

/** @param problem continues a sentence that begins with the document */
export function refusalAbout(
  { kind, name }: { readonly kind: 'service' | 'job'; readonly name: string },
  problem: Reason | undefined,
  field?: string,
): Finding[] {
  if (problem === undefined) return []
  const message = `${kind}.${name} ${problem.message}`
  return [{ ...problem, ...defined({ kind, name, field }), message }]
}

export function withRefusals(refusal: Failure, all: readonly Finding[]): Failure {
  const refusals = all
    .slice(0, REFUSALS_MAX)
    .map((each) => ({ ...each, message: each.message.slice(0, MESSAGE_LENGTH_MAX) }))
  return { ...refusal, details: { ...refusal.details, refusals } }
}

export function invalid(problem: string): Failure {
  return failure('INVALID_MESSAGE', { problem })
}

export function conflict(problem: string): Failure {
  return failure('CONFLICT', { problem })
}

export function notFound(kind: string, id: string): Failure {
  return failure('NOT_FOUND', { kind, id })
}
