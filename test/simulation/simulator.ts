/** The simulator of masters, agents and frameworks. */
import { drawPlan } from './draw.ts'
import { run } from './run.ts'
import { serve } from './runner.ts'
import { shrink } from './shrink.ts'

/** Maximum cpu time for reducing a failing plan, ms. */
const shrinkMs = 180_000

serve(async (order, options) => {
  const { seed } = order
  const whole = order.plan === undefined ? drawPlan(seed) : { ...order.plan, seed }
  const plan = options.instant ? { ...whole, ioMs: 0 } : whole
  if (order.shrink === undefined) return run(plan, options)
  const small = await shrink(plan, order.shrink, shrinkMs)
  console.log(`shrunken plan after ${small.runs} runs:\n${JSON.stringify(small.plan)}`)
  return run(small.plan, options)
})
