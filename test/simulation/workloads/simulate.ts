/** `npm run simulate:work`: the scheduler in simulated clusters. Guide: docs/internals/simulation.md. */
import { parseArgs } from 'node:util'
import { drawWorkPlan } from './plan.ts'
import { runWork } from './run.ts'

const { values } = parseArgs({
  options: {
    seed: { type: 'string' },
    seeds: { type: 'string', default: '10' },
    from: { type: 'string', default: '1' },
    trace: { type: 'boolean', default: false },
  },
})
const seeds =
  values.seed === undefined
    ? Array.from({ length: Number(values.seeds) }, (_, at) => String(Number(values.from) + at))
    : [values.seed]
for (const seed of seeds) {
  const { failure, hash } = await runWork(
    drawWorkPlan(seed),
    values.trace ? console.log : undefined,
  )
  console.log(`seed ${seed}: ${failure ?? `no rule was broken (${hash})`}`)
  if (failure !== undefined) process.exitCode = 1
}
