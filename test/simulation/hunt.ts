/**
 * The hunt for planted bugs. It compiles a simulator with one mutant, and runs it until a rule is
 * broken that holds without the mutant. Any change of the product may shift the timing of a run,
 * so the kept plan and the recorded seed only say where to look first.
 */
import { interruptedCode } from './interruption.ts'
import { readPlan } from './kept-plans.ts'
import { type ListedMutant, recordSeed } from './mutants.ts'
import { Progress } from './progress.ts'
import type { Order } from './runner.ts'
import { type Ask, Interrupted, withRunner, withSimulator } from './runners.ts'
import { seedOf, worldOf } from './worlds.ts'

/** Number of seeds with which a kept plan is tried. They decide the delays of messages and disks. */
const planSeeds = 20

const progress = new Progress()

interface Search {
  /** The first seed of the search, and the maximum number for each mutant. */
  readonly from: number
  readonly seeds: number
  readonly signal?: AbortSignal
}

export interface HuntOptions extends Search {
  /** Number of mutants hunted at the same time. */
  readonly jobs: number
  /** Whether to store the seeds that have shown them. */
  readonly record: boolean
}

export interface Finding {
  readonly order: Order
  readonly rule: string
  readonly runs: number
}

/**
 * Prints a line for each mutant.
 * @returns exit code: 1 if one was not found, or that of an interruption
 */
export async function huntMutants(
  mutants: readonly ListedMutant[],
  options: HuntOptions,
): Promise<number> {
  const left = [...mutants]
  let found = 0
  let isInterrupted = false
  const work = async () => {
    for (let mutant = left.shift(); mutant !== undefined; mutant = left.shift()) {
      const result = await hunt(mutant, options).catch((error: Error) => error)
      progress.clear()
      // Ctrl-C also ends the compiler, which may be planting the mutant.
      isInterrupted ||= result instanceof Interrupted || options.signal?.aborted === true
      if (isInterrupted) return
      console.log(`${mutant.name.padEnd(56)} ${render(mutant, result)}`)
      if (result instanceof Error) continue
      found++
      if (options.record && !result.order.plan) recordSeed(mutant.name, result.order.seed)
    }
  }
  await Promise.all(Array.from({ length: options.jobs }, work))
  console.log(`${isInterrupted ? 'interrupted; ' : ''}${found} of ${mutants.length} bugs found`)
  if (isInterrupted) return interruptedCode
  return found === mutants.length ? 0 : 1
}

function render({ plan }: ListedMutant, result: Finding | Error): string {
  if (result instanceof Error) return `NOT found: ${result.message}`
  const { order, rule, runs } = result
  if (order.plan !== undefined) return `run ${runs}, its plan: ${rule}`
  const advice = plan === undefined ? '' : `; replace the plan ${plan}, which no longer shows it`
  return `run ${runs}, seed ${order.seed}: ${rule}${advice}`
}

/** Rejects with the reason if the mutant is not found. */
export function hunt(mutant: ListedMutant, search: Search): Promise<Finding> {
  const world = worldOf(mutant.seed)
  const look = async (ask: Ask): Promise<Finding> => {
    let runs = 0
    for (const order of ordersFor(mutant, search)) {
      progress.tell(`${mutant.name}: run ${++runs}`)
      const { failure, others = [] } = (await ask(order)).outcome
      if (failure === undefined) continue
      const { rule = failure.rule } = mutant
      if (![failure, ...others].some((each) => each.rule === rule)) continue
      if (await passes(world, order, search.signal)) return { order, rule, runs }
    }
    throw new Error(`none of ${runs} runs fails only with it`)
  }
  return withSimulator(world, mutant, (program) => withRunner(program, search.signal, look))
}

function* ordersFor(mutant: ListedMutant, { from, seeds }: Search): Iterable<Order> {
  if (mutant.plan !== undefined) {
    const plan = readPlan(mutant.plan)
    yield { plan, seed: plan.seed }
    for (let other = 1; other < planSeeds; other++) yield { plan, seed: `${plan.seed}.${other}` }
  }
  yield { seed: mutant.seed }
  for (let number = from; number < from + seeds; number++) {
    const seed = seedOf(worldOf(mutant.seed), number)
    if (seed !== mutant.seed) yield { seed }
  }
}

/** Many mutants show in the same few seeds. */
const passed = new Map<string, Promise<boolean>>()

/** Whether a run breaks no rule without a mutant. */
function passes(world: string, order: Order, signal: AbortSignal | undefined): Promise<boolean> {
  const key = JSON.stringify(order)
  const check = async (ask: Ask) => (await ask(order)).outcome.failure === undefined
  const result =
    passed.get(key) ??
    withSimulator(world, undefined, (program) => withRunner(program, signal, check))
  passed.set(key, result)
  return result
}
