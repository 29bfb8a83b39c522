/** What features add to the description of a task (task-info.ts). Pure. */
import type { CommandInfo } from '../../../protocol/v1/index.ts'
import type { Secret, Volume } from '../../../protocol/v1/resources.ts'
import type { TaskDocument, Template } from '../../../src/workloads/spec.ts'
import { ownVariables } from '../names/variables.ts'
import { fileVolumes } from './files.ts'
import type { Placement } from './fit.ts'
import type { PendingTask, TaskGroup } from './groups.ts'

/** One task of an instance that is about to be launched. */
export interface PlacedTask {
  readonly group: TaskGroup
  readonly pendingTask: PendingTask
  /** The id of the instance's main task. */
  readonly taskId: string
  readonly placed: Placement
  /** Of the whole instance. */
  readonly template: Template
  /** The template itself for the main task, else the init task or sidecar. */
  readonly task: TaskDocument
  /** The name of the init task or sidecar. */
  readonly part?: string
}

export interface TaskAdditions {
  /** The document's own `env` and `secrets` win over them. */
  readonly variables: Readonly<Record<string, string | Secret>>
  readonly labels: Readonly<Record<string, string>>
  readonly volumes: readonly Volume[]
  readonly uris: NonNullable<CommandInfo['uris']>
}

const features: ReadonlyArray<(task: PlacedTask) => Partial<TaskAdditions>> = [
  ownVariables,
  fileVolumes,
]

export function additionsFor(task: PlacedTask): TaskAdditions {
  const all = features.map((feature) => feature(task))
  return {
    variables: Object.assign({}, ...all.map(({ variables }) => variables)),
    labels: Object.assign({}, ...all.map(({ labels }) => labels)),
    volumes: all.flatMap(({ volumes = [] }) => volumes),
    uris: all.flatMap(({ uris = [] }) => uris),
  }
}
