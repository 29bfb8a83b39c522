/**
 * Reads each entity of this node once, after its share has changed. So an update or a revert that leaves entities
 * unreadable shows in `meseta status`, even if nobody asks them. It also applies a changed index of states or `keysMs`.
 */
import type { EntityAddress } from '../../../protocol/entities.ts'
import { FetchVariables, type Variable } from '../../../protocol/state.ts'
import { addressOf, decodeRecord, ENTITY_PREFIX, emptyRecord } from '../store/record.ts'
import { isIndexOutdated } from '../store/state-index.ts'
import { type Loaded, stateOptions } from '../store/storage.ts'
import { troublesOf } from './inspection.ts'
import { openEntity } from './opening.ts'
import { Sweep, type Swept } from './sweeps.ts'

const BATCH_LENGTH = 100
/** After a batch, the sweep rests for this multiple of the time that it took, so that requests hardly notice it. */
const REST_FACTOR = 9
const REST_MS_MAX = 2_000

export class RecordSweep {
  readonly #host: Swept
  readonly #sweep: Sweep
  #isRechecking = false

  constructor(host: Swept) {
    this.#host = host
    this.#sweep = new Sweep(host, {
      range: () => ({ prefix: ENTITY_PREFIX }),
      visit: (variables, then) => {
        const names = variables.map((variable) => variable.slice(ENTITY_PREFIX.length))
        const own = names.filter((name) => host.owns(addressOf(name)))
        this.#read(own, () => then(variables.at(-1)!))
      },
    })
  }

  get isRunning(): boolean {
    return this.#sweep.isRunning
  }

  request(): void {
    this.#sweep.request()
  }

  /** Reads the entities with troubles again, since a restore or another node may have changed them. */
  recheck(): void {
    if (this.#isRechecking || this.isRunning) return
    this.#isRechecking = true
    this.#read(this.#host.troubles.names, () => (this.#isRechecking = false))
  }

  #read(unread: readonly string[], then: () => void): void {
    if (unread.length === 0) return void then()
    const { cx, state } = this.#host
    const names = unread.slice(0, BATCH_LENGTH).map((name) => ENTITY_PREFIX + name)
    const startMs = cx.monotonic()
    cx.ask(state, FetchVariables, { names }, stateOptions, (outcome) => {
      const variables = outcome.ok ? outcome.value.variables : []
      for (const [index, variable] of variables.entries())
        check(this.#host, addressOf(unread[index]!), loadedOf(variable))
      const restMs = outcome.ok ? REST_FACTOR * (cx.monotonic() - startMs) : REST_MS_MAX
      cx.after(`rest ${cx.newId()}`, Math.min(restMs, REST_MS_MAX), () =>
        this.#read(unread.slice(variables.length), then),
      )
    })
  }
}

function check(host: Swept, address: EntityAddress, loaded: Loaded): void {
  if (!host.owns(address)) return
  const active = host.find(address)
  const { instance, deliveries } = openEntity(address, loaded, host, () => {})
  const isBusy = active?.isBusy
  if (isIndexOutdated(instance)) host.activate(address).reindex()
  else if (instance.receipts.isDueTooLate && !instance.problem) host.activate(address).wake()
  // A busy copy reports by itself, after its commit.
  if (isBusy) return
  host.troubles.note(instance.name, troublesOf(instance, deliveries))
  if (active?.version !== loaded.version) active?.wake()
}

function loadedOf({ version, value }: Variable): Loaded {
  try {
    return { version, record: value ? decodeRecord(value) : emptyRecord(0), pages: [] }
  } catch (error) {
    return { version, record: emptyRecord(0), pages: [], error }
  }
}
