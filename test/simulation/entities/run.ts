/** One run of a world of entities: requests under faults, then a time without faults, then the rules. */

import { createHash } from 'node:crypto'
import { repairsOf } from '../../../actors/entities/operator/index.ts'
import { dueName } from '../../../actors/entities/store/record.ts'
import { Positions } from '../../../protocol/log/index.ts'
import type { Message, Payload, Reply } from '../../../protocol/schemas/message.ts'
import { ListVariables } from '../../../protocol/state/index.ts'
import type { Repairs } from '../../../src/cluster/entities.ts'
import { RemoteState } from '../../../src/cluster/states.ts'
import { type Pid, pid } from '../../../src/runtime/index.ts'
import { watchAssertions } from '../assertions.ts'
import { assertionRule } from '../outcome.ts'
import type { Finding } from './findings.ts'
import { checkJobHistory, checkLedgerHistory } from './history.ts'
import { checkMoney, PURSES } from './money.ts'
import { type Overloaded, overload } from './overload.ts'
import type { Plan } from './plan.ts'
import {
  type Book,
  Fill,
  Give,
  type Job,
  LEDGERS,
  Read,
  Take,
  type Types,
  WITNESS,
} from './programs.ts'
import { isServed, Requests, unwrapped } from './requests.ts'
import { checkHistories, checkJobs, checkLedgers, checkWorld, type Stored } from './rules.ts'
import { ACT_MS, World } from './world.ts'

/** After the last fault, everything must answer within this time. */
const RECOVERY_MS = 15_000
/** The longest timer, a promise that fails once, and the sweeps that find them. */
const WORK_MS = 20_000
/** How often catalogs are checked for a new truncation. */
const CATALOG_MS = 500
const HOUR_MS = 3_600_000

export interface Result {
  readonly findings: readonly Finding[]
  readonly requests: number
  readonly answered: number
  /** Of jobs. */
  readonly runs: number
  readonly faults: number
  readonly isCompacted: boolean
  /** Of a catalog with its log. */
  readonly comparisons: number
  readonly simulatedMs: number
  /** Of the trace. */
  readonly hash: string
}

export async function runEntities(
  plan: Plan,
  trace?: (line: string) => void,
  untilSeconds = Number.POSITIVE_INFINITY,
): Promise<Result> {
  const hash = createHash('sha256')
  const world = new World(plan, (line) => {
    hash.update(line)
    trace?.(line)
  })
  const requests = new Requests(world)
  const findings: Finding[] = []
  const asserted: { trouble: Error | undefined } = { trouble: undefined }
  const unwatch = watchAssertions(asserted)
  let isOver = false
  let isCompacted = false
  const story = async () => {
    await disturb(world, requests, findings)
    await recover(world, requests, findings)
    await inspect(world, requests, findings)
    isCompacted = (await ask(world, pid('state-log', 'n1'), Positions, {})).begin > 0
    await compareCatalogs(world, findings)
  }
  void story()
    .catch((error: Error) => findings.push(['answers', error.message]))
    .then(() => (isOver = true))
  let nextLookMs = 0
  const watchCatalogs = () => {
    if (world.clock.monotonic() < nextLookMs) return
    nextLookMs = world.clock.monotonic() + CATALOG_MS
    for (const host of world.hosts.values()) {
      const difference = world.catalogs.afterTruncation(host)
      if (difference !== undefined) findings.push(['catalog', difference])
    }
  }
  // An overload that makes no progress would take very long to simulate.
  const hasEnded = () =>
    isOver ||
    findings[0]?.[0] === 'progress' ||
    asserted.trouble !== undefined ||
    world.clock.monotonic() >= untilSeconds * 1000
  const step = () => {
    watchCatalogs()
    return hasEnded()
  }
  await world.clock.advanceUntil(step, HOUR_MS).finally(unwatch)
  findings.unshift(...checkWorld(world), ...checkHistories(requests.all))
  if (asserted.trouble !== undefined) findings.unshift([assertionRule, asserted.trouble.message])
  for (const host of world.hosts.values()) host.kill()
  return {
    findings,
    requests: requests.all.length,
    answered: requests.all.filter(isServed).length,
    runs: world.jobs.books.runs.length,
    faults: world.struck,
    isCompacted,
    comparisons: world.catalogs.compared,
    simulatedMs: world.clock.monotonic(),
    hash: hash.copy().digest('hex').slice(0, 8),
  }
}

async function disturb(world: World, requests: Requests, findings: Finding[]): Promise<void> {
  const { plan, clock } = world
  await world.sleep(2_000)
  // A lost disk is a minority only once all replicas vote.
  for (const name of plan.replicas)
    while ((await ask(world, pid('state-log', name), Positions, {})).status !== 'VOTING')
      await world.sleep(500)
  if (plan.overload) await overload(overloaded(world), plan.overload, findings)
  world.hasSlowPorts = true
  for (const fault of plan.faults) world.schedule(fault)
  const untilMs = clock.monotonic() + plan.forMs
  const fill = async (id: string) => {
    for (let count = 0; count < 25 && clock.monotonic() < untilMs; count++)
      await requests.send('register', id, Fill, { timeoutMs: 5_000 })
  }
  if (plan.kind === 'large') void Promise.all(['ballast-1', 'ballast-2'].map(fill))
  if (plan.hasMoney) void requests.moveMoney(plan.forMs)
  if (world.workflows) void world.jobs.drive(world.workflows, plan.forMs)
  await requests.run(plan.forMs)
  while (world.faults > 0) await world.sleep(100)
  world.hasSlowPorts = false
  // Delayed messages arrive, and the broker notices the last loss of power.
  if (plan.faults.some(({ type }) => type === 'delay')) await world.sleep(2_000)
  for (const [name, host] of world.hosts)
    host.clock.jump(plan.offsetMs - (plan.clocks.get(name)?.offsetMs ?? 0))
  world.note('all', 'the faults have ended')
}

function overloaded(world: World): Overloaded {
  const { worker } = world.callers.get(WITNESS)!.entities
  return {
    nodes: world.plan.nodes.length,
    turns: world.slowTurns,
    ask: (id, request, body, timeoutMs) => worker.get(id).ask(request, body, { timeoutMs }),
    epoch: async () => (await ask(world, pid('state-log', 'n3'), Positions, {})).promised,
    setTurnMs: (ms) => (world.slowTurnMs = ms),
    kill: (host) => world.schedule({ type: 'kill', host, others: [], atMs: 0, forMs: 12_000 }),
    sleep: (ms) => world.sleep(ms),
  }
}

async function recover(world: World, requests: Requests, findings: Finding[]): Promise<void> {
  const { plan, clock } = world
  const late = (what: string) => findings.push(['answers', `${what} 15 s after the last fault`])
  const waits = ({ type }: { type: string }) => type === 'WAIT' || type === 'WATCH'
  const earlier = [...requests.open].filter((request) => !waits(request))
  const untilMs = clock.monotonic() + RECOVERY_MS
  // A program that has just started takes a moment to have a caller.
  await world.sleep(1_500)
  const probes = plan.callers.flatMap((name) =>
    ['r0', 'r1', 'r2', 'r3', 'r4', 'r5'].map((id) => {
      const options = { via: [name], timeoutMs: untilMs - clock.monotonic() }
      return requests.send('register', `${name}-${id}`, Read, options)
    }),
  )
  for (const probe of await Promise.all(probes))
    if (!isServed(probe)) late(`${probe.op} has no answer`)
  const isOpen = () => earlier.some((request) => request.return === 0)
  while (isOpen() && clock.monotonic() < untilMs) await world.sleep(100)
  for (const { op } of earlier.filter((each) => each.return === 0)) late(`${op} is still open`)

  const workUntilMs = clock.monotonic() + WORK_MS
  const retried = retryStuck(world).catch((error: Error) => findings.push(['stuck', error.message]))
  while (clock.monotonic() < workUntilMs) {
    for (const id of new Set([...requests.open].filter(waits).map((request) => request.id)))
      for (const message of [Take, Give]) await requests.send('lock', id, message)
    await world.sleep(500)
  }
  await retried
  for (const { op } of requests.open) findings.push(['answers', `${op} never gets an answer`])
  if (clock.monotonic() - world.actedMs > 2 * ACT_MS)
    findings.push(['singleton', 'no copy acts after the faults'])
}

/** The operator retries what the faults have left, and again after the last reminder. */
async function retryStuck(world: World): Promise<void> {
  const operator = operatorOf(world)
  for (const pauseMs of [2_000, 10_000]) {
    await world.sleep(pauseMs)
    const { items } = await operator.list()
    const failed = items.filter(({ kind }) => kind === 'given-up' || kind === 'failing')
    if (failed.length > 0) await operator.retry(failed)
  }
}

function operatorOf(world: World): Repairs {
  const { entities } = world.callers.get(WITNESS)!
  return repairsOf({
    nodes: world.plan.nodes,
    labels: Object.keys(entities),
    newId: () => world.witness!.newId(),
    state: new RemoteState((to, message, body) => ask(world, to, message, body), 'state', ['n1']),
    askHost: (node, message, body) => ask(world, pid('entities', node), message, body),
    askEntity: ({ entity, id }, message, body) =>
      entities[entity as keyof Types].get(id).ask(message as never, body as never),
  })
}

async function inspect(world: World, requests: Requests, findings: Finding[]): Promise<void> {
  const { clock, plan } = world
  const { entities } = world.callers.get(WITNESS)!
  const requireNone = async (prefix: string, before = `${prefix}~`) => {
    const { names } = await ask(world, pid('state', 'n1'), ListVariables, { prefix, before })
    if (names.length > 0) findings.push(['leftovers', `${names.length} like ${names[0]}`])
  }
  const readMs = Math.floor(clock.now()) + plan.offsetMs
  await requireNone('@mail/')
  await requireNone('@due/', dueName(readMs - 5_000))
  if (world.workflows) findings.unshift(...(await world.jobs.check(world.workflows)))
  if (plan.hasMoney) findings.unshift(...(await countMoney(world)))
  for (const { to, kind, reason } of (await operatorOf(world).list()).items)
    if (to.entity !== 'purse' || kind !== 'given-up')
      findings.push(['stuck', `${to.entity}/${to.id} is still listed as ${kind}: ${reason}`])

  const books = new Map<string, Book>()
  const jobs = new Map()
  const empty = { ops: [], sent: {}, received: {}, alarms: {}, turns: [] }
  const readJob = async (id: string) => {
    const state = (await entities.job.get(id).state()) as { value: string; context: Job }
    if (state !== undefined) jobs.set(id, { ...state.context, value: state.value })
  }
  await Promise.all(requests.all.flatMap(({ label, id }) => (label === 'job' ? readJob(id) : [])))
  for (const id of LEDGERS)
    books.set(id, unwrapped((await entities.ledger.get(id).state()) as Book) ?? empty)
  // The last value shows a write that was lost or repeated after the last request.
  const registers = requests.all.flatMap(({ label, id }) => (label === 'register' ? id : []))
  const used = [...new Set(registers)].filter((id) => id.startsWith('r'))
  await Promise.all(used.map((id) => requests.send('register', id, Read)))
  const stored: Stored = { books, jobs, readMs }
  findings.unshift(
    ...checkLedgers(requests.all, stored, world.told),
    ...checkJobs(requests.all, stored, world.tokens),
  )

  for (const [id, book] of books)
    if (book !== empty)
      findings.push(...checkLedgerHistory(id, book, await entities.ledger.get(id).history()))
  const checkJob = async (id: string) => [
    ...checkJobHistory(id, await entities.job.get(id).history()),
  ]
  findings.push(...(await Promise.all([...jobs.keys()].map(checkJob))).flat())

  for (const [state, count] of Object.entries(await entities.job.counts())) {
    const { length } = [...jobs.values()].filter(({ value }) => value === state)
    if (count !== length)
      findings.push(['leftovers', `${count} jobs are listed as ${state}, not ${length}`])
  }

  // A day later, the keys have expired, and so has what removed entities remember.
  clock.jump(25 * HOUR_MS)
  await world.sleep(8_000)
  for (const prefix of ['@due/', '@keys/']) await requireNone(prefix)
}

async function compareCatalogs(world: World, findings: Finding[]): Promise<void> {
  const { clock, catalogs, plan } = world
  const untilMs = clock.monotonic() + RECOVERY_MS
  for (const name of plan.replicas) {
    const host = world.hosts.get(name)!
    let difference = catalogs.atRest(host)
    while (difference !== undefined && clock.monotonic() < untilMs) {
      await world.sleep(100)
      difference = catalogs.atRest(host)
    }
    if (difference !== undefined) findings.push(['catalog', difference])
  }
}

/** Removes the purses first, so that the coins which wait in them are given up. */
async function countMoney(world: World): Promise<Finding[]> {
  const { mint, purse, vault } = world.callers.get(WITNESS)!.entities
  for (const id of PURSES) await purse.get(id).remove()
  await world.sleep(5_000)
  const operator = operatorOf(world)
  const { items } = await operator.list()
  const coins = items.filter(({ to, kind }) => to.entity === 'purse' && kind === 'given-up')
  const money = {
    minted: ((await mint.get('main').state()) as { minted: number } | undefined)?.minted ?? 0,
    inVault: ((await vault.get('main').state()) as { coins: number[] } | undefined)?.coins ?? [],
    givenUp: coins.map(({ event }) => (event as { body: { number: number } }).body.number),
    discarded: (await operator.notices()).find(({ type }) => type === 'purse')?.count ?? 0,
  }
  world.note('all', `${money.minted} coins, ${coins.length} given up, ${money.discarded} discarded`)
  return [...checkMoney(money, world.plan.kind !== 'overflow')]
}

/** Asks from the host without faults. The first request to a node that has restarted may fail. */
async function ask<M extends Message>(
  world: World,
  to: Pid,
  message: M,
  body: Payload<M>,
  attempts = 3,
): Promise<Reply<M>> {
  const answer = new Promise<Reply<M>>((resolve, reject) =>
    world.witness!.ask(to, message, body, {}, (outcome) =>
      outcome.ok ? resolve(outcome.value) : reject(new Error(`${to}: ${outcome.error.message}`)),
    ),
  )
  return attempts > 1 ? answer.catch(() => ask(world, to, message, body, attempts - 1)) : answer
}
