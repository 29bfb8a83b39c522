/** One attempt at a job: the work of each state of the machine (machine.ts), which decides their order. */
import { type FullDisk, fullDisksText } from '../../../../protocol/work/index.ts'
import { CommandError, codeOf } from '../../../base/command-error.ts'
import { sleepUnless } from '../../../base/time.ts'
import { ignoreRefusal } from '../../../cluster/refusals.ts'
import { readAgents } from '../../../health/facts.ts'
import { listInstances } from '../../../submit/client.ts'
import { healthOf } from '../../../workloads/module.ts'
import { markRestore, unfinishedRestore } from '../unrestored.ts'
import { InstanceWatch, type Server, watchTrial } from './instances.ts'
import type { Job } from './job.ts'
import { OpenRestore } from './open-restore.ts'
import type { Restorer, Sample, Step } from './ports.ts'
import { type Check, lastChanceMs, patienceMs, showsLoad } from './readiness.ts'

const SAMPLE_EVERY_MS = 5000

/** A load whose command has ended. */
export interface Load {
  readonly step: Step
  readonly server: Server
  /** Nothing has shown that the server was ready for it. */
  readonly isInDoubt: boolean
  /** The service's dump before it, if it is in doubt. */
  readonly before?: Sample | undefined
  /** Absent if the command has exited with 0. */
  readonly failure?: CommandError
}

export class Attempt {
  /** Some of the data is not set aside. Known after the switch. */
  isInPlace = true
  readonly #job: Job
  readonly #restore: OpenRestore
  /** Its signal also aborts when the scheduler reverts. */
  readonly #restorer: Restorer
  readonly #watch: InstanceWatch
  /** Only a dump depends on it. The load of a state confirms every write. */
  readonly #check: Check | undefined
  #hasWritten = false

  private constructor(job: Job, restore: OpenRestore) {
    this.#job = job
    this.#restore = restore
    this.#restorer = { ...job.restorer, signal: restore.signal }
    this.#watch = new InstanceWatch(this.#restorer)
    this.#check = job.request.source === 'dump' ? healthOf(job.document) : undefined
  }

  static async open(job: Job): Promise<Attempt> {
    const { restorer, request } = job
    const { service, note } = restorer
    const restore = await OpenRestore.start(restorer, request)
    if (request.empty)
      note(
        `${service} has lost most replicas of its state, so its instances start empty. All files of their volume "data" become replaced data, also those beside the state`,
      )
    return new Attempt(job, restore)
  }

  async keepOpen(until: AbortSignal): Promise<void> {
    await this.#restore.keepOpen(until)
  }

  async sendFiles(): Promise<void> {
    const { signal, note } = this.#restorer
    for (const { name, index, contents } of this.#job.steps) {
      note(`restoring ${name}`)
      const notes = await contents.send({ index, signal }, this.#job.document, this.#restore.id)
      for (const line of notes) note(`${name}: ${line}`)
    }
  }

  async switch(): Promise<void> {
    const { service, note } = this.#restorer
    if (isLoaded(this.#job) && !this.#job.discards) note(`setting the data of ${service} aside`)
    this.isInPlace = (await this.#restore.switch()).in_place === true
  }

  async watchTrial(): Promise<void> {
    const { working } = this.#job
    if (!this.isInPlace && working.length > 0) await watchTrial(this.#restorer, working)
  }

  /**
   * Waits for the servers of all remaining steps, because they may need each other.
   * @param leastMs the least patience
   */
  awaitServer(remaining: readonly Step[], leastMs: number): Promise<Server> {
    const { request, document, working, loadAfterMs } = this.#job
    const { service } = this.#restorer
    const isState = request.source === 'state'
    // A state needs most of its replicas.
    const replicas = working.filter((index) => isState && index < (document.state_replicas ?? 0))
    const hasWorked = remaining.every(({ index }) => working.includes(index ?? working[0] ?? -1))
    const situation = {
      check: this.#check,
      willWork: isState || (hasWorked && !document.backup?.empty),
      isInPlace: this.isInPlace,
      loadAfterMs: isState ? undefined : loadAfterMs,
    }
    const hint = (ms: number) =>
      `${service} does not pass its health check yet. If the check needs the data, the load begins within ${Math.ceil(ms / 1000)} s of its start anyway; --load-after sets that time`
    return this.#watch.awaitServers([...remaining.map(({ index }) => index), ...replicas], {
      patienceMs: (wasEnded) => Math.max(leastMs, patienceMs(situation, wasEnded)),
      isOnTrial: !this.isInPlace,
      ...(this.#check && { hint }),
    })
  }

  /** Rejects if the load fails, unless that may be because the server is slow. */
  async load(step: Step, server: Server): Promise<Load> {
    const { name, index, contents } = step
    const { signal, note } = this.#restorer
    const isInDoubt = this.#check !== undefined && !server.isReady
    const before = isInDoubt ? await this.#sample({ step, server }) : undefined
    await this.#restore.load()
    note(`restoring ${name}`)
    const data = { ...this.#restorer, index }
    if (this.isInPlace && (await unfinishedRestore(data)) === undefined)
      await markRestore(data, 'replacing')
    this.#hasWritten = true
    const load = { step, server, isInDoubt, before }
    return contents.load({ index, signal }, server.taskId).then(
      () => load,
      (failure: CommandError) => {
        if (!isInDoubt || codeOf(failure) !== 'COMMAND_FAILED') throw failure
        return { ...load, failure }
      },
    )
  }

  /**
   * Resolves with whether the server has taken the load. Rejects if it works, and has refused it.
   * @param mayBeginAgain a doubt costs only time
   */
  async judge(load: Load, mayBeginAgain: boolean): Promise<boolean> {
    const { step, before, failure } = load
    const samples = { before, after: await this.#sample(load), saved: step.contents.savedSample() }
    const isWorking =
      showsLoad(samples, mayBeginAgain) || (await this.#hasChangedForGood(load, samples.after))
    if (isWorking && failure !== undefined) throw failure
    return isWorking
  }

  /** Archives and files of pages can keep their size. Unlike a dump with the time in it, they change only once. */
  async #hasChangedForGood(load: Load, after: Sample | undefined): Promise<boolean> {
    const { before, failure } = load
    if (failure || !before || !after || after.digest === before.digest) return false
    const { signal, clock } = this.#restorer
    await sleepUnless(signal, clock, SAMPLE_EVERY_MS)
    signal.throwIfAborted()
    return (await this.#sample(load))?.digest === after.digest
  }

  /**
   * Resolves with the time that the server has needed to pass its check. Rejects if it never does.
   * @param mayBeginAgain a dump that has changed will do too, because the check may need the data
   */
  async awaitSlowServer(load: Load, mayBeginAgain: boolean): Promise<number> {
    const { step, server, before, failure } = load
    const { service, note } = this.#restorer
    const ranMs = () => this.#watch.ranMs(server.taskId)
    const untilMs = lastChanceMs(this.#check as Check, ranMs())
    const what = failure?.message ?? 'the dump command shows no effect of the load'
    const seconds = Math.ceil((untilMs - ranMs()) / 1000)
    note(`${step.name}: ${what}. Waiting up to ${seconds} s more for ${service}, which may be slow`)
    while (ranMs() < untilMs) {
      const state = await this.#watch.awaitReady(server.taskId, SAMPLE_EVERY_MS)
      if (state === 'ended') break
      if (state === 'ready') return ranMs()
      const now = mayBeginAgain ? await this.#sample(load) : undefined
      if (now !== undefined && now.bytes !== before?.bytes) return ranMs()
    }
    const problem = `its server was not ready: its health check fails, and ${what}`
    throw failure ?? new CommandError('NOT_RUNNING', problem)
  }

  #sample({ step: { index, contents }, server }: Pick<Load, 'step' | 'server'>) {
    return contents.sample({ index, signal: this.#restorer.signal }, server.taskId)
  }

  async commit(): Promise<void> {
    await this.#restore.commit(this.#job.discards)
  }

  /**
   * Resolves with undefined if a commit has come first. Otherwise it resolves with the error for the
   * user, which says which data the service has.
   */
  async revert(
    cause: unknown,
  ): Promise<{ readonly error: CommandError; readonly isReverted: boolean } | undefined> {
    // Its abort is the first cause of whatever has failed since.
    const { signal, service } = this.#restorer
    const first = (signal.aborted ? signal.reason : cause) as CommandError
    const restore = await this.#restore.revert(this.#job.discards).catch(() => undefined)
    if (restore?.phase === 'committed') return undefined
    const isReverted = restore?.phase === 'reverted'
    const outcome = !isReverted
      ? `The scheduler gives ${service} the data from before this command back by itself, and "meseta status" warns until then.`
      : restore.in_place && this.#hasWritten
        ? `${service} may have partial data.`
        : this.#job.discards
          ? `${service} has not got the data of the backup. "meseta service info ${service}" says what it waits for.`
          : `${service} keeps the data that it had.`
    // Whatever has failed on a full disk is only a symptom.
    const message = restore?.full_disks
      ? fullDisksText(restore.full_disks)
      : [first.message, fullDisksText(await this.#fullDisks())].filter(Boolean).join('; ')
    // Any other advice is about data that the revert has changed since.
    const advice = codeOf(cause) === 'COMMAND_FAILED' ? (cause as CommandError).advice : ''
    const error = new CommandError(codeOf(first), message, `${advice}\n${outcome}`.trim())
    return { error, isReverted }
  }

  /** For a failure before the switch, or in place: the disks of its hosts that the master knows to be full. */
  async #fullDisks(): Promise<FullDisk[]> {
    const { client, service } = this.#restorer
    if (!this.isInPlace || this.#job.restorer.signal.aborted) return []
    const instances = (await listInstances(client, service).catch(ignoreRefusal)) ?? []
    const { agents = [] } = (await readAgents(client.master).catch(ignoreRefusal)) ?? {}
    return agents.flatMap(({ id, hostname = id, full_disk }) =>
      full_disk && instances.some(({ agent_id }) => agent_id === id)
        ? { hostname, path: full_disk.path }
        : [],
    )
  }
}

/** Whether the data goes into running instances. */
export function isLoaded({ request: { source } }: Job): boolean {
  return source === 'dump' || source === 'state'
}
