/** Why the data of a holder may be outdated after a restore, and the words for the operator. Pure. */

import type { VolumeBinding } from '../core/groups.ts'
import { commandFor, type Holder, titleOf } from '../data/subjects.ts'
import { volumeIds } from '../data/volumes/on-agents.ts'
import type { RunningTask } from './survey.ts'

const LISTED_MAX = 3

/** `recorded` is the binding in the holder's record, if an agent has those volumes. */
export type VolumeDoubt =
  /** Agents have volumes of the holder that the backup does not describe. */
  | {
      readonly kind: 'rival'
      readonly rivals: readonly VolumeBinding[]
      readonly recorded: VolumeBinding | undefined
    }
  /** This agent and `others` more have not registered since the restore, and may have newer data. */
  | {
      readonly kind: 'absent'
      readonly agentId: string
      readonly host: string | undefined
      readonly others: number
      readonly recorded: VolumeBinding | undefined
    }
  /** An adopted task writes to the named storage, which its service's document does not mount. */
  | { readonly kind: 'writer'; readonly writer: RunningTask }

/** Says what is in doubt, and which commands settle it. */
export function doubtText(holder: Holder, doubt: VolumeDoubt): string {
  const title = titleOf(holder)
  switch (doubt.kind) {
    case 'rival': {
      const options = doubt.rivals
        .slice(0, LISTED_MAX)
        .map((each) => `take that on ${each.host} with ${adoptLine(holder, each)}`)
      const otherwise = doubt.recorded
        ? keepText(holder, doubt.recorded)
        : 'delete what you do not want with "meseta volume rm"'
      return `${title} has data that the backup does not describe, so no task starts until you choose: ${options.join(', ')}, or ${otherwise}`
    }
    case 'absent': {
      const hosts = `${doubt.host}${doubt.others > 0 ? ` and ${doubt.others} more` : ''}`
      const otherwise = doubt.recorded ? `, or ${keepText(holder, doubt.recorded)}` : ''
      return `${title} waits for ${hosts}, which may have newer data than the backup describes. If that host is lost, run "meseta agent gone ${doubt.agentId} --yes"${otherwise}`
    }
    case 'writer': {
      const { task, agent } = doubt.writer
      const id = task.task_id.value
      return `the task ${id} on ${agent.hostname} writes to ${title}, which its service does not mount. Apply the document that it started with, or run "meseta task kill ${id}"`
    }
  }
}

function keepText(holder: Holder, recorded: VolumeBinding): string {
  return `keep the recorded data on ${recorded.host} with ${adoptLine(holder, recorded)}`
}

function adoptLine(holder: Holder, binding: VolumeBinding): string {
  return `"${commandFor('adopt', holder)} --volume ${Object.values(volumeIds(binding))[0]}"`
}
