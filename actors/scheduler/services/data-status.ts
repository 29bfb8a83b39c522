/** Says why the instances of a service cannot have their data. */
import type { Reason } from '../../../protocol/work/index.ts'
import { causeInText } from '../../../protocol/work/older-wording.ts'
import { storageOf } from '../../../src/workloads/uses.ts'
import { because } from '../core/reasons.ts'
import { transferClaims } from '../data/claims.ts'
import { explainClaim, lossAdvice } from '../data/explain.ts'
import type { DataState } from '../data/state.ts'
import { explainObstacle, ownData } from '../data/watch.ts'
import { templateToLaunch } from './service.ts'
import type { ServiceWorkload } from './workload.ts'

/** Undefined unless an instance waits for its data, or for a transfer. */
export function explainStorage(
  state: DataState,
  { record, document: service }: ServiceWorkload,
): Reason | undefined {
  const { name, members, failures, homes = {} } = service
  const mounted = storageOf(name, templateToLaunch(service)).map(([each]) => each)
  const held = transferClaims(state).findLast(({ holder }) =>
    'storage' in holder ? mounted.includes(holder.storage) : holder.service === name,
  )
  const claimed = held ? explainClaim(held) : state.doubts?.explain(name)
  if (claimed !== undefined) return claimed
  for (const [
    key,
    { reason, missing_volume = causeInText(reason).missing_volume },
  ] of Object.entries(failures)) {
    const index = Number(key)
    if (members.some((task) => task.index === index && task.state === 'running')) continue
    const home = homes[index]
    const own = home === undefined ? [] : [{ holder: { service: name, index }, binding: home }]
    const lost = [...own, ...state.colocations.dataIn(mounted)].find(({ binding }) =>
      missing_volume?.startsWith(binding.id),
    )
    if (lost !== undefined)
      return because(
        'DATA_LOST',
        `instance ${index} has lost its data on ${lost.binding.host}: ${reason}. Bring the directory back, ${lossAdvice(lost.holder)}`,
        { index, host: lost.binding.host },
      )
  }
  for (const data of state.plans.get(record)?.groups.flatMap(ownData) ?? []) {
    const reason = explainObstacle(state, data, 'its data')
    if (reason === undefined || !('index' in data.holder)) continue
    const { index } = data.holder
    return { ...reason, index, message: `instance ${index} ${reason.message}` }
  }
  return undefined
}
