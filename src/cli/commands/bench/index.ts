/** `meseta bench`: measures a master or the actor runtime. Only the declarations are here. */
import { bundle, importFile } from '../../../bundled.ts'
import { installedFile } from '../../../installed.ts'
import { connectionSettings } from '../../../settings/shared-settings.ts'
import { roleSetting } from '../../../submit/client.ts'
import { command, type Invocation, noun, type Outcome } from '../../options/command.ts'
import type * as Runs from './runs.ts'
import {
  actorsSettings,
  entitiesSettings,
  frameworkSettings,
  offersSettings,
  outputSetting,
  tasksSettings,
  workloadSettings,
} from './settings.ts'

/** The benchmarks stay out of the bundle, which every other command reads when it starts. */
function lazily<Options>(
  pick: (runs: typeof Runs) => (invocation: Invocation<Options>) => Outcome,
): (invocation: Invocation<Options>) => Outcome {
  return async (invocation) => {
    if (bundle) return bundle.runUnbundled()
    const runs = await importFile(installedFile('src/cli/commands/bench/runs'))
    return pick(runs as typeof Runs)(invocation)
  }
}

const shared = { ...connectionSettings, ...roleSetting, ...outputSetting }
const apart =
  'It starts its own broker and processes, and removes them at the end. The options for the connection to a cluster apply only to --on-cluster. Options with a LIST take values separated by commas, and each combination is measured three times. The result is that of the median run.'

const offers = command({
  name: 'offers',
  summary: 'Measure how many offers a master makes per second.',
  about: `Frameworks decline the offers of simulated agents at once. The latency is the time from a decline to the next offer of that agent. ${apart}`,
  examples: [
    ['meseta bench offers', '1,000 agents and one framework'],
    ['meseta bench offers --agents 10k --frameworks 100', 'a large cluster'],
    ['meseta bench offers --transport nats,json,protobuf', "NATS beside Mesos' HTTP API"],
    ['meseta bench offers --sweep --chart offers.svg', 'three sizes, and a chart'],
    ['meseta bench offers --compare before.json', 'beside a run that had --save before.json'],
    ['meseta bench offers --on-cluster', 'across the hosts of your cluster'],
  ],
  shared,
  own: offersSettings,
  run: lazily((runs) => runs.offers),
})

const tasks = command({
  name: 'tasks',
  summary: 'Measure how many tasks a master launches per second.',
  about: `Frameworks launch tasks on simulated agents, where they run nothing and finish at once. The latency is the time from ACCEPT to TASK_RUNNING. ${apart}`,
  examples: [
    ['meseta bench tasks', '1,000 agents, 2,000 tasks in flight'],
    ['meseta bench tasks --in-flight 1,100,2k', 'latency against load'],
    ['meseta bench tasks -o json', 'for scripts'],
  ],
  shared,
  own: tasksSettings,
  run: lazily((runs) => runs.tasks),
})

const workload = command({
  name: 'workload',
  summary: 'Measure how long tasks wait on a busy, shared cluster.',
  about:
    'Frameworks in several roles get jobs of mixed sizes at random times, and run them on simulated agents of four sizes. The master allocates with its default settings. The wait is the time from the submission of a job to TASK_RUNNING; a task that never starts counts with its wait so far. It starts its own broker and processes, and removes them at the end.',
  examples: [
    ['meseta bench workload', '200 agents that are 70% busy'],
    ['meseta bench workload --slow 1 --think 10s', 'beside a slow framework'],
    ['meseta bench workload --idle 12 --frozen 1', 'beside frameworks that launch nothing'],
    ['meseta bench workload --load 150%', 'fairness when roles compete'],
    ['meseta bench workload --compare before.json', 'beside a run that had --save before.json'],
    ['meseta bench workload --chart waits.svg -o json', 'a chart, and figures for scripts'],
  ],
  shared: outputSetting,
  own: workloadSettings,
  run: lazily((runs) => runs.workload),
})

const actors = command({
  name: 'actors',
  summary: 'Measure messages and requests between actors.',
  about: `Actors exchange them on one node, and between two nodes over NATS. The latency is the time from a request to its answer. ${apart}`,
  examples: [
    ['meseta bench actors', 'payloads of 128 bytes'],
    ['meseta bench actors --nodes 2 --bytes 16,4096', 'two sizes, only between nodes'],
    ['meseta bench actors --on-cluster', 'between the hosts of your cluster'],
  ],
  shared,
  own: actorsSettings,
  run: lazily((runs) => runs.actors),
})

const entities = command({
  name: 'entities',
  summary: 'Measure how many turns entities commit per second.',
  about: `Each request replaces the whole state of a machine, on three replicas that write to real disks. The latency is the time from a request to its answer. ${apart}`,
  examples: [
    ['meseta bench entities', '10,000 entities of 1 KB, 256 requests in flight'],
    ['meseta bench entities --entities 1', 'one hot entity'],
    ['meseta bench entities --history 50', 'each keeps its last 50 turns'],
    ['meseta bench entities --on-cluster', 'across the hosts of your cluster'],
  ],
  shared,
  own: entitiesSettings,
  run: lazily((runs) => runs.entities),
})

const framework = command({
  name: 'framework',
  operands: '[command...]',
  passThrough: true,
  summary: 'Run a simulated cluster for your framework, and measure or check it.',
  about:
    'It starts a broker, a master, a gateway and simulated agents, on loopback and without logins. The agents run nothing: a task finishes after --task-time, and "sleep 5" after 5 seconds. A command gets the addresses in MESETA_NATS_URL and MESOS_MASTER, its output goes to standard error, and its end is that of the cluster. Without a command, the cluster runs until Ctrl-C. With --faults, the command runs once for each fault, and the report says what it did and what it should have done. The exit code is then 1 if a check fails.',
  examples: [
    ['meseta bench framework -- python3 framework.py', 'against 10,000 agents'],
    ['meseta bench framework --agents 500', 'prints the addresses, and waits'],
    [
      'meseta bench framework --faults -- python3 framework.py',
      'failovers, lost messages and more',
    ],
  ],
  shared: outputSetting,
  own: frameworkSettings,
  run: lazily((runs) => runs.framework),
})

const worker = command({
  name: 'worker',
  summary: 'Run one task of a benchmark; --on-cluster starts it.',
  examples: [['meseta bench worker', 'reads its orders from the variables of its task']],
  run: lazily((runs) => runs.worker),
})

export const benchCommand = noun(
  'bench',
  'Measure offers, tasks, waits, actors, entities or your framework.',
  [offers, tasks, workload, actors, entities, framework, worker],
)
