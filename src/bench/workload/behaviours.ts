/** How the frameworks of a workload treat offers. They use the SDK, as users' frameworks do. */
import type { Offer } from '../../../protocol/v1/offer.ts'
import type { Driver } from '../../framework/driver.ts'
import { type Backlog, jobsConsidered } from './backlog.ts'

export interface Behaviour {
  offers(offers: readonly Offer[], driver: Driver): void
  rescinded?(offerId: string): void
  /** A job has joined the backlog. */
  submitted?(driver: Driver): void
  /** Tells the master whether the framework wants offers, after a subscription or a dropped launch. */
  ask?(driver: Driver): void
}

/** The default of Mesos' filters. */
const usualRefuseSeconds = 5

/** Describes its next tasks to the master. */
export function wanting(backlog: Backlog): Behaviour {
  const ask = (driver: Driver) => driver.want(backlog.needs())
  return {
    ask,
    offers: (offers, driver) => answer(backlog, offers, driver, 0, () => ask(driver)),
    submitted(driver) {
      if (backlog.length <= jobsConsidered) ask(driver)
    },
  }
}

/** Takes whole offers while it has work and suppresses them otherwise, as Mesos recommends. */
export function reviving(backlog: Backlog): Behaviour {
  return {
    ask: (driver) => (backlog.length > 0 ? driver.revive() : driver.suppress()),
    offers: (offers, driver) =>
      answer(backlog, offers, driver, usualRefuseSeconds, () => {
        if (backlog.length === 0) driver.suppress()
      }),
    submitted(driver) {
      if (backlog.length === 1) driver.revive()
    },
  }
}

/** Never suppresses offers, and keeps each for `thinkMs` before it answers. */
export function slow(backlog: Backlog, thinkMs: number, signal: AbortSignal): Behaviour {
  const held = new Set<string>()
  return {
    offers(offers, driver) {
      for (const { id } of offers) held.add(id.value)
      const decide = () => {
        const valid = offers.filter(({ id }) => held.delete(id.value))
        if (!signal.aborted) answer(backlog, valid, driver, 1)
      }
      setTimeout(decide, thinkMs).unref()
    },
    rescinded: (offerId) => void held.delete(offerId),
  }
}

/** Has no work, but never suppresses offers. */
export const idle: Behaviour = {
  offers: (offers, driver) => driver.decline(offers, { refuse_seconds: usualRefuseSeconds }),
}

/** Stays connected, and never answers an offer. */
export const frozen: Behaviour = { offers() {} }

/** @param placed runs before the answers, so that what they free is not offered for the same tasks */
function answer(
  backlog: Backlog,
  offers: readonly Offer[],
  driver: Driver,
  refuse_seconds: number,
  placed?: () => void,
): void {
  const launches = offers.map((offer) => ({ offer, tasks: backlog.place(offer) }))
  placed?.()
  const unused: Offer[] = []
  for (const { offer, tasks } of launches) {
    if (tasks.length > 0) driver.launch([offer], tasks, { refuse_seconds })
    else unused.push(offer)
  }
  driver.decline(unused, { refuse_seconds })
}
