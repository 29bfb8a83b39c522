/** What features add to the description of a task (task-info.ts). Pure. */
import { ownVariables } from '../names/variables.ts'
import { fileVolumes } from './files.ts'
import type { PlacedTask, TaskAdditions } from './placed.ts'

export type { PlacedTask }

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
