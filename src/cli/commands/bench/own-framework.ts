/** `meseta bench framework`: a simulated cluster for the user's framework, and the rates that its master counts. */
import { setTimeout as sleep } from 'node:timers/promises'
import { defaultCluster, subjects } from '../../../../protocol/subjects.ts'
import { exitCodes, usage } from '../../../base/command-error.ts'
import { type Counters, type Sample, sampleMaster } from '../../../bench/counters.ts'
import { type Cpu, cpuBetween, cpuMsOf } from '../../../bench/measure.ts'
import { environmentFor } from '../../../bench/processes.ts'
import { figure, onThisHost, startCluster, type Testbed } from '../../../bench/testbed.ts'
import { freePort, portTaken } from '../../../host/up/occupied.ts'
import type { Values } from '../../../settings/settings.ts'
import { renderJson, renderTable } from '../../../terminal/listing.ts'
import type { Terminal } from '../../../terminal/terminal.ts'
import type { Invocation, Outcome } from '../../options/command.ts'
import { untilInterrupted } from './interruption.ts'
import { percent, several } from './names.ts'
import { Program } from './own-program.ts'
import { agentsMax, countOf, durationOf, intervalOf, timeOf } from './plans.ts'
import { Progress } from './progress.ts'
import type { frameworkSettings, outputSetting } from './settings.ts'

type Options = Values<typeof frameworkSettings> & Values<typeof outputSetting>

/** As in `-o json`. */
interface Summary {
  /** From the first subscription to the last change of a count. */
  readonly seconds: number
  readonly counts: Counters
  readonly per_second: Counters
  /** `microseconds_each` is for each offer. */
  readonly cpu: Readonly<Record<string, Cpu>>
}

const sampleMs = 1000

export async function framework({ options, operands, terminal }: Invocation<Options>): Outcome {
  const words = operands[0] === '--' ? operands.slice(1) : operands
  const agents = countOf('--agents', options.agents, agentsMax)
  const intervalMs = intervalOf(options.interval)
  const { task_time } = options
  const taskMs = task_time === 'forever' ? -1 : timeOf('--task-time', task_time, 's', ['0s', '24h'])
  const durationMs = options.duration === '' ? Number.POSITIVE_INFINITY : durationOf(options)
  await checkPorts(options)
  if (words.length > 0) Program.check(words[0]!)
  const progress = new Progress(terminal)
  let program: Program | undefined
  let summary: Summary | undefined
  let exitCode: number | undefined
  const start = new AbortController()
  let stop = () => start.abort()
  const run = async (testbed: Testbed) => {
    const httpPort = options.http_port || (await freePort(0))
    await startCluster(testbed, { agents, intervalMs, taskMs, httpPort })
    const watch = await watchFrameworks(testbed, durationMs, (latest) => {
      summary = latest
    })
    const { url } = testbed
    const master = `127.0.0.1:${httpPort}`
    progress.note(`The simulated cluster has ${several(agents, 'agent')}.`)
    progress.note(`  NATS  ${url}, cluster ${defaultCluster}`)
    progress.note(`  HTTP  http://${master}/api/v1/scheduler`)
    if (words.length > 0) {
      progress.note('The command finds these in MESETA_NATS_URL and MESOS_MASTER.')
      progress.share()
      program = new Program(words, { ...environmentFor(url), MESOS_MASTER: master })
    } else {
      progress.note('For the SDK and the meseta command, type in another terminal:')
      progress.note(
        `  export MESETA_NATS_URL=${url} MESETA_CLUSTER=${defaultCluster} MESETA_NATS_CREDENTIALS= MESETA_CONFIG=/dev/null`,
      )
      progress.note('Ctrl-C ends the cluster and prints the result.')
    }
    const ended = program?.ended.then((code) => {
      exitCode = code
    })
    // From here on, Ctrl-C leaves the cluster running for a last sample.
    const stopped = new Promise<void>((resolve) => {
      stop = resolve
    })
    await watch(Promise.race([stopped, ended ?? stopped]))
    await program?.stop()
  }
  const show = (step: string, detail?: string) => progress.show(step, detail)
  const isComplete = await untilInterrupted(terminal, async (signal) => {
    signal.addEventListener('abort', () => stop())
    await onThisHost({ signal: start.signal, progress: show, openPort: options.port }, run)
    signal.throwIfAborted()
  }).finally(() => {
    progress.clear()
    return program?.stop()
  })
  if (summary !== undefined) {
    const report = { benchmark: 'framework', agents, interval_ms: intervalMs, ...summary }
    terminal.out(options.output === 'json' ? renderJson(report) : render(summary, terminal))
  } else terminal.note('No framework has subscribed.')
  // Without a command, Ctrl-C is the usual end.
  if (!isComplete) return words.length === 0 && summary ? exitCodes.ok : exitCodes.interrupted
  return (program?.wasStopped ? 0 : exitCode) || (summary ? exitCodes.ok : exitCodes.failure)
}

async function checkPorts({ port, http_port }: Options): Promise<void> {
  if (port !== 0 && port === http_port) throw usage('--port and --http-port must differ')
  for (const [flag, wanted] of [
    ['--port', port],
    ['--http-port', http_port],
  ] as const) {
    const problem = wanted === 0 ? undefined : await portTaken(wanted)
    if (problem !== undefined)
      throw usage(`${flag}: ${problem}`, 'Without the option, it takes a free port.')
  }
}

/** Listens for the first framework. Resolves with a function that reports the rates until the end. */
async function watchFrameworks(
  testbed: Testbed,
  durationMs: number,
  tell: (summary: Summary) => void,
): Promise<(end: Promise<unknown>) => Promise<void>> {
  const { nats, signal, progress } = testbed
  let begun: { readonly ms: number; readonly cpu: ReturnType<typeof cpuMsOf> } | undefined
  nats.subscribe(subjects(defaultCluster).events('framework'), {
    max: 1,
    callback() {
      begun = { ms: performance.now(), cpu: cpuMsOf(testbed) }
    },
  })
  let last = { ...(await sampleMaster(testbed)), ms: performance.now() }
  return async (end) => {
    progress('waiting for a framework')
    for (let isOver = false; !isOver; ) {
      const leftMs = begun ? begun.ms + durationMs - performance.now() : durationMs
      const pause = sleep(Math.max(0, Math.min(sampleMs, leftMs)), false, { signal })
      pause.catch(() => {})
      isOver = await Promise.race([pause, end.then(() => true)])
      const now = { ...(await sampleMaster(testbed)), ms: performance.now() }
      if (begun === undefined) continue
      isOver ||= now.ms >= begun.ms + durationMs
      const seconds = (now.ms - begun.ms) / 1000
      const { counters } = now
      if (last.ms < begun.ms || JSON.stringify(counters) !== JSON.stringify(last.counters)) {
        const cpu = cpuBetween(await begun.cpu, await cpuMsOf(testbed), seconds, counters.offers)
        tell({ seconds, counts: counters, per_second: ratesOf(counters, seconds), cpu })
      }
      progress('now', lineOf(now, last, (now.ms - Math.max(last.ms, begun.ms)) / 1000))
      last = now
    }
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

function render({ seconds, counts, per_second, cpu }: Summary, { color }: Terminal): string {
  const table = (head: readonly string[], rows: readonly string[][]) =>
    renderTable(['', ...head.map(color.dim)], rows, [false, true, true])
  const names = Object.keys(counts) as Array<keyof Counters>
  return [
    `${color.bold('Benchmark of your framework')}: ${seconds.toFixed(1)} s of activity\n`,
    table(
      ['TOTAL', 'PER SECOND'],
      names.map((name) => [name.replace('_', ' '), figure(counts[name]), figure(per_second[name])]),
    ),
    table(
      ['CPU SECONDS', 'SHARE OF A CORE'],
      Object.entries(cpu).map(([part, used]) => [
        part,
        used.seconds.toFixed(2),
        percent(used.cores),
      ]),
    ),
  ].join('\n')
}
