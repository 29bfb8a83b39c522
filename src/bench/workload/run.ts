/**
 * Measures a cluster at work. Jobs arrive on a fixed schedule, however far the cluster is behind,
 * and a task's wait begins when its job is due. So a stall shows in the waits of all tasks that it delays.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { defaultCluster } from '../../../protocol/subjects.ts'
import { stream } from '../../adapters/memory/seeded-random.ts'
import { type Connected, connectScheduler } from '../../framework/connect.ts'
import { BenchError } from '../failure.ts'
import type { Environment, OtherPrograms } from '../machine.ts'
import { type Cpu, spentBetween, timesOf } from '../measure.ts'
import { environmentOf, figure, reach, startCluster, type Testbed } from '../testbed.ts'
import { Backlog } from './backlog.ts'
import { type Behaviour, frozen, idle, reviving, slow, wanting } from './behaviours.ts'
import { agentCpus, clusterCpus, divideLoad, type Job, jobsFor } from './jobs.ts'
import { slowRole, Tally, type WorkloadFigures } from './tally.ts'

/** As in `-o json`. */
export interface Workload {
  readonly agents: number
  /** The frameworks that answer at once, and their roles. */
  readonly frameworks: number
  readonly roles: number
  readonly style: 'want' | 'mesos'
  /** The share of the CPUs that their jobs ask for. */
  readonly load: number
  /** Numbers of further frameworks. */
  readonly slow: number
  readonly idle: number
  readonly frozen: number
  readonly think_ms: number
  readonly warm_up_ms: number
  readonly duration_ms: number
  /** How long tasks may still start after the measurement. */
  readonly grace_ms: number
  readonly seed: number
  /** Whether the master runs with `--exclusive-offers`. Absent: it does not. */
  readonly exclusive_offers?: boolean
}

export interface WorkloadResult extends WorkloadFigures {
  /** Of all agents. */
  readonly cpus: number
  /** `microseconds_each` is for each task that started. */
  readonly cpu: Readonly<Record<string, Cpu>>
  /** The share of the time in which this machine's cores were busy, with any program. */
  readonly machine_utilisation?: number
  readonly other_programs?: OtherPrograms
  readonly environment?: Environment
}

interface Member {
  readonly role: string
  readonly behaviour: Behaviour
  readonly work?: { readonly backlog: Backlog; readonly jobs: Generator<Job, never> }
}

/** The share of the CPUs that the jobs of each slow framework ask for. */
const slowLoad = 0.01
const sampleMs = 100
const tasksWaitingMax = 5_000_000

/** @param stop ends the run early. Before the measurement has begun, the run fails with its reason. */
export async function measureWorkload(
  testbed: Testbed,
  workload: Workload,
  stop: AbortSignal,
): Promise<WorkloadResult> {
  const { agents, exclusive_offers: exclusiveOffers } = workload
  const giveUp = () => testbed.fail(stop.reason)
  stop.throwIfAborted()
  stop.addEventListener('abort', giveUp)
  const environment = await environmentOf(testbed)
  await startCluster(testbed, {
    agents,
    agentCpus,
    exclusiveOffers,
    taskMs: 0,
    httpPort: undefined,
  })
  const cpus = clusterCpus(agents)
  const roles = divideLoad(workload.frameworks, workload.roles).map(({ role }) => role)
  let originMs = 0
  const now = () => performance.now() - originMs
  const tally = new Tally(cpus, workload.slow > 0 ? [...roles, slowRole] : roles, now)
  const over = new AbortController()
  const members = membersOf(workload, tally, over.signal)
  const connections: Connected[] = []
  const subscribed = new Set<Member>()
  try {
    for (const member of members)
      connections.push(await connect(testbed, member, tally, () => subscribed.add(member)))
    await reach(testbed, 'subscribing frameworks', () => subscribed.size, members.length)
    originMs = performance.now()
    for (const [at, member] of members.entries())
      submitJobs(member, connections[at]!, now, over.signal)
    stop.removeEventListener('abort', giveUp)
    return { environment, cpus, ...(await observe(testbed, workload, tally, stop)) }
  } finally {
    over.abort()
    await Promise.all(connections.map((each) => each.close()))
  }
}

/** Each has its own random numbers, so adding a framework does not change the jobs of the others. */
function membersOf(workload: Workload, tally: Tally, signal: AbortSignal): Member[] {
  const cpus = clusterCpus(workload.agents)
  let streams = 0
  const working = (role: string, load: number, behave: (backlog: Backlog) => Behaviour) => {
    const backlog = new Backlog(role, tally)
    const jobs = jobsFor(load * cpus, stream(workload.seed, streams++))
    return { role, behaviour: behave(backlog), work: { backlog, jobs } }
  }
  const times = (length: number, make: (number: number) => Member) =>
    Array.from({ length }, (_, at) => make(at + 1))
  return [
    ...divideLoad(workload.frameworks, workload.roles).map(({ role, part }) =>
      working(role, part * workload.load, workload.style === 'want' ? wanting : reviving),
    ),
    ...times(workload.slow, () =>
      working(slowRole, slowLoad, (backlog) => slow(backlog, workload.think_ms, signal)),
    ),
    ...times(workload.idle, (number) => ({ role: `idle-${number}`, behaviour: idle })),
    ...times(workload.frozen, (number) => ({ role: `frozen-${number}`, behaviour: frozen })),
  ]
}

async function connect(
  { url, fail }: Testbed,
  { role, behaviour, work }: Member,
  tally: Tally,
  onSubscribed: () => void,
): Promise<Connected> {
  const connected = await connectScheduler({
    servers: [url],
    cluster: defaultCluster,
    framework: { name: role, user: 'nobody', role },
    suppressedRoles: behaviour.ask ? [role] : [],
    callbacks: {
      subscribed(_info, driver) {
        behaviour.ask?.(driver)
        onSubscribed()
      },
      offers(offers, driver) {
        tally.count('offers', offers.length)
        behaviour.offers(offers, driver)
      },
      rescinded(offerId) {
        tally.count('offers_rescinded')
        behaviour.rescinded?.(offerId)
      },
      update(status, driver) {
        if (work?.backlog.update(status)) behaviour.ask?.(driver)
      },
    },
  })
  connected.ended.catch(({ message }: Error) =>
    fail(new BenchError(`a framework of role ${role} ended: ${message}`)),
  )
  return connected
}

function submitJobs(
  { behaviour, work }: Member,
  { driver }: Connected,
  now: () => number,
  signal: AbortSignal,
): void {
  if (work === undefined) return
  let next = work.jobs.next().value
  const submitDue = () => {
    if (signal.aborted) return
    for (const nowMs = now(); next.submittedMs <= nowMs; next = work.jobs.next().value) {
      work.backlog.add(next)
      behaviour.submitted?.(driver)
    }
    setTimeout(submitDue, Math.max(1, Math.ceil(next.submittedMs - now()))).unref()
  }
  submitDue()
}

async function observe(
  testbed: Testbed,
  { warm_up_ms, duration_ms, grace_ms }: Workload,
  tally: Tally,
  stop: AbortSignal,
): Promise<Omit<WorkloadResult, 'cpus'>> {
  const pass = async (step: string, ms: number, isDone = () => false) => {
    const endMs = performance.now() + ms
    for (let leftMs = ms; leftMs > 0 && !stop.aborted && !isDone();) {
      const state = `${figure(100 * tally.utilisation)} % busy, ${figure(tally.tasksWaiting)} waiting`
      testbed.progress(step, `${Math.ceil(leftMs / 1000)} s left, ${state}`)
      await sleep(Math.min(sampleMs, leftMs), undefined, { signal: testbed.signal })
      tally.sample()
      if (tally.tasksWaiting > tasksWaitingMax)
        throw new BenchError(
          `more than ${figure(tasksWaitingMax)} tasks are waiting`,
          'Use fewer --agents, a lower --load or a shorter --duration.',
        )
      leftMs = endMs - performance.now()
    }
  }
  await pass('warming up', warm_up_ms)
  stop.throwIfAborted()
  const before = await timesOf(testbed, 'frameworks')
  tally.begin()
  await pass('measuring', duration_ms)
  tally.end()
  const after = await timesOf(testbed, 'frameworks')
  const passed = (name: 'busyMs' | 'allMs') => after.machines[0]![name] - before.machines[0]![name]
  const machine_utilisation = passed('busyMs') / Math.max(1, passed('allMs'))
  // Jobs keep arriving, or the last tasks would find an emptier cluster than the others did.
  await pass('waiting for the last tasks', grace_ms, () => tally.tasksAwaited === 0)
  const figures = tally.close()
  const spent = spentBetween(before, after, figures.seconds, figures.counts.tasks_started)
  return { ...figures, ...spent, machine_utilisation }
}
