/** `meseta bench framework --faults`: runs the user's program once for each check, and reports the verdicts. */
import { writeFileSync } from 'node:fs'
import { exitCodes, usage } from '../../../base/command-error.ts'
import { type Check, checks } from '../../../bench/faults/checks.ts'
import type { Verdict } from '../../../bench/faults/observations.ts'
import { Trial } from '../../../bench/faults/trial.ts'
import { environmentFor } from '../../../bench/processes.ts'
import { freePort } from '../../../host/up/occupied.ts'
import type { Values } from '../../../settings/settings.ts'
import { renderJson } from '../../../terminal/listing.ts'
import { version } from '../../../version.ts'
import type { Invocation, Outcome } from '../../options/command.ts'
import { checkWritable } from './files.ts'
import { untilInterrupted } from './interruption.ts'
import { Program } from './own-program.ts'
import { countOf, intervalOf, timeOf } from './plans.ts'
import type { Screen } from './report.ts'
import type { frameworkSettings, outputSetting } from './settings.ts'

type Options = Values<typeof frameworkSettings> & Values<typeof outputSetting>

/** As in `-o json`. */
export interface CheckResult extends Omit<Check, 'run' | 'cluster'>, Verdict {}

const usualAgents = 10
const agentsMax = 100
const notForFaults = ['--task-time', '--duration', '--port', '--compare']

export async function faults(
  { options, terminal, sources }: Invocation<Options>,
  words: readonly string[],
): Outcome {
  const misplaced = notForFaults.find((flag) => sources.flags.has(flag))
  if (misplaced !== undefined) throw usage(`${misplaced} does not apply to --faults`)
  if (words.length === 0)
    throw usage(
      '--faults needs a command, because it starts your framework anew for each check',
      'Type, for example: meseta bench framework --faults -- python3 framework.py',
    )
  const chosen = checksNamed(options.only)
  const given = {
    agents: sources.flags.has('--agents')
      ? countOf('--agents', options.agents, agentsMax)
      : usualAgents,
    intervalMs: intervalOf(options.interval),
    timeoutMs: timeOf('--timeout', options.timeout, 's', ['1s', '1h']),
  }
  if (options.save !== '') checkWritable('--save', options.save)
  Program.check(words[0]!)
  const results: CheckResult[] = []
  const isComplete = await untilInterrupted(terminal, async (signal) => {
    for (const [at, { run, cluster, ...check }] of chosen.entries()) {
      terminal.note(`[${at + 1}/${chosen.length}] ${check.name}: ${check.fault}`)
      const httpPort = options.http_port || (await freePort(0))
      const runProgram = (urls: string) =>
        new Program(words, { ...environmentFor(urls), MESOS_MASTER: `127.0.0.1:${httpPort}` })
      const trial = new Trial({ ...given, ...cluster, runProgram, httpPort, signal })
      const { isTested, ...verdict } = await judge(run, trial)
      results.push({ ...check, ...verdict })
      // The other checks would wait for a task in vain, too.
      if (!isTested) break
    }
  })
  const passed = results.length === chosen.length && results.every((each) => each.passed)
  const json = renderJson({ benchmark: 'framework-faults', version, passed, checks: results })
  terminal.out(options.output === 'json' ? json : render(results, chosen.length, terminal))
  if (options.save !== '') writeFileSync(options.save, json)
  if (!isComplete) return exitCodes.interrupted
  return passed ? exitCodes.ok : exitCodes.failure
}

function checksNamed(list: string): readonly Check[] {
  if (list === '') return checks
  const names = list.split(',').map((name) => name.trim())
  const known = checks.map(({ name }) => name)
  const unknown = names.find((name) => !known.includes(name))
  if (unknown === undefined) return checks.filter(({ name }) => names.includes(name))
  throw usage(`--only: there is no check '${unknown}'`, `The checks are ${known.join(', ')}.`)
}

async function judge(run: Check['run'], trial: Trial) {
  try {
    await trial.start()
    const verdict = await run(trial)
    if (verdict?.passed) return { ...verdict, isTested: true }
    const { exitCode, conversation } = trial
    const hasSubscribed = conversation.events.length > 0
    const untested = hasSubscribed
      ? 'It launched no task that started, so no fault was injected.'
      : 'It did not subscribe through MESETA_NATS_URL or MESOS_MASTER, so no fault was injected.'
    const exited = exitCode !== undefined && `It exited with code ${exitCode}.`
    const did = [verdict?.did ?? untested, exited, conversation.problem].filter(Boolean).join(' ')
    return { passed: false, did, isTested: verdict !== undefined }
  } finally {
    await trial.close()
  }
}

function render(results: readonly CheckResult[], count: number, { color }: Screen): string {
  const each = results.map(
    ({ name, fault, did, should, passed }) =>
      `${passed ? color.green('passed') : color.red('FAILED')}  ${color.bold(name)}\n  fault:   ${fault}\n  did:     ${did}\n  should:  ${should}\n`,
  )
  const passed = results.filter((result) => result.passed).length
  const notRun = count > results.length ? `, ${count - results.length} not run` : ''
  return [...each, `${passed} passed, ${results.length - passed} failed${notRun}\n`].join('\n')
}
