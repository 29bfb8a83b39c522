/**
 * Reads the texts of nodes and records up to release 0.4.0, which have no codes. Those texts never
 * change. Nothing else may decide by the wording of a message.
 */
import type { ErrorBody } from '../errors.ts'
import { failedPartOf } from './names.ts'
import type { FailureCause } from './reasons.ts'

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
