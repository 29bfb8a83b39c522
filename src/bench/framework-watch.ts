/** Measures the user's framework: the rates that its master counts, CPU times, and its answers to offers. */
import { setTimeout as sleep } from 'node:timers/promises'
import { defaultCluster, subjects } from '../../protocol/subjects.ts'
import { AnswerSampler, type AnswerTimes } from './answer-times.ts'
import { type Counters, type Sample, sampleMaster } from './counters.ts'
import type { OtherPrograms } from './machine.ts'
import { type Cpu, spentBetween, timesOf } from './measure.ts'
import { figure, type Testbed } from './testbed.ts'

/** As in `-o json`. */
export interface FrameworkFigures extends AnswerTimes {
  /** From the first subscription to the last change of a count. */
  readonly seconds: number
  readonly counts: Counters
  readonly per_second: Counters
  /** `microseconds_each` is for each offer. */
  readonly cpu: Readonly<Record<string, Cpu>>
  readonly other_programs: OtherPrograms
}

const sampleMs = 1000

/**
 * Listens for the first framework. Resolves with a function that reports the figures until the end.
 * @param programMs the CPU time of the user's program so far, if the benchmark runs it
 */
export async function watchFrameworks(
  testbed: Testbed,
  durationMs: number,
  programMs: () => number | undefined,
  tell: (figures: FrameworkFigures) => void,
): Promise<(end: Promise<unknown>) => Promise<void>> {
  const { nats, signal, progress } = testbed
  const times = () => timesOf(testbed, undefined, programMs())
  let begun: { readonly ms: number; readonly times: ReturnType<typeof times> } | undefined
  nats.subscribe(subjects(defaultCluster).events('framework'), {
    max: 1,
    callback() {
      begun = { ms: performance.now(), times: times() }
    },
  })
  const answers = new AnswerSampler(nats)
  let last = { ...(await sampleMaster(testbed)), ms: performance.now() }
  let active: Omit<FrameworkFigures, keyof AnswerTimes> | undefined
  return async (end) => {
    progress('waiting for a framework')
    for (let isOver = false; !isOver;) {
      const leftMs = begun ? begun.ms + durationMs - performance.now() : durationMs
      const pause = sleep(Math.max(0, Math.min(sampleMs, leftMs)), false, { signal })
      pause.catch(() => {})
      isOver = await Promise.race([pause, end.then(() => true)])
      const now = { ...(await sampleMaster(testbed)), ms: performance.now() }
      if (begun === undefined) continue
      isOver ||= now.ms >= begun.ms + durationMs
      const seconds = (now.ms - begun.ms) / 1000
      const { counters } = now
      if (active === undefined || JSON.stringify(counters) !== JSON.stringify(last.counters)) {
        const spent = spentBetween(await begun.times, await times(), seconds, counters.offers)
        active = { seconds, counts: counters, per_second: ratesOf(counters, seconds), ...spent }
      }
      tell({ ...active, ...answers.figures() })
      progress('now', lineOf(now, last, (now.ms - Math.max(last.ms, begun.ms)) / 1000))
      last = now
    }
    answers.stop()
  }
}

function ratesOf(counters: Counters, seconds: number): Counters {
  const rates = Object.entries(counters).map(([name, count]) => [name, count / seconds])
  return Object.fromEntries(rates)
}

function lineOf(now: Sample, last: Sample, seconds: number): string {
  const rate = (name: keyof Counters) =>
    figure(Math.max(0, now.counters[name] - last.counters[name]) / seconds)
  const rates = `${rate('offers')} offers/s, ${rate('tasks_launched')} tasks/s`
  return `${rates}; ${figure(now.tasksRunning)} tasks run, ${figure(now.offersHeld)} offers held`
}
