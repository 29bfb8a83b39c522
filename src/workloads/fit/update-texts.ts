/** The warnings about an update that has no room. Each follows the name of the service. Pure. */
import type { ServiceDocument } from '../spec.ts'
import { type Metric, metricText, type Obstacle, obstacleText } from './obstacles.ts'

export interface Lack {
  /** Present if no agent has room. */
  readonly metric: Metric | undefined
  /** Present if the limit of `role` has none. */
  readonly quota: Obstacle | undefined
  readonly role: string
}

/** No new instance fits beside the `count` old ones, and the budget lets none of them end first. */
export function noRoomBesideText(
  { update }: ServiceDocument,
  count: number,
  { metric, quota, role }: Lack,
): string {
  const causes = [
    metric && metricText(metric),
    quota && `the quota of ${role} ${obstacleText(quota)}`,
  ]
    .filter((each) => each !== undefined)
    .join('; ')
  const hasCanary = update.canary > 0
  const problem = hasCanary
    ? `no canary fits beside the old instances (${causes})`
    : `no new instance fits beside the old ones (${causes}), and all of them must stay available`
  const setting = hasCanary ? 'canary = 0' : `min_available = ${count - 1}`
  const remedy = `update.${setting}, or ${quota ? 'make room in the quota' : 'add an agent'}`
  // The master keeps what jobs free, so such an update usually needs no downtime.
  return (metric?.hosts.some(({ isBusy }) => isBusy) ?? true)
    ? `cannot be updated until other tasks end: ${problem}. If none will end, set ${remedy}`
    : `cannot be updated: ${problem}. Set ${remedy}`
}

export interface Successor {
  readonly index: number
  readonly host: string
  readonly shortage: Obstacle
  /** It is sure to get the room of the old instance. */
  readonly isSafe: boolean
}

/** @param isPreempting the master already kills tasks of other roles where it may */
export function awaitsRoomText(
  { index, host, shortage, isSafe }: Successor,
  isPreempting = false,
): string {
  const leaves = isSafe
    ? 'even after the old one'
    : 'and waiting work may take the room of the old one'
  const advice = isPreempting ? '' : ' Make room first, or preempt other roles.'
  return `stops instance ${index} before its successor starts, but ${host} ${obstacleText(shortage)}, ${leaves}. The instance stays down until enough other tasks have ended.${advice}`
}

/** The new instances fit on no agent. */
export function outageText(name: string): string {
  return `may stop an old instance first, and then wait without it. To undo the update: meseta service revert ${name}`
}
