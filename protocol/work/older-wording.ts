/**
 * Reads the texts of nodes and records up to release 0.4.0, which have no codes. Those texts never
 * change. Nothing else may decide by the wording of a message.
 */
import type { ErrorBody } from '../errors.ts'
import type { WorkChange } from './apply.ts'
import { failedPartOf } from './names.ts'
import type { FailureCause, Finding, Reason, RefusalDetails } from './reasons.ts'

/** From the message of a status, or the reason of a failure. */
export function causeInText(text = ''): FailureCause {
  const failed_part = failedPartOf(text)
  const [, missing_volume] = /^the directory of the volume (\S+)/.exec(text) ?? []
  return {
    ...(/^its health check failed|was unhealthy$/.test(text) && { unhealthy: true }),
    ...(failed_part !== undefined && { failed_part }),
    ...(missing_volume !== undefined && { missing_volume }),
  }
}

/** From the message of a status, as in `the sidecar web.proxy`. */
export function awaitedPartInText(message = ''): string | undefined {
  return /^waits for (the (?:init task|sidecar) \S+)$/.exec(message)?.[1]
}

/** Whether the reason of a run of release 0.2.0 blames this task. */
export function blamesTask(reason: string | undefined, index: number): boolean {
  return reason?.startsWith(`task ${index}:`) === true
}

/** Whether the node is too old to know the call. */
export function isUnknownCall({ code, message }: Pick<ErrorBody, 'code' | 'message'>): boolean {
  return code === 'INVALID_MESSAGE' && message.includes('must be one of')
}

/** What the scheduler has refused in the documents of a call. */
export function refusalsOf({ code, message, details }: ErrorBody): readonly Finding[] {
  const { refusals } = (details ?? {}) as RefusalDetails
  if (refusals !== undefined) return refusals
  const line = /^(service|job)\.((?:\S+\/)?[\w-]+)\.((?:(?:init|sidecar)\.[\w-]+\.)?\w+): .*/gm
  return [...message.matchAll(line)].map(([whole, kind, name = '', field = '']) => ({
    code: code === 'DENIED' ? 'NOT_PERMITTED' : 'INVALID_FIELD',
    message: whole,
    kind: kind as WorkChange['kind'],
    name,
    field,
  }))
}

/** Those warnings of a change that programs decide by. */
export function warningsInText({ kind, name, warnings = [] }: WorkChange): Finding[] {
  return warnings.flatMap((message) => {
    const [, secret] = /^needs the secret (\S+), which is not set/.exec(message) ?? []
    return secret === undefined ? [] : { code: 'SECRET_MISSING', message, kind, name, secret }
  })
}

const reasonPatterns = {
  AWAITS_SERVICES: /waits for.*/,
  FITS_NOWHERE: /fits nowhere.*/,
  TASKS_FAILED: /^\d+ of \d+ .*/,
}

/** The message of the reason with this code, if a service or a run has one. */
export function findReason(
  { reason = '', reasons }: { readonly reason?: string; readonly reasons?: readonly Reason[] },
  code: keyof typeof reasonPatterns,
): string | undefined {
  return reasons === undefined
    ? reasonPatterns[code].exec(reason)?.[0]
    : reasons.find((each) => each.code === code)?.message
}
