/** One database whose hosts are lost and return, and an operator who does what the commands print. */
import { restoreData } from '../../../src/backup/data/restore/index.ts'
import { CommandError } from '../../../src/base/command-error.ts'
import { clientOf } from '../../../src/cluster/connection.ts'
import type { Problem } from '../../../src/health/index.ts'
import { pictureOf } from '../../../src/health/picture.ts'
import { serviceProblems } from '../../../src/health/services.ts'
import { hosts, RestoringCluster } from '../../support/restoring.ts'
import { watchAssertions } from '../assertions.ts'
import { failureOf, Violation } from '../history.ts'
import type { Failure, Outcome, RunOptions } from '../outcome.ts'
import { type Trace, trace } from '../trace.ts'
import { Hosts, type Volume } from './loss-hosts.ts'
import type { LossAction, LossPlan } from './loss-plan.ts'
import { checkNoneLost, checkWhole } from './loss-rules.ts'
import { Database, savedRows } from './restore-database.ts'
import { drawRestorePlan } from './restore-plan.ts'

/** By then the scheduler has undone what a command that was killed has left. */
const restMs = 28_000
const limitMs = 900_000

export interface LossResult extends Outcome {
  /** All that the commands have printed. */
  readonly output: readonly string[]
  /** The files of the database in the end. */
  readonly files: readonly string[]
}

export async function runLoss(
  plan: LossPlan,
  { print, instant }: RunOptions = {},
): Promise<LossResult> {
  const cluster = await RestoringCluster.start(plan.seed, instant ? 0 : plan.ioMs)
  const { world } = cluster.w
  const happened = trace(() => world.clock.monotonic(), print)
  const operator = new Operator(cluster, plan, happened)
  const unwatch = watchAssertions(operator)
  let failure: Failure | undefined
  let files: readonly string[] = []
  try {
    await operator.begin()
    for (const action of plan.actions) {
      happened.note('operator', 'does', JSON.stringify(action))
      await operator.act(action)
      await world.advance(action.pauseMs)
      await operator.check()
    }
    files = await operator.finish()
  } catch (error) {
    failure = failureOf(operator.trouble ?? error, world.clock.monotonic(), 'run')
  }
  unwatch()
  const simulatedMs = world.clock.monotonic()
  operator.kill()
  for (const host of hosts) world.ports(host).processes.crash()
  for (const node of [...cluster.w.nodes.keys()]) await cluster.w.crash(node)
  const { output, met } = operator
  const faults = plan.actions.filter(({ type }) => /host|power|crash|kill/.test(type)).length
  const situations = new Map([...met].map((what) => [what, 1]))
  const { hash, lines } = happened
  return { failure, hash, simulatedMs, faults, situations, lines, output, files }
}

interface Command {
  readonly interrupted: AbortController
  readonly killed: AbortController
  end?: 'succeeds' | 'fails'
}

class Operator {
  trouble: Error | undefined
  readonly output: string[] = []
  readonly met = new Set<string>()
  readonly #cluster: RestoringCluster
  readonly #plan: LossPlan
  readonly #happened: Trace
  readonly #database: Database
  readonly #hosts: Hosts
  /** The writes that clients were told of, unless the operator has since asked to replace them. */
  readonly #written = new Set<string>()
  #writes = 0
  #command: Command | undefined
  /** When a command last ran. */
  #busyMs = Number.NEGATIVE_INFINITY
  /** From then on, a volume may lack the rows of the backup. */
  #hasWiped = false
  #savedMs = 0

  constructor(cluster: RestoringCluster, plan: LossPlan, happened: Trace) {
    this.#cluster = cluster
    this.#plan = plan
    this.#happened = happened
    this.#hosts = new Hosts(cluster)
    const plain = { startMs: 0, hangs: false, check: 'server', fault: 'none' } as const
    const { isGreedy: _, ...rest } = drawRestorePlan(String(plan.seed))
    this.#database = new Database(cluster.w.world, hosts, { ...rest, ...plain, isGreedy: false })
  }

  async begin(): Promise<void> {
    const { into, isNamed } = this.#plan
    const { w } = this.#cluster
    const db = {
      command: 'serve',
      cpus: 0.1,
      update: { healthy_after: 1 },
      storage: isNamed ? { data: { name: 'v', size: 1 } } : 1,
      backup:
        into === 'files' ? 'storage' : { dump: 'dump', restore: 'load', empty: into === 'empty' },
    }
    await w.apply({ service: { db } })
    await w.reaches('db', 'running')
    for (const row of savedRows) await this.#store(`${row}.0`)
    this.#savedMs = w.world.clock.now()
    await w.world.advance(5000)
  }

  async act({ type, afterMs }: LossAction): Promise<void> {
    const { w } = this.#cluster
    const { host = 'a1' } = (await this.#inUse()) ?? {}
    switch (type) {
      case 'write':
        return this.#write()
      case 'power off':
      case 'lose host':
        await this.#hosts.powerOff(host)
        await w.world.advance(afterMs)
        return type === 'lose host' ? this.#hosts.giveUp(host) : undefined
      case 'return':
        return this.#hosts.powerOn([...this.#hosts.off.keys()][0] ?? '')
      case 'restore':
        return void (await this.#restore())
      case 'interrupt':
      case 'kill': {
        const command = await this.#restore()
        await w.world.advance(afterMs)
        if (command.end === undefined) this.met.add(`a restore of lost data that ends by ${type}`)
        if (type === 'kill') return this.kill()
        command.interrupted.abort(new CommandError('INTERRUPTED', 'the command got SIGINT'))
        return this.#awaitCommand()
      }
      case 'follow advice':
        return this.#followAdvice()
      case 'load':
        return this.#load()
      case 'wipe':
        return this.#wipe(host)
      case 'move':
        return void (await this.#transfer({ kind: 'move' }))
      case 'deactivate':
      case 'activate':
        for (const each of await this.#hosts.agents())
          if (type === 'activate' || each.host !== host)
            await this.#hosts.master(
              type === 'activate' ? 'REACTIVATE_AGENT' : 'DEACTIVATE_AGENT',
              each.id,
            )
        return
      case 'crash scheduler':
        await w.crash('s1')
        await w.boot('s1')
        // The new leader gives a dead command all its time again.
        if (!this.#isAtRest()) this.#busyMs = w.world.clock.monotonic() + 15_000
        return void (await this.#cluster.call('GET_SERVICE'))
    }
  }

  /** The rules hold whenever no restore is under way. */
  async check(): Promise<void> {
    if (this.trouble !== undefined) throw this.trouble
    if (!this.#isAtRest()) return
    const inUse = await this.#inUse()
    const runs = [...this.#database.running.values()].some(({ host }) => host === inUse?.host)
    if (inUse && runs && !this.#hasWiped) checkWhole(inUse.files, savedRows)
    const said = JSON.stringify(await this.#status())
    const found = (await this.#hosts.volumes()).filter(
      ({ id, host }) => id === inUse?.id || said.includes(id) || this.#hosts.off.has(host),
    )
    // A host may be back for a moment before the scheduler has seen its volumes.
    if (this.#cluster.w.world.clock.monotonic() - this.#hosts.returnedMs < 3000) return
    checkNoneLost(
      this.#written,
      found.flatMap(({ files }) => files),
    )
  }

  /** Resolves with the files of the database, once all hosts are back and it runs. */
  async finish(): Promise<readonly string[]> {
    const { w } = this.#cluster
    await this.act({ type: 'activate', afterMs: 0, pauseMs: 0 })
    const { host = '' } = (await this.#inUse()) ?? {}
    const hasRoom = this.#hosts.off.size < hosts.length
    if (this.#hosts.gone.has(host) && hasRoom && !this.#isRunning()) await this.#repeatRestore()
    for (const host of hosts) await this.#hosts.powerOn(host)
    await this.act({ type: 'activate', afterMs: 0, pauseMs: 0 })
    await this.#awaitCommand()
    await w.world.advance(restMs + 15_000)
    await this.#followAdvice()
    await this.#awaitCommand()
    await this.#cluster.settle().catch(async () => {
      throw new Violation('D4', `the database stays down: ${JSON.stringify(await w.service('db'))}`)
    })
    await w.world.advance(restMs)
    await this.check()
    return (await this.#inUse())?.files ?? []
  }

  kill(): void {
    if (!this.#isRunning()) return
    this.#command?.killed.abort(new CommandError('INTERRUPTED', 'it is dead'))
    this.#busyMs = this.#cluster.w.world.clock.monotonic()
  }

  /** D7: whatever came before, lost data is restored without --force. */
  async #repeatRestore(): Promise<void> {
    const command = await this.#restore()
    await this.#awaitCommand()
    if (command.end !== 'succeeds')
      throw new Violation('D7', `the restore fails without a fault: ${this.output.at(-1)}`)
  }

  #isRunning(): boolean {
    const command = this.#command
    return command !== undefined && command.end === undefined && !command.killed.signal.aborted
  }

  #isAtRest(): boolean {
    return !this.#isRunning() && this.#cluster.w.world.clock.monotonic() - this.#busyMs > restMs
  }

  async #awaitCommand(): Promise<void> {
    await this.#cluster.w.world
      .until(() => !this.#isRunning(), limitMs)
      .catch(() => {
        throw new Violation('D7', `the command does not end: ${this.output.at(-1)}`)
      })
  }

  /** The volume that the scheduler has recorded for the database. */
  async #inUse(): Promise<Volume | undefined> {
    const { homes } = await this.#cluster.call('GET_STORAGE')
    const { storage = [] } = this.#plan.isNamed ? await this.#cluster.call('GET_NAMED_STORAGE') : {}
    const [id] = [...Object.keys(homes[0]?.volumes ?? {}), storage[0]?.location?.volume]
    return (await this.#hosts.volumes()).find((each) => each.id === id)
  }

  /** What `meseta status` says about the database. */
  async #status(): Promise<Problem[]> {
    const { service } = await this.#cluster.call('GET_SERVICE')
    return [...serviceProblems(pictureOf([]), { reports: [], services: [service] })]
  }

  /** As the manual says, clients stay away while a restore is under way. */
  async #write(isRepaired = false): Promise<void> {
    const { service } = await this.#cluster.call('GET_SERVICE')
    const { host } = (await this.#inUse()) ?? {}
    const isServed =
      service.state === 'running' && service.reasons?.[0]?.code !== 'DATA_IN_TRANSFER'
    const runs = [...this.#database.running.values()].some((each) => each.host === host)
    // After a wipe, a restore has no volumes to go back to, so it stays unfinished on the empty ones.
    const isUnfinished = service.unrestored?.[0].homes?.length === 0 || !this.#isAtRest()
    const isRestoring = this.#isRunning() || (service.unrestored && isUnfinished && !isRepaired)
    if (!isServed || !runs || isRestoring) return
    const file = `w${++this.#writes}`
    await this.#store(file)
    this.#written.add(file)
    this.#happened.note('client', 'writes', `${file} on ${host}`)
  }

  async #store(file: string): Promise<void> {
    const { world } = this.#cluster.w
    const { host, path } = (await this.#inUse()) as Volume
    const { disk } = world.ports(host)
    await world.run(disk.writeFile(`${path}/${file}`, Buffer.of()))
    await world.run(disk.syncDirectory(path))
  }

  /** She takes a volume that is newer than the backup. If she is told to restore, she does. */
  async #followAdvice(): Promise<void> {
    for (const { code, cause, next } of await this.#status()) {
      this.#say(`${cause}. ${next}`)
      const [, volume] = /adopt \S+ (?:0 )?--volume ([^"]+)"/.exec(next) ?? []
      if (code === 'volume-unused' && cause.endsWith('is newer')) {
        if (await this.#transfer({ kind: 'adopt', volume })) this.met.add('an adopted volume')
        return
      }
      if (code === 'service-down' || next.includes('restore-data')) await this.#restore()
    }
  }

  /** `service restore --yes` replaces the data in use, if its host answers. */
  async #load(): Promise<void> {
    const folder = this.#plan.isNamed ? '@v' : 'data'
    const files = { [folder]: savedRows.map((row) => `${row}.0`) }
    const data = Buffer.from(JSON.stringify({ isFinal: true, files })).toString('base64')
    const before = await this.#hosts.volumes()
    if (!(await this.#transfer({ kind: 'restore', volumes: { [folder]: 0 } }, data))) return
    this.met.add('a saved file that is loaded')
    const inUse = await this.#inUse()
    for (const file of before.find(({ id }) => id === inUse?.id)?.files ?? [])
      this.#written.delete(file)
    // She has her data back, so she lets the clients in.
    await this.#cluster.w.world.advance(3000)
    await this.#write(true)
  }

  /** Only data on a host that she has given up. */
  async #wipe(host: string): Promise<void> {
    if (!this.#hosts.gone.has(host)) return
    const answer = this.#plan.isNamed
      ? await this.#cluster.call('FORGET_NAMED_STORAGE', {
          name: 'v',
          keep: true,
          end_restore: true,
        })
      : await this.#cluster.call('FORGET_STORAGE', { end_restore: true })
    if (answer.error !== undefined) return
    this.#hasWiped = true
    this.met.add('a wipe of lost data')
  }

  /** Resolves with whether it has succeeded. */
  async #transfer(
    fields: { readonly kind: string; readonly [field: string]: unknown },
    data?: string,
  ): Promise<boolean> {
    const name = this.#plan.isNamed ? 'v' : 'db'
    const subject = { name, index: 0, named_storage: this.#plan.isNamed }
    let { transfer, error } = await this.#cluster.call('START_TRANSFER', { ...subject, ...fields })
    while (error === undefined && transfer.phase !== 'ended') {
      const call = { name, id: transfer.id, ...(data && { piece: 0, data }) }
      await this.#cluster.w.world.advance(200)
      ;({ transfer, error } = await this.#cluster.call('CONTINUE_TRANSFER', call))
    }
    const { message } = error ?? transfer.failure ?? {}
    this.#say(message ?? `the ${fields.kind} has succeeded`)
    return message === undefined
  }

  /** Begins `meseta backup restore-data FILE`, unless that still runs. */
  async #restore(): Promise<Command> {
    if (this.#isRunning()) return this.#command as Command
    const { world } = this.#cluster.w
    const command: Command = { interrupted: new AbortController(), killed: new AbortController() }
    const connection = await world.run(world.broker.transport('admin').connect({ name: 'command' }))
    const client = clientOf(connection, 'meseta', 5000, world.ports('admin'))
    const { into, isNamed } = this.#plan
    const section = { start: 0, length: 1, key: Buffer.of() }
    const index = isNamed ? undefined : 0
    const source = into === 'files' ? 'storage' : 'dump'
    const saved = { service: 'db', source, section, ...(!isNamed && { index: 0 }) } as const
    const contents = this.#database.contents(client, command.killed.signal)
    const say = (line: string) => void (command.killed.signal.aborted || this.#say(line))
    const signal = AbortSignal.any([command.interrupted.signal, command.killed.signal])
    const ports = { client, clock: world.clock, signal, note: say, out: say }
    const flags = { force: false, areNamed: false, isNew: false, savedMs: this.#savedMs }
    const end = (how: NonNullable<Command['end']>) => {
      command.end = how
      if (!command.killed.signal.aborted) this.#busyMs = world.clock.monotonic()
      void client.close()
    }
    command.killed.signal.addEventListener('abort', () => void client.close())
    restoreData([{ name: 'data:db', saved, service: 'db', index, contents }], {
      ...ports,
      ...flags,
    }).then(
      (failed) => end(failed.length === 0 ? 'succeeds' : 'fails'),
      (error: Error) => {
        if (!(error instanceof CommandError || signal.aborted)) this.trouble ??= error
        end('fails')
      },
    )
    this.#command = command
    return command
  }

  #say(line: string): void {
    if (line.includes('has come back')) this.met.add('a host that returns during a restore')
    this.#happened.note('command', 'says', line.trim())
    this.output.push(line.trim())
  }
}
