/** One restore of a database by the command's own plan and machine, on a whole cluster in memory. */
import { restoreData } from '../../../src/backup/data/restore/index.ts'
import { CommandError } from '../../../src/base/command-error.ts'
import { clientOf } from '../../../src/cluster/connection.ts'
import { hosts, RestoringCluster } from '../../support/restoring.ts'
import { watchAssertions } from '../assertions.ts'
import { failureOf, Violation } from '../history.ts'
import type { Failure, Outcome, RunOptions } from '../outcome.ts'
import { type Trace, trace } from '../trace.ts'
import { Database, savedRows } from './restore-database.ts'
import { graceMs, mustSucceed, type RestorePlan } from './restore-plan.ts'
import {
  checkLeftOut,
  checkNamesDisk,
  checkRestored,
  checkReverted,
  isRestored,
} from './restore-rules.ts'

/** For a command, and for the cluster to recover after it. */
const limitMs = 1_800_000

export interface RestoreResult extends Outcome {
  /** All that the commands have printed. */
  readonly output: readonly string[]
}

export async function runRestore(
  plan: RestorePlan,
  { print, instant }: RunOptions = {},
): Promise<RestoreResult> {
  const cluster = await RestoringCluster.start(plan.seed, instant ? 0 : plan.ioMs)
  const { world } = cluster.w
  const happened = trace(() => world.clock.monotonic(), print)
  const story = new Story(cluster, plan, happened)
  const unwatch = watchAssertions(story)
  let failure: Failure | undefined
  try {
    happened.note('operator', 'plans', JSON.stringify(plan))
    await story.tell()
    if (story.trouble !== undefined) throw story.trouble
  } catch (error) {
    failure = failureOf(story.trouble ?? error, world.clock.monotonic(), 'run')
  }
  unwatch()
  const simulatedMs = world.clock.monotonic()
  for (const host of hosts) world.ports(host).processes.crash()
  for (const node of [...cluster.w.nodes.keys()]) await cluster.w.crash(node)
  const { output } = story
  const met = {
    'a restore with': plan.fault,
    'a restore into': plan.into,
    'a restore that': story.end,
  }
  const situations = new Map(Object.entries(met).map(([what, which]) => [`${what} ${which}`, 1]))
  if (output.some((line) => line.includes('beginning again'))) situations.set('a second attempt', 1)
  const { hash, lines } = happened
  return {
    failure,
    hash,
    simulatedMs,
    faults: Number(plan.fault !== 'none'),
    situations,
    lines,
    output,
  }
}

type End = 'succeeds' | 'fails' | 'is killed'

class Story {
  trouble: Error | undefined
  end: End = 'fails'
  readonly output: string[] = []
  readonly #cluster: RestoringCluster
  readonly #plan: RestorePlan
  readonly #happened: Trace
  readonly #database: Database
  readonly #interrupted = new AbortController()
  readonly #killed = new AbortController()

  constructor(cluster: RestoringCluster, plan: RestorePlan, happened: Trace) {
    this.#cluster = cluster
    this.#plan = plan
    this.#happened = happened
    this.#database = new Database(cluster.w.world, hosts, plan)
  }

  async tell(): Promise<void> {
    const { into, fault } = this.#plan
    const host = await this.#startService()
    if (fault === 'dead host') return this.#loseHost(host)
    if (into === 'place') this.#cluster.obstacle = 'the disk has no room for a copy'
    await this.#command(true, (isOver) => this.#inject(host, isOver))
    await this.#settle()
    const kept = into === 'copy' || into === 'place' ? ['today'] : []
    const all = Object.values(await this.#cluster.contents())
    // A command that loses its scheduler for long, or dies, may not learn of its commit.
    const isNew = all.every((files) => isRestored(files, savedRows, kept))
    for (const files of all) {
      if (this.end === 'succeeds') checkRestored(files, savedRows, kept)
      else if (into !== 'place' && !(isNew && this.end === 'is killed'))
        checkReverted(files, ['today'])
    }
    if (this.#database.filled !== undefined) checkNamesDisk(this.output, this.#database.filled)
    this.#requireSuccess()
  }

  /** Resolves with the host of instance 0. */
  async #startService(): Promise<string> {
    const { into, count, check, failures, startMs, isSettled } = this.#plan
    const { w } = this.#cluster
    const db = {
      command: 'serve',
      count,
      cpus: 0.1,
      storage: 1,
      update: { healthy_after: 1 },
      backup:
        into === 'files' ? 'storage' : { dump: 'dump', restore: 'load', empty: into === 'empty' },
      ...(check !== 'none' && {
        health: { command: 'check', interval: 3, grace: graceMs / 1000, failures },
      }),
    }
    await w.apply({ service: { db } })
    await this.#until('the service does not start', () => this.#database.running.size === count)
    await this.#cluster.write('today')
    await w.world.advance(500)
    for (const server of this.#database.running.values()) server.files = ['today']
    if (isSettled) await w.world.advance(startMs + 5000)
    return (await w.instances('db'))[0].hostname
  }

  /** The operator restores at once, and again when she has given the host up. */
  async #loseHost(host: string): Promise<void> {
    const { w } = this.#cluster
    const instances = await w.instances('db')
    // The broker keeps the connections of a host without power for a while.
    w.world.broker.drop(({ from, to }) => from === host || to === host)
    await w.world.advance(this.#plan.faultMs)
    await this.#command(false)
    checkLeftOut(this.output, host)
    await w.crash(host)
    w.world.ports(host).crashHost()
    const mark_agent_gone = { agent_id: { value: instances[0].agent_id } }
    await w.request('meseta.master.call', { type: 'MARK_AGENT_GONE', mark_agent_gone })
    await this.#command(false)
    this.#requireSuccess()
    if (this.end !== 'succeeds') return
    const contents = await this.#cluster.contents()
    for (const { index, hostname } of instances) {
      const files = contents[`${index}/data`] ?? []
      if (hostname === host) checkRestored(files, savedRows, [])
      else checkReverted(files, ['today'])
    }
  }

  async #command(force: boolean, meanwhile?: (isOver: () => boolean) => Promise<void>) {
    const { world } = this.#cluster.w
    const connection = await world.run(world.broker.transport('admin').connect({ name: 'command' }))
    const client = clientOf(connection, 'meseta', 5000, world.ports('admin'))
    const contents = this.#database.contents(client, this.#killed.signal)
    const source = this.#plan.into === 'files' ? 'storage' : 'dump'
    const steps = Array.from({ length: this.#plan.count }, (_, index) => {
      const section = { start: 0, length: 1, key: Buffer.of() }
      const saved = { service: 'db', index, source, section } as const
      return { name: `data:db:${index}`, saved, service: 'db', index, contents }
    })
    const say = (line: string) => {
      this.#happened.note('command', 'says', line.trim())
      this.output.push(line.trim())
    }
    const ports = {
      client,
      clock: world.clock,
      signal: this.#interrupted.signal,
      note: say,
      out: say,
    }
    this.#killed.signal.addEventListener('abort', () => void client.close())
    let end: End | undefined
    restoreData(steps, { ...ports, force, areNamed: true, isNew: false }).then(
      (failed) => {
        end ??= failed.length === 0 ? 'succeeds' : 'fails'
      },
      (error: Error) => {
        if (!(error instanceof CommandError)) this.trouble ??= error
        end ??= 'fails'
      },
    )
    const isOver = () => end !== undefined || this.#killed.signal.aborted
    await meanwhile?.(isOver)
    await this.#until('the command does not end', isOver)
    this.end = end ?? 'is killed'
    await world.run(client.close())
  }

  async #inject(ofFirst: string, isOver: () => boolean): Promise<void> {
    const { fault, faultMs, isFaultInLoad } = this.#plan
    const { w } = this.#cluster
    const database = this.#database
    if (fault === 'none' || fault === 'full disk') return
    const isDue = () =>
      fault === 'full disk and agent' ? database.filled : !isFaultInLoad || database.loads > 0
    await this.#until('the command does not end', () => isOver() || Boolean(isDue()))
    // Before the scheduler hears of the full disk, or during the revert.
    await w.world.advance(database.filled ? faultMs % 1500 : faultMs)
    if (isOver() && fault !== 'full disk and agent') return
    this.#happened.note('world', 'injects', fault)
    if (fault === 'kill') return this.#killed.abort(new CommandError('INTERRUPTED', 'it is dead'))
    if (fault === 'interrupt')
      return this.#interrupted.abort(new CommandError('INTERRUPTED', 'the command got SIGINT'))
    const node = { scheduler: 's1', master: 'm' }[fault as string] ?? database.filled ?? ofFirst
    await w.crash(node)
    if (fault === 'power') w.world.ports(node).crashHost()
    await w.world.advance(faultMs % 3 === 0 ? 25_000 : 1000)
    await w.boot(node).catch((error) => {
      throw new Violation('D4', `${node} does not start again: ${error.message}`)
    })
  }

  /** D4: the service runs again, and nothing is left but the data that a commit has replaced. */
  async #settle(): Promise<void> {
    const { into, count } = this.#plan
    const { w } = this.#cluster
    const isSettled = async () => {
      const service = await w.service('db').catch(() => undefined)
      if (service === undefined || (service.unrestored && into !== 'place')) return false
      const left = await this.#cluster.snapshots()
      const kept = service.replaced ? left.filter((name) => name.endsWith('-replaced')) : []
      return this.#database.running.size === count && kept.length === left.length
    }
    // A killed command still has its restore, and a restarted node its former view.
    await w.world.advance(this.#plan.fault === 'none' ? 0 : 25_000)
    await w.until(isSettled, 400_000).catch(async () => {
      const service = JSON.stringify(await w.service('db'))
      throw new Violation('D4', `the service stays down, or keeps snapshots: ${service}`)
    })
  }

  /** D7: a restore of a service that works does not fail without a fault. */
  #requireSuccess(): void {
    if (this.end !== 'succeeds' && mustSucceed(this.#plan))
      throw new Violation('D7', `the restore fails without a fault: ${this.output.at(-1)}`)
  }

  async #until(problem: string, condition: () => boolean): Promise<void> {
    const { world } = this.#cluster.w
    await world
      .until(() => condition() || this.trouble !== undefined, limitMs)
      .catch(() => {
        throw new Violation('D7', `${problem}: ${this.output.at(-1)}`)
      })
    if (this.trouble !== undefined) throw this.trouble
  }
}
