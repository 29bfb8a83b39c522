/** Reduces a failing plan: leaves out work, hosts and features for as long as the same rule is broken. */
import type { Outcome } from '../outcome.ts'
import { isArray, type QueuePlan, type Work } from './plan.ts'
import { runQueue } from './run.ts'

/** The run goes on for this long after the failure, which a change may delay. */
const slackS = 20
const runsMax = 120

/** The outcome of the smallest plan that was found. */
export async function shrinkQueue(whole: QueuePlan, rule: string): Promise<Outcome> {
  let best = { plan: whole, outcome: await runQueue(whole, {}, rule) }
  let runs = 0
  for (let before: QueuePlan | undefined; before !== best.plan && runs < runsMax;) {
    before = best.plan
    // After a success, the same index names the next change.
    for (let index = 0; runs < runsMax; runs++) {
      const smaller = smallerPlans(best.plan)[index]
      if (smaller === undefined) break
      const endS = Math.ceil(best.outcome.failure!.atMs / 1000) + slackS
      const plan = { ...smaller, endS: Math.min(whole.endS, endS) }
      const outcome = await runQueue(plan, {}, rule)
      if (outcome.failure?.rule === rule) best = { plan, outcome }
      else index++
    }
  }
  return best.outcome
}

function smallerPlans(plan: QueuePlan): QueuePlan[] {
  const { work, hosts, roles } = plan
  const changes: Array<Partial<QueuePlan>> = [
    ...work.toReversed().map((gone) => ({ work: work.filter((each) => each !== gone) })),
    ...(hosts.length > 1 ? hosts : []).map((gone) => ({
      hosts: hosts
        .filter((each) => each !== gone)
        .map((each, index) => ({ ...each, name: hosts[index]!.name })),
    })),
    { preemption: 'off' },
    ...roles.flatMap((role, index) =>
      [{ guarantee: {} }, { limit: {} }, { weight: 1 }].map((plain) => ({
        roles: roles.with(index, { ...role, ...plain }),
      })),
    ),
    ...work.flatMap((one, index) =>
      plainerWork(one).map((plainer) => ({ work: work.with(index, plainer) })),
    ),
  ]
  const text = JSON.stringify(plan)
  return changes
    .map((change) => ({ ...plan, ...change }))
    .filter((each) => JSON.stringify(each) !== text)
}

function plainerWork(work: Work): Work[] {
  const without = (field: 'limitS' | 'model' | 'savingS' | 'crashS' | 'updateS'): Work => {
    const { [field]: _, ...rest } = work
    return rest
  }
  return [
    ...(['limitS', 'model', 'savingS', 'crashS', 'updateS'] as const).map(without),
    { ...work, class: 'normal' },
    { ...work, owner: 'ann' },
    { ...work, size: { ...work.size, mem: 64 } },
    { ...work, count: work.kind === 'service' || isArray(work) ? 1 : work.count },
  ]
}
