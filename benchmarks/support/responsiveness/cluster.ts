/**
 * A cluster with a given number of each thing. All its nodes are real processes, and all its agents
 * but one are simulated.
 *
 *     agents     `fleet-N`, and the real one, `real`
 *     services   `service-N`, with one instance each; `shell` runs on the real agent
 *     runs       one of each `job-N`: 80 % have finished, 10 % run, and 10 % wait for their quota
 *     tasks      besides those, the running array `sweep`
 *     entities   `o-N` of the type `order`
 *     variables  `key-N` in the state of the node `state`
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { entitiesOf } from '../../../actors/entities/index.ts'
import { GetJobs, StartJob } from '../../../protocol/work/index.ts'
import type { ClusterClient } from '../../../src/cluster/connection.ts'
import { connectActors, connectOperator, connectState } from '../../../src/framework/index.ts'
import { freePort } from '../../../src/host/up/occupied.ts'
import { installedFile } from '../../../src/installed.ts'
import { callScheduler } from '../../../src/submit/client.ts'
import {
  agentsAdded,
  type BenchCluster,
  type BenchNode,
  simulatedAgentsModule,
} from '../bench-cluster.ts'
import { Order } from '../entity-orders.ts'
import { applyWork, schedulerClient } from '../work.ts'
import { progress } from './progress.ts'

const IN_FLIGHT = 128
const PART = 1000
const POLL_MS = 2000

export interface FilledCluster {
  readonly bench: BenchCluster
  readonly size: number
  /** The nodes that answer, by their names. */
  readonly nodes: Readonly<Record<string, BenchNode>>
  /** The address of the web UI. */
  readonly web: string
  /** Rows name these ids by their keys, because they differ from run to run. */
  readonly ids: Readonly<
    Record<'AGENT' | 'REAL_AGENT' | 'FRAMEWORK' | 'TASK' | 'REAL_TASK', string>
  >
  /** Thousands of agents take seconds to stop in order. */
  readonly fleet: BenchNode
}

/** A simulated task runs for as long as its command sleeps, or else for ever. */
export const forEver = { command: 'sleep infinity', cpus: 0.1, mem: 32 }
export const service = { ...forEver, ports: ['http'], update: { healthy_after: 0 } }

/** Documents by their names: `prefix-0`, `prefix-1`, and so on. */
export function numbered(
  prefix: string,
  count: number,
  documentOf: (index: number) => object,
): Record<string, object> {
  return Object.fromEntries(
    Array.from({ length: count }, (_, index) => [`${prefix}-${index}`, documentOf(index)]),
  )
}

/** @param profile a directory, in which each node writes a CPU profile when it ends */
export async function fillCluster(
  bench: BenchCluster,
  size: number,
  profile: string | undefined,
): Promise<FilledCluster> {
  const nodes: Record<string, BenchNode> = {}
  const start = async (name: string, module: string, ...flags: string[]) => {
    const profiling = [
      '--cpu-prof',
      `--cpu-prof-dir=${profile}`,
      `--cpu-prof-name=${name}.cpuprofile`,
    ]
    nodes[name] = await bench.start(module, flags, { name, execArgv: profile ? profiling : [] })
  }
  const directory = () => `--work-dir=${bench.directory()}`
  const address = `127.0.0.1:${await freePort(0)}`
  await start('master', 'master', directory(), '--lease-ms=20000')
  let fleet!: BenchNode
  await agentsAdded(bench, size + 1, async () => {
    // Only work of the role `real` fits there.
    const resources = '--resources=cpus(real):2;mem(real):1024;cpus:0;mem:0'
    await start(
      'real',
      'agent',
      directory(),
      resources,
      '--hostname=real',
      '--attributes=kind:real',
    )
    const flags = [`--count=${size}`, '--task-ms=-1']
    fleet = await bench.start(simulatedAgentsModule, flags, { name: 'fleet' })
  })
  progress(`added ${size} agents`)
  await Promise.all([
    start('scheduler', 'scheduler', directory()),
    start('gateway', 'gateway', `--listen=${address}`),
    start('state', 'state', directory()),
    start(
      'orders',
      installedFile('benchmarks/support/entity-orders'),
      directory(),
      '--replicas=orders',
    ),
  ])
  await Promise.all([addEntities(bench, size), addVariables(bench, size)])
  progress('added the entities and variables')
  const ids = await addWork(bench, size)
  return { bench, size, nodes, web: `http://${address}`, ids, fleet }
}

/** The options with which the SDK reaches the cluster. */
export function reaching({ url, cluster }: BenchCluster): { servers: string; cluster: string } {
  return { servers: url, cluster }
}

async function addEntities(bench: BenchCluster, size: number): Promise<void> {
  const actors = await connectActors(reaching(bench))
  const orders = entitiesOf(actors, Order)
  await forEachIndex(size, (index) => orders.get(`o-${index}`).create())
  await actors.close()
}

async function addVariables(bench: BenchCluster, size: number): Promise<void> {
  const state = await connectState({ ...reaching(bench), nodes: ['state'] })
  const { version } = await state.fetch('key-0')
  await forEachIndex(size, (index) => state.store(`key-${index}`, Uint8Array.of(1), version))
  await state.close()
}

async function addWork(bench: BenchCluster, size: number): Promise<FilledCluster['ids']> {
  const client = await schedulerClient(bench)
  const operator = await connectOperator({ ...reaching(bench), timeoutMs: 60_000 })
  const quota_configs = [{ role: 'limited', limits: { cpus: { value: 0 } } }]
  await operator.master({ type: 'UPDATE_QUOTA', update_quota: { quota_configs } })
  const shell = {
    command: 'echo ready; sleep infinity',
    cpus: 0.1,
    mem: 32,
    role: 'real',
    place: { on: { kind: 'real' } },
  }
  await applyInParts(client, 'service', { shell, ...numbered('service', size, () => service) })
  progress('added the services')
  const jobOf = (index: number) =>
    [forEver, { ...forEver, role: 'limited' }][index % 10] ?? { ...forEver, command: 'sleep 0' }
  const jobs = { ...numbered('job', size, jobOf), sweep: { ...forEver, count: size } }
  await applyInParts(client, 'job', jobs)
  progress('added the jobs')
  const names = Object.entries(jobs).map(([name, job]) =>
    'role' in job ? `${job.role}/${name}` : name,
  )
  await forEachIndex(names.length, (index) =>
    callScheduler(client, StartJob, { start_job: { name: names[index]! } }),
  )
  progress('started the runs')
  const running = 2 * size + Math.ceil(size / 10) + 1
  for (; ; await sleep(POLL_MS)) {
    const { metrics } = (await operator.master({ type: 'GET_METRICS' })).get_metrics
    const count = metrics.find(({ name }) => name === 'master/tasks_running')?.value
    progress(`${count} of ${running} tasks run`)
    if (count === running && (await hasOnlyLimitedWaiting(client))) break
  }
  const { tasks } = (await operator.master({ type: 'GET_TASKS' })).get_tasks
  await Promise.all([client.close(), operator.close()])
  const taskOf = (name: string) =>
    tasks.find(({ task_id }) => new RegExp(`\\b${name}\\b`).test(task_id.value))!
  const simulated = taskOf('service-0')
  const real = taskOf('shell')
  return {
    AGENT: simulated.agent_id.value,
    REAL_AGENT: real.agent_id.value,
    FRAMEWORK: simulated.framework_id.value,
    TASK: simulated.task_id.value,
    REAL_TASK: real.task_id.value,
  }
}

/** A release that is slow with a large document must still get its cluster. */
async function applyInParts(client: ClusterClient, kind: string, documents: object): Promise<void> {
  const all = Object.entries(documents)
  while (all.length > 0)
    await applyWork(client, { [kind]: Object.fromEntries(all.splice(0, PART)) })
}

async function hasOnlyLimitedWaiting(client: ClusterClient): Promise<boolean> {
  const { jobs } = (await callScheduler(client, GetJobs, {})).get_jobs
  return jobs.every(({ name, waiting }) => !waiting || name.startsWith('limited/'))
}

async function forEachIndex(
  count: number,
  act: (index: number) => Promise<unknown>,
): Promise<void> {
  let next = 0
  const work = async () => {
    while (next < count) await act(next++)
  }
  await Promise.all(Array.from({ length: IN_FLIGHT }, work))
}
