/** Records which entities each version of a service can read, and tells nodes that their update is over (protocol/work/entity-versions.ts). */
import { checker } from '../../../../protocol/schemas/message.ts'
import {
  ENTITY_VERSIONS_FILE,
  EntityVersions,
  UPDATED_FILE,
} from '../../../../protocol/work/entity-versions.ts'
import { type Core, saveWorkload } from '../../core/state.ts'
import type { TaskRecord } from '../../core/task-records.ts'
import { exec } from '../exec.ts'
import { readNodeFile } from '../node-files.ts'
import { type Service, versionOf } from '../service.ts'
import type { ServiceWorkload } from '../workload.ts'
import { amendVersion, generationOf } from './versions.ts'

const CONFIRM_MS = 9_000
const checkVersions = checker('versions', EntityVersions)
/** Operators see the labels, so a task must not put other text there. */
const LABEL = /^[\w-]{1,48}$/

/** Asks an instance, unless its version is known already. */
export function learnEntityVersions(
  state: Core,
  workload: ServiceWorkload,
  task: TaskRecord,
): void {
  if (versionOf(workload.document, task.version)?.entity_versions !== undefined) return
  readNodeFile(state, workload.document, task, ENTITY_VERSIONS_FILE, (value) => {
    if (state.workloads.get(workload.record) !== workload || !isValid(value)) return
    const service = workload.document
    const generation = generationOf(service, task.version)
    for (const { number } of service.versions)
      if (generationOf(service, number) === generation)
        amendVersion(service, number, { entity_versions: value })
    saveWorkload(state, workload)
  })
}

/** Does nothing while the update may still be reverted. The instance asks again until it has the file. */
export function confirmUpdate(state: Core, service: Service, task: TaskRecord): void {
  const { cx, containers } = state
  const { update, stable, target } = service
  const container = containers.get(task)
  if (update !== undefined || stable === undefined || container === undefined) return
  if (generationOf(service, task.version) !== generationOf(service, target)) return
  // The login of a node does not reach the scheduler, and neither does the scheduler's reach the node.
  const command = { shell: true, value: `: > "$MESOS_SANDBOX/${UPDATED_FILE}"` }
  const given = { agentId: task.agent_id, container, principal: undefined, command, input: '' }
  exec(cx, { ...given, timeoutMs: CONFIRM_MS }, (output) => {
    if (!output.ok)
      cx.log(
        'warn',
        `cannot tell ${task.task_id} that its update is over: the command ${output.error}`,
      )
  })
}

function isValid(value: unknown): value is EntityVersions {
  if (value === undefined || checkVersions(value) !== undefined) return false
  return Object.keys(value as object).every((label) => LABEL.test(label))
}
