/** `npm run simulate:work`: the scheduler in simulated clusters. Guide: docs/internals/simulation.md. */
import { parseArgs } from 'node:util'
import { drawDataPlan } from './data-plan.ts'
import { runData } from './data-run.ts'
import { drawWorkPlan } from './plan.ts'
import { runWork } from './run.ts'

const { values } = parseArgs({
  options: {
    seed: { type: 'string' },
    seeds: { type: 'string', default: '10' },
    from: { type: 'string', default: '1' },
    trace: { type: 'boolean', default: false },
    /** Leaves out the run under faults, which takes much longer. */
    data: { type: 'boolean', default: false },
  },
})
const seeds =
  values.seed === undefined
    ? Array.from({ length: Number(values.seeds) }, (_, at) => String(Number(values.from) + at))
    : [values.seed]
for (const seed of seeds) {
  const print = values.trace ? console.log : undefined
  const ofData = await runData(drawDataPlan(seed), print)
  const ofWork = values.data ? undefined : await runWork(drawWorkPlan(seed), print)
  const failure = ofData.failure ?? ofWork?.failure
  console.log(
    `seed ${seed}: ${failure ?? `no rule was broken${ofWork ? ` (${ofWork.hash})` : ''}`}`,
  )
  if (failure !== undefined) process.exitCode = 1
}
