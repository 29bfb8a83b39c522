/**
 * Reads the texts of nodes and records up to release 0.4.0, which have no codes. Those texts never
 * change. Nothing else may decide by the wording of a message.
 */
import type { ErrorBody } from '../errors.ts'
import type { QuorumFault } from '../log/members.ts'
import type { WorkChange } from './apply.ts'
import type { FailureCause, Finding, Reason, RefusalDetails } from './reasons.ts'

/** From the message of a status, or the reason of a failure. */
export function causeInText(text = ''): FailureCause {
  const [, failed_part] = /^the (?:init task|sidecar) \S+\.([\w-]+) ended: /.exec(text) ?? []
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
export function isUnknownCall({ code, message, details }: ErrorBody): boolean {
  return (
    code === 'INVALID_MESSAGE' && (details?.field === 'type' || message.includes('must be one of'))
  )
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

/** The warnings of a change that programs decide by. */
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

/** The cause of the failure of an instance, or of a task of a job. */
export function causeOf(
  failure: FailureCause & { readonly reason?: string | undefined },
): FailureCause {
  return { ...causeInText(failure.reason), ...failure }
}

/** Whether the scheduler has refused a document because it cannot give logins to tasks. */
export function refusesLogins({ code, message, details }: ErrorBody): boolean {
  const { refusals } = (details ?? {}) as RefusalDetails
  return refusals === undefined
    ? code === 'INVALID_MESSAGE' && /\blogin\b/.test(message)
    : refusals.some((each) => each.code === 'LOGIN_UNAVAILABLE')
}

/** Whether the scheduler is too old to know the field `headroom`. */
export function refusesHeadroom({ code, message }: ErrorBody): boolean {
  return code === 'INVALID_MESSAGE' && /headroom:? is unknown/.test(message)
}

/** Whether the servers have refused the notice of a host because they have no record of its login. */
export function isUnknownLogin({ message, details }: ErrorBody): boolean {
  return details?.login === 'unknown' || message.includes('the cluster does not know this login')
}

/** Why a log has refused to change its members, if it lacks a quorum or would lose it. */
export function quorumFaultOf({ message, details = {} }: ErrorBody): QuorumFault | undefined {
  if (details.quorum !== undefined) return details as unknown as QuorumFault
  const [, verb, reason = ''] = /the log (has no|would lose its) quorum: (.*)/.exec(message) ?? []
  return verb === undefined
    ? undefined
    : { quorum: verb === 'has no' ? 'absent' : 'at_risk', reason }
}

/** Whether an agent lacks a feature only because its operator has not switched it on. */
export function isSwitchedOff(feature: {
  readonly missing?: string
  readonly switched_off?: boolean
}): boolean {
  return feature.switched_off ?? feature.missing?.startsWith('start it with --') ?? false
}
