/** Ways to meddle with a log in memory: a disk whose scans wait, and a second writer. */
import { Append, Elect, Resign, Truncate } from '../../protocol/log/index.ts'
import { encodeRecord } from '../../protocol/state/records.ts'
import { pid } from '../../src/runtime/index.ts'
import { assert } from './suite.ts'

/** Lets a test hold back the range scans of the stores that a node opens from now on. */
export function holdScans({ storage }) {
  const open = storage.open.bind(storage)
  const waiting = []
  let free = Number.POSITIVE_INFINITY
  storage.open = async (...args) => {
    const store = await open(...args)
    const range = store.range.bind(store)
    store.range = async (...keys) => {
      if (free-- <= 0) await new Promise((resolve) => waiting.push(resolve))
      return range(...keys)
    }
    return store
  }
  return {
    /** Lets this many scans pass, and holds the later ones. */
    after(count: number) {
      free = count
    },
    isHolding: () => waiting.length > 0,
    release() {
      free = Number.POSITIVE_INFINITY
      for (const resume of waiting.splice(0)) resume()
    },
  }
}

/** Takes a log from its state, appends records or raw bytes, perhaps truncates it, and resigns. */
export async function writeBehindState(probe, log: string, node: string, records, truncateTo?) {
  const ask = async (message, body) => {
    const outcome = await probe.ask(pid(`${log}-writer`, node), message, body, {
      timeoutMs: 50_000,
    })
    assert.ok(outcome.ok, JSON.stringify(outcome))
    return outcome.value
  }
  const { epoch } = await ask(Elect, {})
  for (const record of records) {
    const data = record instanceof Uint8Array ? record : encodeRecord(epoch, record)
    await ask(Append, { epoch, data })
  }
  if (truncateTo !== undefined) await ask(Truncate, { epoch, to: truncateTo })
  await ask(Resign, { epoch })
}

/** What a writer leaves behind that changes a variable which the log no longer has. */
export function changeOfRemoved(name: string) {
  return {
    type: 'DIFF',
    name,
    version: 'v',
    splice: { at: 9, remove: 1, insert: Uint8Array.of(1) },
  }
}
