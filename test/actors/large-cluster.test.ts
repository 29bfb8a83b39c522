/** The scheduler with many agents, instances and names. These tests count work, not time. */
import { log } from '../../actors/log/index.ts'
import { followNames } from '../../actors/names/following.ts'
import { loadRecords, RecordStore, type StoredRecord } from '../../actors/scheduler/core/store.ts'
import { PublishedNames } from '../../actors/scheduler/names/published.ts'
import { RemainingOffer } from '../../actors/scheduler/placement/fit.ts'
import { state } from '../../actors/state/index.ts'
import { decode, encode } from '../../protocol/encoding/codec.ts'
import { keyOfEntry, type NameEntry, type NameTable } from '../../protocol/network/names.ts'
import { VALUE_BYTES_MAX } from '../../protocol/state/index.ts'
import { type Context, pid } from '../../src/runtime/index.ts'
import { type World, world } from '../support/nodes.ts'
import { small, withAgents } from '../support/simulated-fleet.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('large clusters')

/** How often the scheduler examines an offer while `run` runs. */
async function looksAtOffers(run: () => Promise<void>): Promise<number> {
  const { prototype } = RemainingOffer
  const { valueOf: value, placementFailure } = prototype
  let looks = 0
  prototype.valueOf = function (attribute) {
    looks++
    return value.call(this, attribute)
  }
  prototype.placementFailure = function (request) {
    looks++
    return placementFailure.call(this, request)
  }
  await run().finally(() => Object.assign(prototype, { valueOf: value, placementFailure }))
  return looks
}

test('a large service is placed with a few looks at offers for each instance', () =>
  withAgents(300, async (w) => {
    const looks = await looksAtOffers(async () => {
      await w.apply({ service: { web: { ...small, count: 300 } } })
      await w.reaches('web', 'running')
    })
    assert.is(new Set((await w.instances('web')).map(({ hostname }) => hostname)).size, 300)
    assert.ok(looks < 20 * 300, `${looks} looks`)
  }))

test('the first document in a large cluster needs one survey for its warnings and its placement', () =>
  withAgents(101, async (w) => {
    let surveys = 0
    w.world.broker.drop(({ subject, data }) => {
      const call = subject === 'meseta.master.call' ? decode(data) : undefined
      if (call?.ok && (call.value.value as { type: string }).type === 'GET_AGENTS') surveys++
      return false
    })
    await w.apply({ service: { web: { ...small, count: 110 } } })
    await w.reaches('web', 'running')
    assert.is(new Set((await w.instances('web')).map(({ hostname }) => hostname)).size, 101)
    assert.is(surveys, 1)
  }))

test('equal services that fit nowhere share one look at each offer, and each has the reason', () =>
  withAgents(100, async (w) => {
    await w.apply({ service: { full: { ...small, cpus: 23, count: 100 } } })
    await w.reaches('full', 'running')
    const names = Array.from({ length: 50 }, (_, index) => `waiting-${index}`)
    const looks = await looksAtOffers(async () => {
      await w.apply({
        service: Object.fromEntries(names.map((name) => [name, { ...small, cpus: 2 }])),
      })
      await w.world.advance(1000)
    })
    assert.match((await w.service('waiting-49')).reason, /lacks cpus \(wants 2, 1 free\); 95 more$/)
    assert.ok(looks < 10 * 100, `${looks} looks`)
  }))

test('a record that exceeds a variable is stored, and can shrink again', async () => {
  const w = world()
  const children = [
    log({ node: 's', path: '/log', replicas: ['s'] }),
    state({ node: 's', log: 'log', id: 'state' }),
  ]
  const probe = await w.probe(await w.start('s', { children }))
  /** As a new leader does. */
  async function load(): Promise<readonly StoredRecord[]> {
    let loaded: readonly StoredRecord[] | undefined
    await probe.turn((cx) => loadRecords(cx, pid('state', 's'), (all) => (loaded = all)))
    await w.until(() => loaded !== undefined)
    return loaded!
  }
  for (const length of [VALUE_BYTES_MAX + 600_000, VALUE_BYTES_MAX, 10]) {
    const document = { text: `${length}`.padEnd(length, 'xyz') }
    const loaded = await load()
    let isWritten = false
    await probe.turn((cx) =>
      new RecordStore(cx, pid('state', 's'), loaded).put(
        'large',
        document,
        () => (isWritten = true),
      ),
    )
    await w.until(() => isWritten)
    assert.ok(
      JSON.stringify((await load()).map((each) => each.document)) === JSON.stringify([document]),
    )
  }
  await w.stop()
})

/** A scheduler's table, and agents that follow it. */
class Names {
  readonly world: World = world()
  readonly published = new PublishedNames(['*'])
  readonly tables: Array<() => NameTable> = []
  /** Number of entries that agents have read. */
  read = 0
  #turn!: (run: (cx: Context) => void) => Promise<unknown>

  static async of(size: number, entriesPerSecond?: number): Promise<Names> {
    const names = new Names()
    for (let index = 0; index < size; index++) names.set(index, 1)
    const probe = await names.world.probe(await names.world.start('scheduler'))
    names.#turn = (run) => probe.turn(run)
    await probe.turn((cx) => names.published.serve(cx, () => {}, entriesPerSecond))
    names.world.broker.drop(({ to, data }) => {
      if (to === undefined) return false
      const decoded = decode(data)
      names.read += (decoded.ok && decoded.value.value?.get_names?.entries.length) || 0
      return false
    })
    return names
  }

  /** Without a port, it removes the instance. Tells nobody. */
  set(index: number, port?: number): NameEntry {
    const target = {
      protocol: 'tcp' as const,
      service_port: 80,
      address: '10.0.0.1',
      port: port ?? 0,
    }
    const entry = { service: 'web', index, targets: [{ ...target, weight: 1, current: true }] }
    this.published.set(keyOfEntry(entry), port === undefined ? undefined : entry)
    return entry
  }

  async publish(index: number, port: number): Promise<void> {
    const from = this.published.revision
    const changed = [this.set(index, port)]
    const names_changed = { from, to: this.published.revision, changed, removed: [] }
    await this.#turn((cx) =>
      cx.publish('meseta.names.event', encode({ type: 'NAMES_CHANGED', names_changed })),
    )
  }

  async follow(): Promise<void> {
    const at = this.tables.push(() => ({ revision: '', default_roles: [], entries: [] })) - 1
    const probe = await this.world.probe(await this.world.start(`agent-${at}`))
    const changed = (table: () => NameTable) => {
      this.tables[at] = table
    }
    await probe.turn((cx) => followNames(cx, false, { expected() {}, failed() {}, changed }))
  }

  untilCurrent(): Promise<unknown> {
    const isCurrent = (table: () => NameTable) => table().revision === this.published.revision
    return this.world.until(() => this.tables.every(isCurrent), 60_000)
  }

  portOf(index: number): number | undefined {
    return this.tables[0]!().entries.find((each) => each.index === index)?.targets?.[0]?.port
  }
}

test('an agent that has missed changes of a large table reads only a small part of it', async () => {
  const names = await Names.of(3000)
  await names.follow()
  await names.untilCurrent()
  await names.publish(0, 2)
  await names.untilCurrent()
  names.read = 0
  names.set(1, 2)
  names.set(2)
  names.set(3000, 2)
  await names.publish(3, 2)
  await names.world.until(() => names.portOf(3) === 2)
  assert.is(names.read, 0, 'later changes apply before it has read anything')
  await names.untilCurrent()
  assert.equal(
    [0, 1, 2, 3, 4, 3000].map((index) => names.portOf(index)),
    [2, 2, undefined, 2, 1, 2],
  )
  assert.is(names.tables[0]!().entries.length, 3000)
  assert.ok(names.read > 0 && names.read < 30, `${names.read} entries`)
  await names.world.stop()
})

test('an agent that changes its broker reads no entries of a large table', async () => {
  const names = await Names.of(3000)
  await names.follow()
  await names.untilCurrent()
  names.read = 0
  names.world.broker.disconnect('agent-0')
  await names.world.advance(100)
  names.world.broker.reconnect('agent-0')
  await names.world.advance(5000)
  assert.is(names.read, 0)
  assert.is(names.tables[0]!().entries.length, 3000)
  await names.world.stop()
})

test('agents that start at once are served in turn, and each reads the table once', async () => {
  const names = await Names.of(1000, 2000)
  for (let agent = 0; agent < 10; agent++) await names.follow()
  await names.world.advance(100)
  assert.ok(names.read <= 4000, `${names.read} entries`)
  await names.untilCurrent()
  assert.is(names.read, 10_000)
  await names.world.stop()
})

test.run()
