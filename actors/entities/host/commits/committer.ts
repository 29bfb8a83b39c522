/**
 * Commits the changes of one entity, one at a time. Turns go on during a commit, and collect in the
 * next change.
 *
 * Nothing relies on an activation being the only copy of its entity. Each commit expects the
 * version of the record that this copy has read or written, even a commit that changes nothing, and
 * no answer or message leaves before the commit. So only the current copy can have an effect.
 * Example: nodes 1 and 2 have both read version 7. Node 1 commits version 8. Node 2's commit still
 * expects version 7, and fails. Node 2 drops its copy, and that copy's callers ask again.
 */
import { invariant } from '../../../../src/base/invariant.ts'
import type { AskError } from '../../../../src/runtime/index.ts'
import { Change } from '../../store/change.ts'
import { ENTITY_PREFIX, type EntityRecord, type FailingRun } from '../../store/record.ts'
import type { Commit, Loaded } from '../../store/storage.ts'
import { endPauses } from '../invocations/attempts.ts'
import type { ActivationHost } from '../turns/activation-host.ts'
import type { Instance } from '../turns/instance.ts'
import { writeRecord } from './writing.ts'

/** Learns how each commit has ended. */
export interface CommitListener {
  /**
   * The change is stored, and its effects have happened.
   * @param record the record as the commit has stored it
   */
  committed(change: Change, record: EntityRecord): void
  failed(why: string | AskError): void
}

export class Committer {
  /** The version that the next commit expects. Empty if the entity has no record. */
  version = ''
  /** The stamp of the record that was last read or written. Watchers use it as a revision. */
  revision = 0
  /** The next commit must write the record, even if no turn changes anything. */
  needsWrite = false
  /** The failures of invocations whose pauses end with the next commit. */
  resumed: readonly FailingRun[] | undefined
  readonly #host: ActivationHost
  readonly #listener: CommitListener
  #instance!: Instance
  /** What the turns since the start of the last commit have done. */
  #change: Change | undefined
  #isCommitting = false
  #isStopped = false

  constructor(host: ActivationHost, listener: CommitListener) {
    this.#host = host
    this.#listener = listener
  }

  get isCommitting(): boolean {
    return this.#isCommitting
  }

  /** Whether a change is open or is being committed. */
  get hasChanges(): boolean {
    return this.#isCommitting || this.#change !== undefined
  }

  /** Whether another turn may run before the next commit. */
  get hasRoom(): boolean {
    return this.#change?.hasRoom !== false
  }

  /** Takes over an instance that was just opened, and plans its first commit. */
  start(instance: Instance, loaded: Loaded): void {
    this.#instance = instance
    this.version = loaded.version
    this.revision = loaded.record.stamp
    this.needsWrite ||= instance.hasNewRuns
    this.open()
  }

  /** Starts no further commit. A commit that is under way may be stored, but has no effects. */
  stop(): void {
    this.#isStopped = true
  }

  /** Returns the open change. Opening a change plans a commit, even if the change stays empty. */
  open(): Change {
    if (!this.hasChanges) this.#plan()
    this.#change ??= new Change(this.#host.cx.now())
    return this.#change
  }

  /** The storage calls back when it is ready, so the turns until then join the same change. */
  #plan(): void {
    const { storage, telemetry } = this.#host
    storage.commit(() =>
      this.#isStopped ? undefined : telemetry.committing(this.#instance.address, this.#commit()),
    )
  }

  /**
   * Closes the open change, and returns it as a commit. At most one commit is under way, because
   * each commit expects the version that the commit before has written.
   */
  #commit(): Commit {
    invariant(!this.#isCommitting, 'an entity commits only when its last commit has succeeded')
    const change = this.#change!
    const instance = this.#instance
    const variable = ENTITY_PREFIX + instance.name
    this.#change = undefined
    this.#isCommitting = true
    change.expected.push({ name: variable, version: this.version })
    if (this.resumed) endPauses(instance.record, this.resumed)
    this.resumed = undefined
    // An unreadable record must stay as it is, so that another version can still read it.
    if (instance.problem !== undefined) this.needsWrite = change.isWrite = false
    change.isWrite ||= this.needsWrite && !instance.original
    if (instance.problem === undefined)
      writeRecord(instance, variable, change, this.#host.slots.nextPlace)
    // Later turns change the record during the commit. Effects must see only what is stored.
    const record = { ...instance.record }
    const isNew = this.version === ''
    return {
      change,
      // The write of an existing record adds no variable, so that write is not counted. Example: a
      // change that stores the record and 1 piece of mail, and deletes nothing, may grow.
      mayGrow: change.stored.size > change.expunged.size + (isNew ? 0 : 1),
      failed: (why) => this.#listener.failed(why),
      done: (version) => this.#host.turns.addFirst(() => this.#committed(change, record, version)),
    }
  }

  /** After a successful commit: notes the new version, plans the next commit, and runs the effects. */
  #committed(change: Change, record: EntityRecord, version: string): void {
    invariant(this.#isCommitting, 'the effects of a commit happen only once')
    const { address, name, original } = this.#instance
    // A write that has not stored the record has deleted the record.
    if (change.isWrite) this.version = change.stored.has(ENTITY_PREFIX + name) ? version : ''
    if (change.isWrite && !original) this.needsWrite = false
    this.revision = record.stamp
    this.#isCommitting = false
    if (this.#isStopped) return
    if (this.#change !== undefined) this.#plan()
    if (change.isWrite && !original) this.#host.trial.wrote(address)
    for (const effect of change.effects) effect()
    this.#listener.committed(change, record)
  }
}
