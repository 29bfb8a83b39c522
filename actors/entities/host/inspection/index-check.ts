/**
 * Knows whether the index of a type is incomplete, so that lists by state and counts wait instead
 * of giving short answers.
 *
 * An entity is *misfiled* if the index has it under other states than this code gives it, as after
 * a migration that renames a state. Each node refiles its own entities (record-sweep.ts). Once a
 * node has seen one misfiled entity, it follows that work through the records of all nodes, and the
 * index counts as incomplete until the last record is right.
 *
 * The check of an update (admission.ts) sees misfiled entities before the node answers anything.
 * For other starts, and for what other nodes have written, a query first looks at the likely
 * places (`#probe`). An ordinary restart finds nothing there, and so delays no list.
 */
import { FetchVariables, ListVariables } from '../../../../protocol/state/index.ts'
import type { AskError } from '../../../../src/runtime/index.ts'
import type { Placement } from '../../client/placement.ts'
import type { Hosted } from '../../define/turn.ts'
import { accessTo, labelsIn } from '../../store/listing.ts'
import { addressOf, ENTITY_PREFIX } from '../../store/record.ts'
import { indexFolder, indexPrefix, isMisfiled } from '../../store/state-index.ts'
import { loadedOf } from '../../store/storage.ts'
import { statePaths } from '../../xstate/outline.ts'
import type { SweepHost } from '../sweeps.ts'
import type { Instance } from '../turns/instance.ts'
import { openEntity } from '../turns/opening.ts'

/** The most records that one request reads. */
const BATCH_LENGTH = 100
/** A batch ends after this time, so that slow migrations do not block the node. */
const BATCH_MS = 50
/** A misfiled entity is read again after this time. */
const AGAIN_MS = 500
/** The number of records with which a probe finds out that the index has just been turned on. */
const SAMPLE_LENGTH = 20
const INCOMPLETE =
  'its index is incomplete until the nodes have filed all entities under their new states'

type IndexHost = SweepHost & {
  readonly placement: Placement
  readonly records: { readonly isRunning: boolean }
}

export class IndexCheck {
  readonly #host: IndexHost
  readonly #incomplete = new Set<Hosted>()
  /** The types that need no further probe. */
  #probed = new Set<Hosted>()

  constructor(host: IndexHost) {
    this.#host = host
  }

  /** Whether the index of any type is known to be incomplete. */
  get isWaiting(): boolean {
    return this.#incomplete.size > 0
  }

  /** Takes an entity that was opened from its stored record. */
  note(instance: Instance): void {
    const { type } = instance
    if (!type.isIndexed || this.#incomplete.has(type) || !isMisfiled(instance)) return
    this.#incomplete.add(type)
    this.#follow(type, '')
  }

  /** Makes queries probe again, because other code may have written records. */
  forget(): void {
    this.#probed = new Set()
  }

  /**
   * Gives `then` nothing if the index can answer a query. A text says why the query must be sent
   * again. An error leads the caller to a node with a newer version (client/versions.ts).
   */
  check(type: Hosted, then: (obstacle?: string | AskError) => void): void {
    const { cx, placement } = this.#host
    const conclude = () => then(this.#incomplete.has(type) ? INCOMPLETE : undefined)
    const probed = this.#probed
    if (probed.has(type) || this.#incomplete.has(type)) return void conclude()
    cx.job(
      () => this.#probe(type),
      (outcome) => {
        if (!outcome.ok) return then(outcome.error.message)
        if (outcome.value !== undefined) return then(outcome.value)
        // During an update, a node of another version may misfile an entity at any time.
        const isUniform = placement
          .hostsOf(type.label)
          .every(({ versions }) => versions.get(type.label) === type.version)
        if (isUniform && !this.#incomplete.has(type)) probed.add(type)
        conclude()
      },
    )
  }

  /**
   * Looks for a misfiled entity among the first records, and under the states that the machine
   * lacks. Returns the problem of an entity there that only a newer, running node can read. Other
   * unreadable entities are skipped, or a single one would block all lists for good.
   */
  async #probe(type: Hosted): Promise<AskError | undefined> {
    const { cx, state, placement } = this.#host
    const { label } = type
    let sampled = 0
    for await (const [, instance] of this.#opened(type, `${ENTITY_PREFIX}${label}/`)) {
      this.note(instance)
      if (++sampled === SAMPLE_LENGTH) break
    }
    const known = statePaths(type.machine!).map((path) => indexPrefix(label, path))
    for (const key of (await labelsIn(accessTo(state, cx), indexFolder(label))).keys()) {
      const prefix = `${indexFolder(label)}${key}/`
      if (known.includes(prefix)) continue
      for await (const [, instance] of this.#opened(type, prefix)) {
        this.note(instance)
        if (this.#incomplete.has(type)) return undefined
        const { version } = instance.record
        const hasNewerHost = version > type.version && placement.hostsFor(label, version).length > 0
        if (hasNewerHost && instance.problem?.code === 'ENTITY_UNREADABLE') return instance.problem
      }
    }
    return undefined
  }

  /** Reads the records that follow the variable `after`, and waits at each misfiled entity. */
  #follow(type: Hosted, after: string): void {
    const host = this.#host
    const findMisfiled = async () => {
      const prefix = `${ENTITY_PREFIX}${type.label}/`
      for await (const [variable, instance] of this.#opened(type, prefix, after)) {
        if (isMisfiled(instance)) return addressOf(instance.name)
        after = variable
      }
      return undefined
    }
    host.cx.job(findMisfiled, (outcome) => {
      const address = outcome.ok ? outcome.value : undefined
      if (outcome.ok && address === undefined) return void this.#incomplete.delete(type)
      host.cx.after(`index ${type.label}`, AGAIN_MS, () => this.#follow(type, after))
      // A sweep does not repeat a write that has failed.
      if (address && host.owns(address) && !host.records.isRunning) host.activate(address).rewrite()
    })
  }

  /**
   * Yields each variable with a prefix, and a throwaway copy of the variable's entity.
   * @param prefix of the type's records, or of one state in its index
   */
  async *#opened({ label }: Hosted, prefix: string, after = '') {
    const { cx } = this.#host
    const state = accessTo(this.#host.state, cx)
    const idOf = (variable: string) =>
      prefix.startsWith(ENTITY_PREFIX)
        ? variable.slice(prefix.length)
        : variable.slice(variable.indexOf('/', prefix.length) + 1)
    for (;;) {
      const page = await state.ask(ListVariables, { prefix, after, limit: BATCH_LENGTH })
      if (page.names.length === 0) return
      const ids = page.names.map(idOf)
      const names = ids.map((id) => `${ENTITY_PREFIX}${label}/${id}`)
      const { variables } = await state.ask(FetchVariables, { names, allows_unreadable: true })
      const untilMs = cx.monotonic() + BATCH_MS
      for (const [index, variable] of variables.entries()) {
        const address = { entity: label, id: ids[index]! }
        after = page.names[index]!
        yield [after, openEntity(address, loadedOf(variable), this.#host).instance] as const
        if (cx.monotonic() >= untilMs) break
      }
    }
  }
}
