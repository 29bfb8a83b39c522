/**
 * The hunt for planted bugs. It compiles a simulator with one mutant, and runs it until a rule is
 * broken that holds without the mutant. It first replays each mutant from its recorded seed. Any
 * change of the product may shift the timing of a run, so it then searches for those that it missed.
 */
import { interruptedCode } from './interruption.ts'
import { readPlan } from './kept-plans.ts'
import { type ListedMutant, recordSeed } from './mutants.ts'
import { assertionRule, type Outcome } from './outcome.ts'
import { Progress } from './progress.ts'
import { type Replay, renderFailure, replayCommand } from './report.ts'
import { type Ask, Interrupted, withRunner, withSimulator } from './runners.ts'
import { numberOf, seedOf, worldOf } from './worlds.ts'

/** Number of seeds with which a kept plan is tried. They decide the delays of messages and disks. */
const planSeeds = 20

export interface HuntOptions {
  /** The first seed of a search, and the maximum number for each mutant. */
  readonly from: number
  readonly seeds: number
  /** No search starts a run after this much real time. Every mutant is replayed regardless. */
  readonly minutes?: number | undefined
  /** Number of mutants hunted at the same time. */
  readonly jobs: number
  /** Whether to store the seeds that searches find. */
  readonly record: boolean
  readonly signal?: AbortSignal | undefined
  /** Receives the results; default stdout. */
  readonly print?: (text: string) => void
}

interface Finding {
  readonly run: Replay
  readonly rule: string
}

/** The number of runs, and the last one if it showed the mutant. */
interface Attempt {
  readonly runs: number
  readonly finding?: Finding
}

/**
 * Prints a line for each mutant.
 * @returns exit code: 1 if one was not found or a run fails without it, or that of an interruption
 */
export function huntMutants(
  mutants: readonly ListedMutant[],
  options: HuntOptions,
): Promise<number> {
  return new Hunt(options).run(mutants)
}

class Hunt {
  readonly #options: HuntOptions
  readonly #endMs: number
  readonly #progress = new Progress()
  /** Whether a run passes without a mutant, by its command. Many mutants show in the same seeds. */
  readonly #passes = new Map<string, Promise<boolean>>()
  readonly #missed: ListedMutant[] = []
  /** The number of runs that each search has made. */
  readonly #tried = new Map<ListedMutant, number>()
  #replayed = 0
  #searched = 0
  #isProductBroken = false
  #isInterrupted = false

  constructor(options: HuntOptions) {
    this.#options = options
    this.#endMs = performance.now() + (options.minutes ?? Number.POSITIVE_INFINITY) * 60_000
  }

  async run(mutants: readonly ListedMutant[]): Promise<number> {
    await this.#each(mutants, (mutant) => this.#replay(mutant))
    while (this.#missed.length > 0 && !this.#isInterrupted)
      await this.#each(this.#missed.splice(0), (mutant, waiting) => this.#search(mutant, waiting))
    const found = this.#replayed + this.#searched
    const total = `${found} of ${mutants.length} bugs found, ${this.#replayed} by their recorded seeds`
    this.#print(this.#isInterrupted ? `interrupted; ${total}` : total)
    if (this.#isInterrupted) return interruptedCode
    return found === mutants.length && !this.#isProductBroken ? 0 : 1
  }

  /** @param step also gets the number of mutants that wait behind this one */
  async #each(
    mutants: readonly ListedMutant[],
    step: (mutant: ListedMutant, waiting: number) => Promise<void>,
  ): Promise<void> {
    const left = [...mutants]
    const work = async () => {
      while (left.length > 0 && !this.#isInterrupted) {
        const mutant = left.shift()!
        await step(mutant, left.length).catch((error: Error) => {
          // Ctrl-C also ends the compiler, which may be planting the mutant.
          if (error instanceof Interrupted || this.#options.signal?.aborted)
            this.#isInterrupted = true
          else this.#report(mutant, `NOT found: ${error.message}`)
        })
      }
    }
    await Promise.all(Array.from({ length: this.#options.jobs }, work))
  }

  async #replay(mutant: ListedMutant): Promise<void> {
    const recorded = { seed: mutant.seed, plan: mutant.plan }
    // Most bugs need no slow calls, and a run without them is cheaper. A kept plan has its own.
    const runs = mutant.plan === undefined ? [{ ...recorded, instant: true }, recorded] : [recorded]
    const { finding } = await this.#attempt(mutant, runs, Number.POSITIVE_INFINITY)
    if (finding === undefined) this.#missed.push(mutant)
    else this.#replayed++
    this.#report(
      mutant,
      `${nameOf(finding?.run ?? recorded)}: ${finding?.rule ?? 'does not show it'}`,
    )
  }

  /**
   * Each search gets an equal part of the remaining time, so that none uses up the others'. It
   * goes on in the next round if they leave any.
   */
  async #search(mutant: ListedMutant, waiting: number): Promise<void> {
    const nowMs = performance.now()
    const turns = Math.ceil((waiting + 1) / this.#options.jobs)
    const endMs = nowMs + (this.#endMs - nowMs) / turns
    const tried = this.#tried.get(mutant) ?? 0
    const left = nowMs < this.#endMs ? [...otherRuns(mutant, this.#options)].slice(tried) : []
    if (left.length === 0) {
      const advice = `search without a time limit: ${recordCommand(mutant)}`
      return this.#report(mutant, `NOT found in ${tried} other runs\n  ${advice}`)
    }
    const { runs: more, finding } = await this.#attempt(mutant, left, endMs)
    const runs = tried + more
    this.#tried.set(mutant, runs)
    if (finding === undefined) return void this.#missed.push(mutant)
    this.#searched++
    const { run, rule } = finding
    this.#report(
      mutant,
      `${nameOf(run)}: ${rule}, in run ${runs} of a search\n  ${this.#keep(mutant, run)}`,
    )
  }

  /** Records the run if the user has asked for that. @returns what has happened, or what to do */
  #keep(mutant: ListedMutant, run: Replay): string {
    if (run.plan !== mutant.plan) {
      const command = replayCommand({ ...run, mutant: mutant.name })
      return `replace the plan ${mutant.plan} with the one that this prints: ${command}`
    }
    if (!this.#options.record) {
      const from = run.plan === undefined ? ` --from ${numberOf(run.seed)}` : ''
      return `replace its recorded seed: ${recordCommand(mutant)}${from}`
    }
    recordSeed(mutant.name, run.seed)
    return `recorded instead of seed ${mutant.seed}`
  }

  #attempt(mutant: ListedMutant, candidates: Iterable<Replay>, endMs: number): Promise<Attempt> {
    return this.#withRunner(mutant.seed, mutant, async (ask) => {
      let runs = 0
      for (const run of candidates) {
        runs++
        this.#progress.tell(`${mutant.name}: run ${runs}`)
        const rule = ruleThatShows(mutant, await simulate(ask, run))
        if (rule !== undefined && (await this.#passesUnchanged(run)))
          return { runs, finding: { run, rule } }
        if (performance.now() >= endMs) break
      }
      return { runs }
    })
  }

  /** A run that fails without a mutant has found a real bug, and is reported. */
  #passesUnchanged(run: Replay): Promise<boolean> {
    const check = async (ask: Ask) => {
      const outcome = await simulate(ask, run)
      if (outcome.failure === undefined) return true
      this.#isProductBroken = true
      this.#print(`without a planted bug, ${renderFailure(run, { ...outcome, lines: [] })}`)
      return false
    }
    const key = replayCommand(run)
    const result = this.#passes.get(key) ?? this.#withRunner(run.seed, undefined, check)
    this.#passes.set(key, result)
    return result
  }

  #withRunner<T>(
    seed: string,
    mutant: ListedMutant | undefined,
    use: (ask: Ask) => Promise<T>,
  ): Promise<T> {
    const { signal } = this.#options
    return withSimulator(worldOf(seed), mutant, (program) => withRunner(program, signal, use))
  }

  #report({ name }: ListedMutant, text: string): void {
    this.#print(`${name.padEnd(56)} ${text}`)
  }

  #print(text: string): void {
    const { print = console.log } = this.#options
    this.#progress.clear()
    print(text)
  }
}

async function simulate(ask: Ask, { seed, plan, instant }: Replay): Promise<Outcome> {
  const kept = plan === undefined ? undefined : readPlan(plan)
  const { outcome } = await ask({ seed, plan: kept, instant })
  return outcome
}

/** An assertion of the product stops a run at the cause, before the mutant's rule can break. */
function ruleThatShows(
  mutant: ListedMutant,
  { failure, others = [] }: Outcome,
): string | undefined {
  if (failure === undefined) return undefined
  const broken = [failure, ...others].map(({ rule }) => rule)
  return [mutant.rule ?? failure.rule, assertionRule].find((rule) => broken.includes(rule))
}

/** The mutant's plan with other timings, and then the seeds of its world. */
function* otherRuns(mutant: ListedMutant, { from, seeds }: HuntOptions): Iterable<Replay> {
  const { plan } = mutant
  if (plan !== undefined) {
    const first = readPlan(plan).seed
    for (let other = 0; other < planSeeds; other++) {
      const seed = other === 0 ? first : `${first}.${other}`
      if (seed !== mutant.seed) yield { seed, plan }
    }
  }
  for (let number = from; number < from + seeds; number++) {
    const seed = seedOf(worldOf(mutant.seed), number)
    if (plan !== undefined || seed !== mutant.seed) yield { seed }
  }
}

function nameOf({ seed, plan, instant }: Replay): string {
  if (instant) return `seed ${seed} --instant`
  return plan === undefined ? `seed ${seed}` : `its plan with seed ${seed}`
}

function recordCommand({ name }: ListedMutant): string {
  return `npm run simulate -- --mutants '${name}' --record`
}
