/** Finds the volumes of a binding among the resources of agents. Pure. */

import type { Resource } from '../../../../protocol/v1/index.ts'
import { mapValues } from '../../../../src/base/map-values.ts'
import type { VolumeBinding } from '../../core/groups.ts'
import { idOf, type SurveyedAgent } from '../../core/survey.ts'
import { volumeId } from './bindings.ts'

/** Ids, by directory. */
export function volumeIds(binding: VolumeBinding): Record<string, string> {
  return mapValues(binding.volumes, (_, folder) => volumeId(binding, folder))
}

/** The volumes of a binding that an agent has, by directory. */
export function volumesOn(agent: SurveyedAgent, binding: VolumeBinding): Map<string, Resource> {
  const all = agent.total_resources ?? []
  return new Map(
    Object.entries(volumeIds(binding)).flatMap(([folder, id]) => {
      const volume = all.find(({ disk }) => disk?.persistence?.id === id)
      return volume === undefined ? [] : [[folder, volume] as const]
    }),
  )
}

/** The agent may have a new id (moved.ts). */
export function agentOf(
  agents: readonly SurveyedAgent[],
  binding: VolumeBinding,
): SurveyedAgent | undefined {
  return (
    agents.find((each) => idOf(each) === binding.agent_id) ??
    agents.find((each) => volumesOn(each, binding).size > 0)
  )
}

/** A binding as its agent has it now: volumes may have grown, or been deleted. */
export function presentOn(agent: SurveyedAgent, binding: VolumeBinding): VolumeBinding {
  const sizes = [...volumesOn(agent, binding)].map(([folder, { scalar }]) => [
    folder,
    scalar?.value ?? 0,
  ])
  const { hostname: host } = agent.agent_info
  return { ...binding, agent_id: idOf(agent), host, volumes: Object.fromEntries(sizes) }
}
