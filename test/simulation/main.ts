/**
 * `npm run simulate`: runs simulated worlds on a virtual clock, each determined by a seed. Exit code
 * 0 if no rule was violated, 1 after a violation, 2 if something that must happen did not, 3 if two
 * runs of one seed differ, 64 for bad usage, 130 if it was interrupted. Guide: docs/internals/simulation.md.
 */
import { campaign } from './campaign.ts'
import { huntMutants } from './hunt.ts'
import { interruptedCode, interruption } from './interruption.ts'
import { readPlan } from './kept-plans.ts'
import { findMutant, readMutants } from './mutants.ts'
import { type Options, readOptions, usage } from './options.ts'
import { codeOf, renderFailure, renderSummary, Summary } from './report.ts'
import { type Ask, Interrupted, withRunner, withSimulator } from './runners.ts'
import { seedOf, simulatorOf, worldOf } from './worlds.ts'

const usageCode = 64
/** The simulators that can reduce a failing plan. */
const shrinking = ['cluster', 'queue'].map(simulatorOf)
const signal = interruption()

process.exitCode = await main().catch((error: Error) => {
  if (signal.aborted || error instanceof Interrupted) return interruptedCode
  if (!(error instanceof RangeError)) throw error
  console.error(error.message)
  return usageCode
})

async function main(): Promise<number> {
  const options = readOptions(process.argv.slice(2))
  if (options.help) {
    console.log(usage)
    return 0
  }
  if (options.mutants) return huntChosen(options)
  if ((options.seed ?? options.plan) !== undefined) return runOne(options)
  const { summary, nextSeed, code } = await campaign({
    ...options,
    world: options.world ?? 'cluster',
    signal,
  })
  const seeds = `seeds ${options.from} to ${nextSeed - 1}; to go on, add --from ${nextSeed}`
  console.log(options.json ? JSON.stringify(summary) : `${seeds}\n${renderSummary(summary)}`)
  return code
}

function huntChosen({ names, world, seeds = 500, ...options }: Options): Promise<number> {
  const mutants = (names.length > 0 ? names.map(findMutant) : readMutants()).filter(
    ({ seed }) => world === undefined || simulatorOf(worldOf(seed)) === simulatorOf(world),
  )
  if (mutants.length === 0) throw new RangeError(`no such bug is planted in the world ${world}`)
  return huntMutants(mutants, { ...options, seeds, signal })
}

function runOne(options: Options): Promise<number> {
  const { until, trace, json, instant } = options
  const plan = options.plan === undefined ? undefined : readPlan(options.plan)
  const given = options.seed ?? plan!.seed
  const seed = given.includes(':') ? given : seedOf(options.world ?? 'cluster', given)
  const world = plan === undefined ? worldOf(seed) : 'cluster'
  const mutant = options.mutant === undefined ? undefined : findMutant(options.mutant)
  const run = async (ask: Ask) => {
    const { outcome, usage } = await ask({ seed, plan, until, trace, instant })
    const { failure } = outcome
    const summary = new Summary()
    summary.add(outcome, usage)
    if (json) console.log(JSON.stringify(summary))
    else if (!failure) console.log(`${renderSummary(summary)}\ntrace hash ${outcome.hash}`)
    else {
      const replay = { seed, plan: options.plan, mutant: options.mutant, instant }
      console.log(renderFailure(replay, trace ? { ...outcome, lines: [] } : outcome))
      const canShrink = until === undefined && shrinking.includes(simulatorOf(world))
      if (canShrink && !options['no-shrink']) await ask({ seed, plan, instant, shrink: failure })
    }
    return failure === undefined ? 0 : codeOf(failure.rule)
  }
  return withSimulator(world, mutant, (program) => withRunner(program, signal, run))
}
