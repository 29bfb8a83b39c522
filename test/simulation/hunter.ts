/**
 * One process of the hunt, with a mutant. With the arguments `seeds FROM END PREFIX` it runs seeds
 * (without END) up to the first that violates a rule. With `plan NAME` it runs a kept plan, and
 * repeats it with other seeds if no rule is violated. It reports each run to its parent, and ends
 * with it.
 */
import { drawPlan } from './draw.ts'
import { ignoreInterruptions } from './interruption.ts'
import { readPlan } from './kept-plans.ts'
import type { Plan } from './plan.ts'
import { run } from './run.ts'

/** The result of one plan. */
export interface Sighting {
  readonly seed: string
  /** The violated rule. */
  readonly rule?: string
}

/**
 * Number of seeds with which a kept plan may show its bug. They determine the delays of messages
 * and disks, and a change elsewhere in the product may shift the moment at which the first one
 * succeeds.
 */
const planSeeds = 20

const [kind, from = '', end, prefix = ''] = process.argv.slice(2)
ignoreInterruptions()
process.on('disconnect', () => process.exit())
if (kind === 'plan') {
  const plan = readPlan(from)
  for (let other = 0; other < planSeeds; other++)
    if (await look(other === 0 ? plan : { ...plan, seed: `${plan.seed}.${other}` })) break
} else {
  for (let seed = Number(from); seed < Number(end); seed++)
    if (await look(drawPlan(`${prefix}${seed}`))) break
}
process.exit()

/** Reports to the parent. Returns whether a rule was violated. */
async function look(plan: Plan): Promise<boolean> {
  const { failure } = await run(plan)
  const sighting: Sighting = { seed: plan.seed, ...(failure && { rule: failure.rule }) }
  await new Promise<void>((resolve) => process.send?.(sighting, () => resolve()))
  return failure !== undefined
}
