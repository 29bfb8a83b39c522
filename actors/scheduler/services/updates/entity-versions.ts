/** Records which entities each version of a service can read (protocol/work/entity-versions.ts). */
import { checker } from '../../../../protocol/message.ts'
import { ENTITY_VERSIONS_FILE, EntityVersions } from '../../../../protocol/work/entity-versions.ts'
import { type Core, saveWorkload } from '../../core/state.ts'
import type { TaskRecord } from '../../core/task-records.ts'
import { readNodeFile } from '../node-files.ts'
import { versionOf } from '../service.ts'
import type { ServiceWorkload } from '../workload.ts'
import { amendVersion, generationOf } from './versions.ts'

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

function isValid(value: unknown): value is EntityVersions {
  if (value === undefined || checkVersions(value) !== undefined) return false
  return Object.keys(value as object).every((label) => LABEL.test(label))
}
