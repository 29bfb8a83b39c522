/** What the commands of `meseta bench` do. */
import { writeFileSync } from 'node:fs'
import { exitCodes, usage } from '../../../base/command-error.ts'
import type { Environment } from '../../../bench/machine.ts'
import { type CaseResult, type Plan, type RunEvent, runPlan } from '../../../bench/plan.ts'
import { inRounds, mediansOf } from '../../../bench/repeats.ts'
import { figure, onThisHost } from '../../../bench/testbed.ts'
import { type ConnectionOptions, withCluster } from '../../../cluster/connection.ts'
import { freePort } from '../../../host/up/occupied.ts'
import { renderJson } from '../../../terminal/listing.ts'
import type { Invocation, Outcome } from '../../options/command.ts'
import { readSaved } from './comparison.ts'
import { checkWritable } from './files.ts'
import { untilInterrupted } from './interruption.ts'
import { namesOf } from './names.ts'
import { runOnCluster } from './on-cluster.ts'
import { actorsPlan, entitiesPlan, offersPlan, tasksPlan } from './plans.ts'
import { Progress } from './progress.ts'
import { drawReport, renderReport, reportOf } from './report.ts'
import type { CommonOptions } from './settings.ts'

export { framework } from './own-framework.ts'
export { worker } from './worker.ts'
export { workload } from './workload.ts'

type Common = ConnectionOptions & CommonOptions

export const offers = measuring(offersPlan)
export const tasks = measuring(tasksPlan)
export const actors = measuring(actorsPlan)
export const entities = measuring(entitiesPlan)

function measuring<Options>(planOf: (options: Options) => Plan) {
  return (invocation: Invocation<Common & Options>) => run(planOf(invocation.options), invocation)
}

async function run(plan: Plan, { options, terminal, sources }: Invocation<Common>): Outcome {
  const misplaced = ['--nats', '--nats-credentials', '--cluster', '--role'].find((flag) =>
    sources.flags.has(flag),
  )
  if (misplaced !== undefined && !options.on_cluster)
    throw usage(
      `${misplaced} applies only to --on-cluster`,
      'A benchmark always has its own broker and master. With --on-cluster, they run on the hosts of your cluster.',
    )
  if (options.chart !== '') checkWritable('--chart', options.chart)
  if (options.save !== '') checkWritable('--save', options.save)
  const saved = options.compare === '' ? undefined : readSaved(options.compare, plan)
  const rounds = inRounds(plan, options.runs)
  const progress = new Progress(terminal)
  const results: CaseResult[] = []
  let environment: Environment | undefined
  const { own } = namesOf(rounds.cases)
  const hear = (event: RunEvent) => {
    const number = own.length > 1 ? `[${results.length + 1}/${own.length}] ` : ''
    const name = `${number}${own[results.length]}`
    if ('step' in event) return progress.show(`${name}: ${event.step}`, event.detail)
    if ('environment' in event) {
      environment = event.environment
      return
    }
    const { per_second, unit } = event.result
    if (own.length > 1) progress.note(`${name}: ${figure(per_second)} ${unit}/s`)
    results.push(event.result)
  }
  let hosts: readonly string[] | undefined
  const placed = (names: readonly string[]) => {
    hosts = names
  }
  try {
    const isComplete = await untilInterrupted(terminal, (signal) =>
      options.on_cluster
        ? withCluster(options, (client) =>
            runOnCluster(client, rounds, { signal, progress, placed, hear }),
          )
        : onThisHost({ signal }, (testbed) => runPlan(testbed, rounds, () => freePort(0), hear)),
    )
    return isComplete ? exitCodes.ok : exitCodes.interrupted
  } finally {
    progress.clear()
    // What was measured before a failure is still worth having.
    if (results.length > 0) {
      const report = reportOf(plan, mediansOf(plan, results), hosts, saved, environment)
      terminal.out(options.output === 'json' ? renderJson(report) : renderReport(report, terminal))
      if (options.chart !== '') writeFileSync(options.chart, drawReport(report))
      if (options.save !== '') writeFileSync(options.save, renderJson(report))
    }
  }
}
