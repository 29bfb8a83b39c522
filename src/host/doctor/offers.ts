/** Checks whether frameworks answer their offers. */

import { heldOffersText, holdersAmong } from '../../../protocol/scheduler/held-offers.ts'
import type { FrameworkState } from '../../../protocol/v1/index.ts'
import { expectsScheduler } from '../../../protocol/work/framework.ts'
import { durationText } from '../../terminal/times.ts'
import type { Finding } from './finding.ts'

/**
 * Many frameworks keep offers by design, so only offers that others cannot get are a finding. The
 * scheduler of services and jobs keeps offers for the first in its queue, and says so there.
 */
export function checkOffers(frameworks: readonly FrameworkState[]): Finding[] {
  const holders = holdersAmong(frameworks).filter(
    (each) => each.held_offers?.blocking !== 0 && !expectsScheduler([each]),
  )
  return holders.map((holder) => {
    const age = durationText(Math.round(holder.held_offers?.seconds ?? 0) * 1000)
    const id = holder.framework_info.id?.value
    return {
      check: 'offers',
      level: 'warn',
      what: `${heldOffersText(holder)} (for ${age})`,
      next: `If it hangs, restart it or end it with "meseta framework teardown ${id}". Take the offers back with "meseta offer rescind --framework ${id}".`,
    }
  })
}
