/** The simulator of services and jobs, and of their data. */
import { serve } from '../runner.ts'
import { drawDataPlan } from './data-plan.ts'
import { runData } from './data-run.ts'
import { drawWorkPlan } from './plan.ts'
import { runWork } from './run.ts'

serve(({ seed }, options) =>
  seed.startsWith('data:')
    ? runData(drawDataPlan(seed.slice('data:'.length)), options)
    : runWork(drawWorkPlan(seed.slice('work:'.length)), options),
)
