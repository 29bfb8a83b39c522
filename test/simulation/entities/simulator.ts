/** The simulator of entities. */
import { serve } from '../runner.ts'
import { drawPlan } from './plan.ts'
import { runEntities } from './run.ts'

serve(async ({ seed }, { print, until, instant }) => {
  const plan = drawPlan(seed.slice('entities:'.length))
  const result = await runEntities(instant ? { ...plan, ioMs: 0 } : plan, print, until)
  const { findings, hash, faults, simulatedMs } = result
  const [failure, ...others] = findings.map(([rule, reason]) => ({
    rule,
    reason,
    atMs: simulatedMs,
    phase: 'final check',
  }))
  const situations = new Map([
    ['a request is sent', result.requests],
    ['a request is answered', result.answered],
    ['an entity submits a job', result.runs],
    ['the log is compacted', Number(result.isCompacted)],
    ['a catalog is compared with its log', result.comparisons],
  ])
  return { failure, others, hash, faults, simulatedMs, situations, lines: [] }
})
