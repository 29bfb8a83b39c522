/**
 * Reads each entity of this node once, after its share has changed. So an update or a revert that leaves entities
 * unreadable shows in `meseta status`, even if nobody asks them.
 */
import type { EntityAddress } from '../../protocol/entities.ts'
import { FetchVariables } from '../../protocol/state.ts'
import { troublesOf } from './inspection.ts'
import { openEntity } from './opening.ts'
import { addressOf, decodeRecord, ENTITY_PREFIX, emptyRecord } from './record.ts'
import { type Loaded, stateOptions } from './storage.ts'
import { Sweep, type Swept } from './sweeps.ts'

const BATCH_LENGTH = 100
/** After a batch, the sweep rests for this multiple of the time that it took, so that requests hardly notice it. */
const REST_FACTOR = 9
const REST_MS_MAX = 2_000

export function recordSweep(host: Swept): Sweep {
  const { cx } = host
  const receiverOf = (name: string) => addressOf(name.slice(ENTITY_PREFIX.length))
  const read = (unread: readonly string[], then: () => void): void => {
    if (unread.length === 0) return void then()
    const names = unread.slice(0, BATCH_LENGTH)
    const startMs = cx.monotonic()
    cx.ask(host.state, FetchVariables, { names }, stateOptions, (outcome) => {
      if (!outcome.ok) return cx.after('rest', REST_MS_MAX, () => read(unread, then))
      const { variables } = outcome.value
      for (const [index, { version, value }] of variables.entries())
        if (value !== undefined) check(host, receiverOf(names[index]!), loadedOf(version, value))
      const restMs = Math.min(REST_FACTOR * (cx.monotonic() - startMs), REST_MS_MAX)
      cx.after('rest', restMs, () => read(unread.slice(variables.length), then))
    })
  }
  return new Sweep(host, {
    range: () => ({ prefix: ENTITY_PREFIX }),
    visit(names, then) {
      const own = names.filter((name) => host.owns(receiverOf(name)))
      read(own, () => then(names.at(-1)!))
    },
  })
}

function check(host: Swept, address: EntityAddress, loaded: Loaded): void {
  if (!host.owns(address)) return
  const active = host.find(address)
  // A copy in memory reports by itself, unless another node has changed the record meanwhile.
  if (active !== undefined && (active.isBusy || active.version === loaded.version)) return
  const { instance, deliveries } = openEntity(address, loaded, host, () => {})
  host.troubles.note(instance.name, troublesOf(instance, deliveries))
  active?.wake()
}

function loadedOf(version: string, value: Uint8Array): Loaded {
  try {
    return { version, record: decodeRecord(value), pages: [] }
  } catch (error) {
    return { version, record: emptyRecord(0), pages: [], error }
  }
}
