/**
 * The simulator of services and jobs, and of their data.
 *
 * In `data`, nodes crash but the network works. Some of its seeds run the worlds `data:restore`
 * (restore-plan.ts) and `data:loss` (loss-plan.ts) instead.
 */
import { drawHealthyIoMs } from '../io-time.ts'
import { serve } from '../runner.ts'
import { drawDataPlan } from './data-plan.ts'
import { runData } from './data-run.ts'
import { drawLossPlan, isLossSeed } from './loss-plan.ts'
import { runLoss } from './loss-run.ts'
import { drawWorkPlan } from './plan.ts'
import { drawRestorePlan, isRestoreSeed } from './restore-plan.ts'
import { runRestore } from './restore-run.ts'
import { runWork } from './run.ts'

serve(({ seed: whole }, options) => {
  const seed = whole.slice(whole.indexOf(':') + 1)
  if (whole.startsWith('work:')) return runWork(drawWorkPlan(seed), options)
  if (isRestoreSeed(seed) && !seed.startsWith('loss:'))
    return runRestore(drawRestorePlan(seed), options)
  if (isLossSeed(seed)) return runLoss(drawLossPlan(seed), options)
  return runData(drawDataPlan(seed), options, drawHealthyIoMs(seed))
})
