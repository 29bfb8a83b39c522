/** Prints the results of runs. */
import { ClusterFigures } from './cluster-figures.ts'
import { Growth } from './growth.ts'
import type { Outcome } from './outcome.ts'
import type { Result } from './run.ts'
import type { Usage } from './runner.ts'

const hourMs = 3_600_000
/** Number of failures of one run that are printed. */
const failuresMax = 5

/** Totals over several runs. */
export class Summary {
  runs = 0
  simulatedHours = 0
  /** Number of seeds that were run again in another process, with the same hash. */
  repeated = 0
  /** Whether more was planned. */
  isInterrupted = false
  readonly #failed: Record<string, number> = {}
  readonly #situations = new Map<string, number>()
  readonly #clusters = new ClusterFigures()
  readonly #growth = new Growth()
  #faults = 0
  #cpuSeconds = 0
  /** Memory of the largest process. */
  #memoryBytes = 0

  add(outcome: Outcome | Result, { process, cpuMs, residentBytes, liveBytes }: Usage): void {
    this.runs++
    this.simulatedHours += outcome.simulatedMs / hourMs
    this.#faults += outcome.faults
    this.#cpuSeconds += cpuMs / 1000
    if ('pace' in outcome) this.#clusters.add(outcome)
    for (const [name, count] of outcome.situations)
      this.#situations.set(name, (this.#situations.get(name) ?? 0) + count)
    const rule = outcome.failure?.rule
    if (rule !== undefined) this.#failed[rule] = (this.#failed[rule] ?? 0) + 1
    this.#memoryBytes = Math.max(this.#memoryBytes, residentBytes)
    this.#growth.add(process, liveBytes)
  }

  toJSON() {
    const growth = this.#growth.toJSON()
    return {
      ...(this.isInterrupted && { interrupted: true }),
      runs: this.runs,
      repeated: this.repeated,
      failed: this.#failed,
      simulated_hours: this.simulatedHours,
      cpu_seconds_per_run: this.#cpuSeconds / Math.max(1, this.runs),
      faults: this.#faults,
      faults_per_cpu_second: this.runs === 0 ? 0 : this.#faults / this.#cpuSeconds,
      memory_mb: Math.round(this.#memoryBytes / 1e6),
      ...(growth !== undefined && { live_heap: growth }),
      situations: Object.fromEntries(this.#situations),
      ...this.#clusters.figures(this.#situations),
    }
  }
}

/** The last line is the verdict. */
export function renderSummary(summary: Summary): string {
  const { interrupted, situations, failed, runs, faults, ...figures } = summary.toJSON()
  const names = Object.keys(situations)
  const never = names.filter((name) => situations[name] === 0)
  const rows = Object.entries(figures).map(([name, value]) =>
    row(name, typeof value === 'number' ? round(value) : listOf(value)),
  )
  const broken = Object.entries(failed).map(([rule, count]) => `${rule} broken in ${count}`)
  return [
    ...(interrupted ? ['interrupted; until then:'] : []),
    ...rows,
    row('situations met', String(names.length - never.length)),
    ...never.map((name) => `  never: ${name}`),
    `runs ${runs}, faults ${faults}: ${broken.join(', ') || 'no rule was broken'}`,
  ].join('\n')
}

function row(name: string, text: string): string {
  return `${name.replaceAll('_', ' ').padEnd(44)}${text}`
}

function listOf(values: Readonly<Record<string, number>>): string {
  const items = Object.entries(values).map(([name, value]) => `${name} ${round(value)}`)
  return items.join(', ').replaceAll('_', ' ')
}

function round(value: number): string {
  return value >= 100
    ? Math.round(value).toLocaleString('en')
    : String(Math.round(value * 100) / 100)
}

/** The options that repeat a run. */
export interface Replay {
  readonly seed: string
  readonly plan?: string | undefined
  readonly mutant?: string | undefined
  readonly instant?: boolean | undefined
}

export function replayCommand({ seed, plan, mutant, instant }: Replay): string {
  const options = [
    `--seed ${seed}`,
    plan && `--plan ${plan}`,
    mutant && `--mutant '${mutant}'`,
    instant && '--instant',
  ]
  return `npm run simulate -- ${options.filter(Boolean).join(' ')}`
}

/** The end of the trace, the rule, the reason, and how to repeat the run. */
export function renderFailure(replay: Replay, outcome: Outcome): string {
  const { failure, others = [], lines, hash } = outcome
  if (failure === undefined) throw new Error('the run did not fail')
  const broken = [failure, ...others].slice(0, failuresMax).map(({ rule, reason, atMs, phase }) => {
    return `rule ${rule} is broken in the ${phase} at ${(atMs / 1000).toFixed(3)} s: ${reason}`
  })
  return [
    ...lines.map((line) => `  ${line.slice(0, 240)}`),
    ...broken,
    `seed ${replay.seed}, trace hash ${hash}, Node ${process.version}`,
    `replay: ${replayCommand(replay)}`,
  ].join('\n')
}

/** Exit code for a rule. Violations come before missing progress. */
export function codeOf(rule: string): number {
  return rule.startsWith('L ') ? 2 : 1
}
