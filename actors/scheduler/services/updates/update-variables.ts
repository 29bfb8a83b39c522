/** Tells a node with a replicated state that an update starts it (protocol/work/entity-versions.ts). Pure. */
import {
  HAS_NEW_PROGRAM,
  ON_TRIAL,
  UNREADABLE_MAX,
} from '../../../../protocol/work/entity-versions.ts'
import { differences } from '../../../../src/workloads/differences.ts'
import { type Service, versionOf } from '../service.ts'

/** The fields that can change what a node runs. */
const PROGRAM_FIELDS = ['module', 'files', 'args', 'env']

export function updateVariables(service: Service, version: number): Record<string, string> {
  const { update, target, count } = service
  const template = versionOf(service, version)?.template
  if (template?.state_replicas === undefined || version !== target) return {}
  if (update === undefined || update.reverts) return {}
  const former = update.from === undefined ? undefined : versionOf(service, update.from)?.template
  const changed = differences(former ?? template, template)
  const hasNewProgram = changed.some((field) => PROGRAM_FIELDS.includes(field))
  // An operator who reverts to a version overrides the check of the stored entities.
  const isRevert = version < (update.from ?? 0) || versionOf(service)?.outcome !== undefined
  return {
    ...(count > 1 && { [ON_TRIAL]: '1' }),
    ...(hasNewProgram && { [HAS_NEW_PROGRAM]: '1' }),
    ...(hasNewProgram && !isRevert && { [UNREADABLE_MAX]: `${service.unreadable_entities ?? 0}` }),
  }
}
