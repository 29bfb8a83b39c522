/** Judges a history. Each rule looks only at what ran, and at what `meseta queue` showed. */
import { missedPreemption, spareVictim } from './class-rules.ts'
import { type Finding, type History, momentsOf } from './history.ts'
import { brokenPromise, overtaking } from './overtaking-rules.ts'
import { falseReason } from './reason-rules.ts'
import { starvation } from './starvation-rules.ts'
import { needlessGpuHost, needlessKill, needlessWait } from './wait-rules.ts'

const rules = [
  needlessWait,
  overtaking,
  brokenPromise,
  starvation,
  needlessKill,
  falseReason,
  needlessGpuHost,
  spareVictim,
  missedPreemption,
]

/** The first finding of each rule, the earliest first. */
export function judge(history: History): Finding[] {
  const moments = momentsOf(history)
  return rules.flatMap((rule) => rule(history, moments) ?? []).sort((a, b) => a.atS - b.atS)
}
