/** The simulator of the queue. */
import { serve } from '../runner.ts'
import { drawQueuePlan } from './draw.ts'
import { runQueue } from './run.ts'
import { shrinkQueue } from './shrink.ts'

serve(async ({ seed, shrink }, options) => {
  const plan = { ...drawQueuePlan(seed), ...(options.instant && { ioMs: 0 }) }
  if (shrink === undefined) return runQueue(plan, options)
  const outcome = await shrinkQueue(plan, shrink.rule)
  const { lines, failure } = outcome
  console.log(
    ['', 'the same with less:', ...lines.map((line) => `  ${line}`), failure!.reason].join('\n'),
  )
  return outcome
})
