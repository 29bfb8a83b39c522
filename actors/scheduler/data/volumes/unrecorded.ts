/**
 * Finds volumes of an instance, or of named storage, that its record does not name. It may have got them
 * after the backup that the record comes from, or have given them up. Only a person can tell which.
 */

import { defined } from '../../../../src/base/defined.ts'
import type { VolumeBinding } from '../../core/groups.ts'
import { rolesOfName } from '../../core/roles.ts'
import type { SurveyedAgent } from '../../core/survey.ts'
import { bindingOf, declaredSizes } from '../holders.ts'
import type { DataState } from '../state.ts'
import { bindingPrefixOf, type Holder, nameOf } from '../subjects.ts'
import { partsOf, transfersWith } from '../transfer.ts'
import { presentOn } from './on-agents.ts'

/** Only those with a volume for each of its directories. */
export function unrecordedOf(
  state: DataState,
  holder: Holder,
  agents: readonly SurveyedAgent[],
): VolumeBinding[] {
  const { length } = Object.keys(declaredSizes(state, holder))
  return otherBindingsOf(state, holder, agents).filter(
    ({ volumes }) => Object.keys(volumes).length === length,
  )
}

/** Also those that lack some of its directories, which it may have got since. */
export function otherBindingsOf(
  state: DataState,
  holder: Holder,
  agents: readonly SurveyedAgent[],
): VolumeBinding[] {
  const storage = declaredSizes(state, holder)
  const role = rolesOfName(state.roles, nameOf(holder)).storage
  const prefix = bindingPrefixOf(holder)
  // These may be incomplete, or about to be deleted.
  const inTransfers = transfersWith(state.transfers, [holder]).flatMap(({ record }) =>
    partsOf(record)
      .filter(({ source, target }) => target !== undefined && target.id !== source?.id)
      .map(({ source, target }) => (record.isDone ? source?.id : target?.id)),
  )
  const known = [bindingOf(state, holder)?.id, ...inTransfers]
  return agents.flatMap((agent) => {
    const owners = new Map<string, string | undefined>()
    for (const { disk, reservations } of agent.total_resources ?? []) {
      const { id: volume = '', principal } = disk?.persistence ?? {}
      if (!volume.startsWith(prefix) || reservations?.at(-1)?.role !== role) continue
      const [random] = /^\w{8}(?=-)/.exec(volume.slice(prefix.length)) ?? []
      if (random !== undefined && !known.includes(prefix + random))
        owners.set(prefix + random, principal)
    }
    return [...owners]
      .map(([id, owner]) =>
        defined({ id, owner, agent_id: '', host: '', volumes: storage, used: true }),
      )
      .map((binding) => presentOn(agent, binding))
  })
}
