/**
 * Runs a benchmark as a job whose tasks start together, each on another host. The last task reports
 * on its standard output, so this command needs no way to the benchmark's broker.
 */
import { randomUUID } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { RemoveJob, type RunState, StartJob } from '../../../../protocol/work/index.ts'
import { BenchError } from '../../../bench/failure.ts'
import type { Plan, RunEvent } from '../../../bench/plan.ts'
import { newToken } from '../../../bench/testbed.ts'
import { agentsOf } from '../../../cluster/agents.ts'
import type { ClusterClient } from '../../../cluster/connection.ts'
import { applyWork } from '../../../submit/applying.ts'
import { advisedName, callScheduler, describeJob, unlessMissing } from '../../../submit/client.ts'
import { removeSecret, setSecret } from '../../../submit/secrets.ts'
import { followTask } from '../../../submit/task-output.ts'
import { amountsOf } from '../../../terminal/amounts.ts'
import { version } from '../../../version.ts'
import { job as jobField } from '../../../workloads/spec.ts'
import { several } from './names.ts'
import { hostsWanted, type Orders, ordersVariable, tokenVariable } from './orders.ts'
import type { Progress } from './progress.ts'

export interface Watcher {
  readonly signal: AbortSignal
  readonly progress: Progress
  /** Hears the hosts, in the order of the tasks. */
  placed(hosts: readonly string[]): void
  hear(event: RunEvent): void
}

const lookMs = 250
/** The scheduler chooses among this many hosts. */
const candidatesMax = 32
/** Longer than a task waits for anything before it fails. */
const silenceMs = 300_000
const suspectMs = 30_000

export async function runOnCluster(
  client: ClusterClient,
  plan: Plan,
  watcher: Watcher,
): Promise<void> {
  const { progress, signal } = watcher
  const name = `bench-${plan.benchmark}-${randomUUID().slice(0, 8)}`
  const document = await describe(client, plan, name)
  if (document.count < hostsWanted(plan)) {
    const room = `${several(document.count, 'host')} with room for a task`
    progress.note(`The cluster has ${room}, so some of the ${hostsWanted(plan)} parts share one.`)
  }
  signal.throwIfAborted()
  // In a secret, because everybody who may list jobs can read their variables.
  await setSecret(client, name, Buffer.from(newToken()))
  try {
    await applyWork(client, { job: { [name]: document } })
    await callScheduler(client, StartJob, { start_job: { name } })
    await follow(client, name, plan, document.count, watcher)
  } finally {
    progress.show(`removing the job ${name}`)
    try {
      await unlessMissing(callScheduler(client, RemoveJob, { remove_job: { name } }))
      await removeSecret(client, name)
    } catch (error) {
      progress.note(`warning: could not remove ${name}: ${(error as Error).message}`)
      const full = advisedName(client, name)
      progress.note(`  Type: meseta job rm ${full} --yes; meseta secret rm ${full}`)
    }
  }
}

/** The job, for as many hosts as have room. */
async function describe(client: ClusterClient, plan: Plan, name: string) {
  const agents = Math.max(...plan.cases.map((each) => ('agents' in each ? each.agents : 0)))
  const mem = 512 + Math.ceil(agents / 1000) * 32
  const withRoom = (await agentsOf(client))
    .filter(({ active }) => active)
    .map(({ agent_info, total_resources, allocated_resources }) => {
      const total = amountsOf(total_resources)
      const used = amountsOf(allocated_resources)
      const free = (what: string) => ((total.get(what) ?? 0) - (used.get(what) ?? 0)) / 1000
      return { ...agent_info, cpus: free('cpus'), mem: free('mem') }
    })
    .filter((agent) => agent.cpus >= 1 && agent.mem >= mem)
    .sort((a, b) => b.cpus - a.cpus)
    .slice(0, candidatesMax)
  const addresses = Object.fromEntries(
    withRoom.map(({ hostname, ip }) => [hostname, ip ?? hostname]),
  )
  const hosts = Object.keys(addresses)
  if (hosts.length === 0)
    throw new BenchError(
      `no agent has 1 cpu and ${mem} MB free for a task of the benchmark`,
      '"meseta agent ls" shows what they have. Without --on-cluster, it runs on this host.',
    )
  const orders: Orders = { version, plan, addresses }
  const read = jobField.read({
    description: `meseta bench ${plan.benchmark}`,
    command: 'MESETA_CONFIG=/dev/null exec "$MESETA_COMMAND" bench worker',
    cpus: 1,
    mem,
    ports: ['broker'],
    together: true,
    retries: 0,
    count: Math.min(hosts.length, hostsWanted(plan)),
    place: {
      on: { host: hosts.map((host) => host.replaceAll(/[^\w-]/g, '\\$&')).join('|') },
      max_per: { host: 1 },
    },
    env: { [ordersVariable]: JSON.stringify(orders) },
    secrets: { [tokenVariable]: name },
  })
  if (read.ok) return read.value
  throw new BenchError(
    read.error.map(({ path, problem }) => `${path.join('.')} ${problem}`).join('\n'),
  )
}

/** Passes on the events of the last task. Resolves with its last result. */
async function follow(
  client: ClusterClient,
  name: string,
  plan: Plan,
  count: number,
  { signal, progress, placed, hear }: Watcher,
): Promise<void> {
  const look = async () => {
    await sleep(lookMs, undefined, { signal })
    return (await describeJob(client, name)).runs[0]
  }
  let run = await look()
  while (run === undefined || (run.tasks.length < count && run.ended === undefined)) {
    progress.show(`waiting for ${several(count, 'host')}`, run?.reason)
    run = await look()
  }
  const tasks = run.tasks.toSorted((a, b) => a.index - b.index)
  placed(tasks.map(({ hostname }) => hostname))
  progress.show(`starting on ${tasks.map(({ hostname }) => hostname).join(', ')}`)
  let left = plan.cases.length
  let rest = ''
  let heardMs = performance.now()
  let isOver = false
  const read = (text: string) => {
    const lines = (rest + text).split('\n')
    rest = lines.pop() ?? ''
    for (const line of lines.filter((each) => each.startsWith('{') && !isOver)) {
      const event: RunEvent = JSON.parse(line)
      heardMs = performance.now()
      if ('result' in event) left--
      hear(event)
    }
  }
  const reporter = tasks[count - 1]
  // If the output cannot be read, the run ends without a result.
  const reading = reporter && readOutput(client, reporter.task_id, 'stdout', read).catch(() => {})
  try {
    while (left > 0 && run?.ended === undefined && !run?.preemptions) {
      if (performance.now() - heardMs > silenceMs)
        throw new BenchError(
          `the task on ${reporter?.hostname} has been silent for ${silenceMs / 1000} s`,
        )
      if (performance.now() - heardMs > suspectMs)
        progress.show(`waiting for the task on ${reporter?.hostname}`, 'a host may be unreachable')
      run = await look()
    }
    if (left > 0) await Promise.race([reading, sleep(silenceMs, undefined, { signal, ref: false })])
    if (left > 0) throw await failureOf(client, run, tasks)
  } finally {
    isOver = true
  }
}

async function failureOf(
  client: ClusterClient,
  run: RunState | undefined,
  tasks: RunState['tasks'],
): Promise<BenchError> {
  const why = run?.preemptions ? 'was preempted' : `ended early: ${run?.reason ?? run?.state}`
  const said = await Promise.all(
    tasks.map(async ({ task_id, hostname }) => {
      let text = ''
      await readOutput(client, task_id, 'stderr', (more) => {
        text += more
      }).catch(() => {})
      return text
        .split('\n')
        .filter(Boolean)
        .slice(-10)
        .map((line) => `  ${hostname}: ${line}`)
    }),
  )
  return new BenchError(
    [`the benchmark ${why}`, ...said.flat()].join('\n'),
    `The agents need Meseta ${version} and nats-server, and must reach each other on the ports of their tasks.`,
  )
}

/** Standard output is followed until the task ends. */
function readOutput(
  client: ClusterClient,
  taskId: string,
  file: 'stdout' | 'stderr',
  take: (text: string) => void,
): Promise<void> {
  const out = (data: string | Uint8Array) => take(Buffer.from(data).toString())
  const how = { follow: file === 'stdout', stderr: file === 'stderr' }
  return followTask(client, taskId, how, { out, note() {} })
}
