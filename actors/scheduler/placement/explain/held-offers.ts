/**
 * Finds other frameworks that leave their offers unanswered. The resources of such *held* offers
 * are idle, but the master does not offer them to the scheduler, so work can wait in a cluster that
 * looks empty.
 */

import { GetFrameworks } from '../../../../protocol/operator/index.ts'
import {
  blocksOthers,
  heldOffersText,
  holdersAmong,
} from '../../../../protocol/scheduler/held-offers.ts'
import type { FrameworkInfo, FrameworkState } from '../../../../protocol/v1/index.ts'
import type { Reason } from '../../../../protocol/work/index.ts'
import { amountsIn, excessOf, toAmounts } from '../../../../src/workloads/fit/amounts.ts'
import { nextTemplateOf, type TaskGroup } from '../../core/groups.ts'
import { because } from '../../core/reasons.ts'
import { readList } from '../../core/requests.ts'
import type { Topic } from './inquiry.ts'

/** Whether the user who reads a reason may know the name of a framework. */
export type SeesFramework = (info: FrameworkInfo) => boolean

export const HELD_OFFERS: Topic<FrameworkState> = {
  freshMs: 2000,
  outdatedMs: 10_000,
  ask(cx, ownId, then) {
    const blocks = (each: FrameworkState) =>
      each.framework_info.id?.value !== ownId && blocksOthers(each)
    readList(
      cx,
      GetFrameworks,
      () => then([]),
      ({ get_frameworks }) => then(holdersAmong(get_frameworks.frameworks).filter(blocks)),
    )
  },
}

/**
 * Undefined unless one framework holds enough for the next task of the group (a service, or a run
 * of a job). A framework that holds 8 cpus explains the wait of a task of 4, but not of a task of
 * 16.
 */
export function explainHeldOffers(
  holders: readonly FrameworkState[],
  group: TaskGroup,
  sees: SeesFramework,
): Reason | undefined {
  const wanted = toAmounts(nextTemplateOf(group))
  const framework = holders.find(
    ({ offered_resources = [] }) => excessOf(wanted, amountsIn(offered_resources)) === undefined,
  )
  if (framework === undefined) return undefined
  const message = sees(framework.framework_info)
    ? heldOffersText(framework)
    : 'another framework leaves its offers unanswered; an operator finds it with "meseta doctor"'
  return because('OFFERS_HELD', message)
}
