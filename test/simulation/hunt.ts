/**
 * The hunt for planted bugs. Each mutant lives in its own process (`hunter.ts`), which runs seeds
 * until one violates a rule. The seed must not violate a rule without the mutant. A mutant with a
 * plan is searched for only there.
 */
import { fork } from 'node:child_process'
import { once } from 'node:events'
import { drawPlan } from './draw.ts'
import type { Sighting } from './hunter.ts'
import { interruptedCode } from './interruption.ts'
import {
  type Finding,
  findMutant,
  type Mutant,
  median,
  readMutants,
  recordFindings,
  type SeedFinding,
  seedsOf,
  withPlanted,
} from './mutants.ts'
import { Progress } from './progress.ts'
import { run } from './run.ts'

/** A mutant that spends this long on one seed, in real time, hangs. */
const hangMs = 600_000

const progress = new Progress()

export interface HuntOptions {
  /** Names of the mutants; all if empty. */
  readonly names: readonly string[]
  /** The first seed, and the maximum number for each mutant. */
  readonly seeds: number
  readonly from: number
  /** Number of mutants hunted at the same time. */
  readonly jobs: number
  /** Whether to record the results. */
  readonly isRecording: boolean
  /** Ends the hunt when it is aborted. */
  readonly signal?: AbortSignal
}

/** Why a mutant was not found. */
export type Miss = string

/**
 * Prints after how many seeds each mutant was found, with the median and maximum.
 * @returns exit code: 1 if one was not found, or that of an interruption
 * @throws RangeError for an unknown mutant
 */
export async function huntMutants(options: HuntOptions): Promise<number> {
  const chosen = choose(options.names)
  const found: Record<string, Finding> = {}
  let begun = 0
  const hunter = async () => {
    for (let mutant = chosen[begun++]; mutant !== undefined; mutant = chosen[begun++]) {
      const { name } = mutant
      // Ctrl-C also ends the compiler, which may be planting the mutant.
      const outcome = await hunt(mutant, options).catch((error: Error) => error.message)
      progress.clear()
      if (typeof outcome !== 'string') {
        found[name] = outcome
        if (options.isRecording) recordFindings({ [name]: outcome })
      }
      process.stdout.write(`${name.padEnd(48)}${renderOutcome(outcome)}\n`)
    }
  }
  const { signal } = options
  const all = Promise.all(Array.from({ length: options.jobs }, hunter))
  await (signal === undefined ? all : Promise.race([all, once(signal, 'abort')]))
  const isInterrupted = signal?.aborted ?? false
  if (isInterrupted) progress.clear()
  const findings = Object.values(found)
  const seeds = seedsOf(findings)
  process.stdout.write(
    `${isInterrupted ? 'interrupted; ' : ''}${findings.length} of ${chosen.length} found, ${findings.length - seeds.length} in their plans, by seeds median ${median(seeds)}, at most ${Math.max(0, ...seeds)}\n`,
  )
  if (isInterrupted) return interruptedCode
  return findings.length === chosen.length ? 0 : 1
}

function choose(names: readonly string[]): readonly Mutant[] {
  return names.length === 0 ? readMutants() : names.map(findMutant)
}

function renderOutcome(outcome: Finding | Miss): string {
  if (typeof outcome === 'string') return `NOT found: ${outcome}`
  if ('plan' in outcome) return `its plan ${outcome.rule}`
  const { seeds, rule, seed } = outcome
  return `${String(seeds).padStart(3)} ${seeds === 1 ? 'seed ' : 'seeds'} ${rule} (seed ${seed})`
}

type Range = Pick<HuntOptions, 'from' | 'seeds' | 'signal'>

async function hunt(mutant: Mutant, range: Range): Promise<Finding | Miss> {
  const { plan } = mutant
  if (plan === undefined) return huntSeeds(mutant, range)
  const last = await huntPlan(mutant, plan, range.signal)
  if (typeof last === 'string') return last
  if (last.rule !== undefined) return { plan, rule: last.rule }
  const other = await huntSeeds(mutant, range)
  const where = typeof other === 'string' ? `nor ${other}` : `but by seed ${other.seed}`
  return `in its plan ${plan}, ${where}`
}

/** The result of a kept plan with the mutant planted. */
export function huntPlan(
  mutant: Mutant,
  plan: string,
  signal?: AbortSignal,
): Promise<Sighting | Miss> {
  return look(mutant, ['plan', plan], () => plan, signal)
}

/** Runs seeds, beginning with `from`, until one finds the mutant. */
export async function huntSeeds(
  mutant: Mutant,
  { from, seeds, signal }: Range,
): Promise<SeedFinding | Miss> {
  const end = from + seeds
  const { worlds = '' } = mutant
  const ill: number[] = []
  for (let next = from; next < end; ) {
    const label = ({ seed }: Sighting) => `seed ${seed} of ${end - 1}`
    const task = ['seeds', String(next), String(end), worlds]
    const last = await look(mutant, task, label, signal)
    if (typeof last === 'string') return last
    const { rule } = last
    const seed = Number(last.seed.slice(worlds.length))
    if (rule === undefined) break
    if (!(await failsAnyway(last.seed))) return { from, seed, seeds: seed - from + 1, rule }
    ill.push(seed)
    next = seed + 1
  }
  const doubt = ill.length === 0 ? '' : `; these break a rule without it, too: ${ill.join(', ')}`
  return `in ${seeds} seeds${doubt}`
}

/** Runs a hunter until it ends, and returns its last result. */
function look(
  mutant: Mutant,
  task: readonly string[],
  label: (sighting: Sighting) => string,
  signal: AbortSignal | undefined,
): Promise<Sighting | Miss> {
  return withPlanted(mutant, ['hunter'], async ({ path, ...options }) => {
    const child = fork(path, task, { ...options, stdio: ['ignore', 'ignore', 'pipe', 'ipc'] })
    let errors = ''
    child.stderr?.on('data', (text) => {
      errors = `${errors}${text}`.slice(-2000)
    })
    let last: Sighting | undefined
    const kill = () => child.kill('SIGKILL')
    const hang = setTimeout(kill, hangMs)
    signal?.addEventListener('abort', kill)
    child.on('message', (sighting: Sighting) => {
      last = sighting
      hang.refresh()
      progress.tell(`${mutant.name}: ${label(sighting)}`)
    })
    if (signal?.aborted) kill()
    const [code, by] = await once(child, 'close')
    clearTimeout(hang)
    signal?.removeEventListener('abort', kill)
    if (code === 0 && last !== undefined) return last
    return `it ended with ${by ?? code} after seed ${last?.seed ?? 'none'} ${errors}`
  })
}

const anyway = new Map<string, Promise<boolean>>()
let newest: Promise<unknown> = Promise.resolve()

/**
 * Whether a seed violates a rule in this process, which has no mutant. One at a time, because there
 * is only one clock.
 */
function failsAnyway(seed: string): Promise<boolean> {
  const known =
    anyway.get(seed) ?? newest.then(async () => (await run(drawPlan(seed))).failure !== undefined)
  anyway.set(seed, known)
  newest = known
  return known
}
