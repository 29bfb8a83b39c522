/** Frameworks that leave offers unanswered. */
import type { FrameworkState } from '../v1/index.ts'

/** Most offers first. */
export function holdersAmong(frameworks: readonly FrameworkState[]): FrameworkState[] {
  const countOf = ({ held_offers }: FrameworkState) => held_offers?.count ?? 0
  return frameworks.filter((each) => countOf(each) > 0).sort((a, b) => countOf(b) - countOf(a))
}

/** Whether it keeps others from resources. Lent offers do not. */
export function blocksOthers({ held_offers, lending }: FrameworkState): boolean {
  return (held_offers?.count ?? 0) > (lending?.offers_lent ?? 0)
}

/** It has no duration, because commands print a reason again whenever it changes. */
export function heldOffersText({ framework_info, held_offers }: FrameworkState): string {
  const { name, id } = framework_info
  const count = held_offers?.count ?? 0
  // Its author chose the name, and this text goes to terminals.
  const shown = name.replace(/\p{Cc}/gu, ' ').slice(0, 100)
  const who = name === id?.value ? shown : `${shown} (${id?.value})`
  return `the framework ${who} holds ${count === 1 ? 'an offer' : `${count} offers`} without answering`
}
