/** Tells preemptions from maintenance. Both arrive as inverse offers. */
import type { InverseOffer } from '../../protocol/v1/offer.ts'
import type { Driver } from './driver.ts'

/** The master takes resources on one agent back, for a role that waits. */
export interface Preemption {
  /** Of its inverse offer. `inverseOfferRescinded` gets it if the tasks may stay after all. */
  readonly id: string
  readonly agentId: string
  /** The role that waits. */
  readonly role: string
  /** The tasks that the master kills, unless as much has become free on the agent by then. */
  readonly taskIds: readonly string[]
  /** When it kills them, ms since the Unix epoch. */
  readonly deadlineMs: number
}

/** Accepts the preemptions and passes them on. Returns the other inverse offers. */
export function takePreemptions(
  offers: readonly InverseOffer[],
  driver: Driver,
  tell: (preemption: Preemption) => void,
): InverseOffer[] {
  driver.acceptInverse(offers.filter(({ preemption }) => preemption !== undefined))
  for (const { id, agent_id, unavailability, preemption } of offers) {
    if (preemption === undefined) continue
    tell({
      id: id.value,
      agentId: agent_id?.value ?? '',
      role: preemption.role,
      taskIds: preemption.task_ids.map(({ value }) => value),
      deadlineMs: unavailability.start.nanoseconds / 1e6,
    })
  }
  return offers.filter(({ preemption }) => preemption === undefined)
}
