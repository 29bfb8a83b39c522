/** `meseta bench framework`: a simulated cluster for the user's framework, and the rates that its master counts. */
import { writeFileSync } from 'node:fs'
import { defaultCluster } from '../../../../protocol/subjects.ts'
import { exitCodes, usage } from '../../../base/command-error.ts'
import { watchFrameworks } from '../../../bench/framework-watch.ts'
import { environmentFor } from '../../../bench/processes.ts'
import { environmentOf, onThisHost, startCluster, type Testbed } from '../../../bench/testbed.ts'
import { freePort, portTaken } from '../../../host/up/occupied.ts'
import type { Values } from '../../../settings/settings.ts'
import { renderJson } from '../../../terminal/listing.ts'
import type { Invocation, Outcome } from '../../options/command.ts'
import { faults } from './faults.ts'
import { checkWritable } from './files.ts'
import {
  type FrameworkReport,
  frameworkReport,
  readSavedFramework,
  renderFramework,
} from './framework-report.ts'
import { untilInterrupted } from './interruption.ts'
import { several } from './names.ts'
import { Program } from './own-program.ts'
import { agentsMax, countOf, durationOf, intervalOf, timeOf } from './plans.ts'
import { Progress } from './progress.ts'
import type { frameworkSettings, outputSetting } from './settings.ts'

type Options = Values<typeof frameworkSettings> & Values<typeof outputSetting>

export async function framework(invocation: Invocation<Options>): Outcome {
  const { options, operands, terminal, sources } = invocation
  const words = operands[0] === '--' ? operands.slice(1) : operands
  await checkPorts(options)
  if (options.faults) return faults(invocation, words)
  const misplaced = ['--only', '--timeout'].find((flag) => sources.flags.has(flag))
  if (misplaced !== undefined) throw usage(`${misplaced} applies only to --faults`)
  const agents = countOf('--agents', options.agents, agentsMax)
  const intervalMs = intervalOf(options.interval)
  const { task_time } = options
  const taskMs = task_time === 'forever' ? -1 : timeOf('--task-time', task_time, 's', ['0s', '24h'])
  const durationMs = options.duration === '' ? Number.POSITIVE_INFINITY : durationOf(options)
  const given = { agents, interval_ms: intervalMs, task_time_ms: taskMs }
  if (options.save !== '') checkWritable('--save', options.save)
  const saved = options.compare === '' ? undefined : readSavedFramework(options.compare, given)
  if (words.length > 0) Program.check(words[0]!)
  const progress = new Progress(terminal)
  let program: Program | undefined
  let report: FrameworkReport | undefined
  let exitCode: number | undefined
  const start = new AbortController()
  let stop = () => start.abort()
  const run = async (testbed: Testbed) => {
    const httpPort = options.http_port || (await freePort(0))
    const environment = await environmentOf(testbed)
    await startCluster(testbed, { agents, intervalMs, taskMs, httpPort })
    const programMs = () => program?.cpuMs()
    const watch = await watchFrameworks(testbed, durationMs, programMs, (figures) => {
      report = frameworkReport(given, figures, environment, saved)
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
  if (report !== undefined) {
    terminal.out(options.output === 'json' ? renderJson(report) : renderFramework(report, terminal))
    if (options.save !== '') writeFileSync(options.save, renderJson(report))
  } else terminal.note('No framework has subscribed.')
  // Without a command, Ctrl-C is the usual end.
  if (!isComplete) return words.length === 0 && report ? exitCodes.ok : exitCodes.interrupted
  return (program?.wasStopped ? 0 : exitCode) || (report ? exitCodes.ok : exitCodes.failure)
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
