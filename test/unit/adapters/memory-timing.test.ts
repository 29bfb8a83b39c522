/** With a timing, the calls of in-memory ports overlap like real ones, and still keep their contracts. */
import { memoryPorts, systemClock, virtualClock } from '../../../src/adapters/index.ts'
import { memoryBroker } from '../../../src/adapters/memory/memory-broker.ts'
import { memoryDisk } from '../../../src/adapters/memory/memory-disk.ts'
import { memoryStorage } from '../../../src/adapters/memory/memory-store.ts'
import { Timing } from '../../../src/adapters/memory/timing.ts'
import { child, table } from '../../../src/runtime/index.ts'
import { world } from '../../../src/testing/index.ts'
import { bytes, diskContract, refusal, text } from '../../support/contracts/disk.ts'
import { command } from '../../support/contracts/processes.ts'
import { snapshotContract, storeContract } from '../../support/contracts/store.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('memory ports that take time')
const ioMs = 10

/** The contracts do not advance a clock, so each step takes one turn of the event loop. */
const eventLoop = { ...systemClock, setTimeout: (run) => setImmediate(run) }
const turns = () => ({ clock: eventLoop, timing: new Timing(eventLoop, () => 0) })

function subject() {
  const storage = memoryStorage(turns())
  return { storage, path: '/log', wait: (promise) => promise, damage: storage.damage }
}

storeContract(test, subject)
snapshotContract(test, subject)

diskContract(test, async () => {
  const disk = memoryDisk(turns())
  await disk.makeDirectory('/root')
  return { disk, root: '/root' }
})

/** The distinct results of a story over many seeds. */
async function outcomes(story) {
  const seen = new Set()
  for (let seed = 1; seed <= 100; seed++) {
    const w = world({ seed, ioMs })
    seen.add(await story(w.ports('a'), w))
  }
  return [...seen].sort()
}

/** The names of the promises in the order in which they resolve. */
async function orderOf(w, promises) {
  const order = []
  const all = Object.entries(promises).map(([name, each]) => each.then(() => order.push(name)))
  await w.run(Promise.all(all))
  return order.join(' ')
}

const put = (value) => [{ type: 'put', key: 'a', value: bytes(value) }]

test('a scan may end after a later read and a later commit', async () => {
  const orders = await outcomes(async ({ storage }, w) => {
    const store = await w.run(storage.open('/log'))
    return orderOf(w, {
      scan: store.range('', 'z'),
      get: store.get('a'),
      commit: store.commit(put('1')),
    })
  })
  assert.is(orders.length, 6)
})

test('a read may see a commit that has not resolved yet', async () => {
  const seen = await outcomes(async ({ storage }, w) => {
    const store = await w.run(storage.open('/log'))
    let isResolved = false
    void store.commit(put('1')).then(() => (isResolved = true))
    await w.advance(2)
    return `${isResolved ? 'resolved' : 'pending'} ${(await w.run(store.get('a'))) !== undefined}`
  })
  assert.equal(seen, ['pending false', 'pending true', 'resolved true'])
})

test('a store that is closing may still be locked', async () => {
  const seen = await outcomes(async ({ storage }, w) => {
    void (await w.run(storage.open('/log'))).close()
    return w.run(refusal(storage.open('/log')))
  })
  assert.equal(seen, ['EXISTS', 'none'])
})

test('a process that dies while it opens a store gets no answer, and leaves no lock', async () => {
  const seen = await outcomes(async (ports, w) => {
    let isDead = false
    let isAnsweredLate = false
    void ports.storage.open('/log').then(() => (isAnsweredLate = isDead))
    await w.advance(1)
    ports.endProcess()
    isDead = true
    const next = await w.run(refusal(ports.storage.open('/log')))
    await w.advance(2 * ioMs)
    return `${next} ${isAnsweredLate}`
  })
  assert.equal(seen, ['none false'])
})

test('a process that dies while it replaces a file may leave it empty', async () => {
  const seen = await outcomes(async (ports, w) => {
    await w.run(ports.disk.writeFile('/file', bytes('old')))
    void ports.disk.writeFile('/file', bytes('new'))
    await w.advance(2)
    ports.endProcess()
    return text(await w.run(ports.disk.readFile('/file')))
  })
  assert.equal(seen, ['', 'new', 'old'])
})

test('a process that dies while it removes a tree may leave any part', async () => {
  const seen = await outcomes(async (ports, w) => {
    await w.run(ports.disk.makeDirectory('/tree/a').then(() => ports.disk.makeDirectory('/tree/b')))
    void ports.disk.removeTree('/tree')
    await w.advance(2)
    ports.endProcess()
    return w.run(ports.disk.list('/tree').then(String, () => 'gone'))
  })
  assert.equal(seen, ['', 'a', 'a,b', 'b', 'gone'])
})

test('the removal of a tree may fail if a file is added meanwhile', async () => {
  const seen = await outcomes(async ({ disk }, w) => {
    await w.run(disk.makeDirectory('/tree/a'))
    const calls = [disk.removeTree('/tree'), disk.writeFile('/tree/file', bytes('new'))]
    return (await w.run(Promise.all(calls.map(refusal)))).join(' ')
  })
  assert.equal(seen, ['NOT_EMPTY none', 'none NOT_FOUND', 'none none'])
})

test('a process that dies while it makes a directory may leave only its parent', async () => {
  const seen = await outcomes(async (ports, w) => {
    void ports.disk.makeDirectory('/parent/child')
    await w.advance(2)
    ports.endProcess()
    return w.run(ports.disk.list('/parent').then(String, () => 'nothing'))
  })
  assert.equal(seen, ['', 'child', 'nothing'])
})

test('a process is gone before its exit is recorded, and a power failure may come between', async () => {
  const seen = await outcomes(async ({ disk, processes }, w) => {
    const spawned = command('/', 'sleep infinity', { record: '/record' })
    processes.kill((await w.run(processes.spawn(spawned))).pid, 'SIGKILL', true)
    assert.equal(processes.running(), [])
    await w.advance(1)
    processes.crash()
    await w.advance(ioMs)
    return disk.listElsewhere('/').includes('record.exit')
  })
  assert.equal(seen, [false, true])
})

test('an exit is recorded before it is reported', async () => {
  const seen = await outcomes(async ({ disk, processes }, w) => {
    const { exited } = await w.run(processes.spawn(command('/', 'sleep 1', { record: '/record' })))
    return w.run(exited.then(() => disk.listElsewhere('/').includes('record.exit')))
  })
  assert.equal(seen, [true])
})

test('other calls may end while a connection closes', async () => {
  const orders = await outcomes(async ({ transport, disk }, w) => {
    const connection = await w.run(transport.connect({ name: 'a' }))
    return orderOf(w, { close: connection.close(), list: disk.list('/') })
  })
  assert.equal(orders, ['close list', 'list close'])
})

test('a launcher may start a process after its node has died', async () => {
  const seen = await outcomes(async (ports, w) => {
    void ports.processes.spawn(command('/', 'sleep infinity', { record: '/record' }))
    await w.advance(2)
    ports.endProcess()
    const atDeath = ports.processes.running().length
    await w.advance(ioMs)
    return `${atDeath} ${ports.processes.running().length}`
  })
  assert.equal(seen, ['0 0', '0 1', '1 1'])
})

test('a subscription misses what others publish meanwhile, but not after a flush', async () => {
  const seen = await outcomes(async ({ transport }, w) => {
    const own = await w.run(transport.connect({ name: 'a' }))
    const other = await w.broker.transport('b').connect({ name: 'b' })
    const got = []
    own.subscribe('news', ({ data }) => got.push(text(data)))
    await w.advance(1)
    other.publish('news', bytes('early'))
    await w.run(own.flush())
    other.publish('news', bytes('late'))
    await w.settle()
    return got.join()
  })
  assert.equal(seen, ['early,late', 'late'])
})

test('calls take no time unless a world asks for it, and the seed decides how long', async () => {
  const timeOf = async (options) => {
    const w = world(options)
    const { storage, disk, host } = w.ports('a')
    const store = await w.run(storage.open('/log'))
    await w.run(Promise.all([store.commit(put('1')), disk.list('/'), host.bootId()]))
    return w.clock.monotonic()
  }
  assert.is(await timeOf({}), 0)
  assert.ok((await timeOf({ ioMs })) > 0)
  assert.is(await timeOf({ ioMs }), await timeOf({ ioMs }))
  assert.is.not(await timeOf({ ioMs, seed: 2 }), await timeOf({ ioMs }))
})

test('a world that stops waits for a store that is closing', async () => {
  const w = world({ ioMs })
  let isOpen = false
  const behaviour = table({
    label: 'keeper',
    messages: [],
    handlers: {},
    init: (_, cx) =>
      cx.job(async (ended) => {
        const store = await cx.ports.storage.open('/log')
        ended.addEventListener('abort', () => store.close().then(() => (isOpen = false)))
        isOpen = true
        await new Promise(() => {})
      }),
  })
  await w.start('a', { children: [child({ id: 'keeper', behaviour, args: {} })] })
  await w.until(() => isOpen)
  await w.stop()
  assert.is(isOpen, false)
})

test('ioMs must be a time', () => {
  const clock = virtualClock()
  const options = { clock, seed: 1, broker: memoryBroker({ clock }) }
  for (const bad of [-1, Number.NaN, Number.POSITIVE_INFINITY, '5'])
    assert.throws(() => memoryPorts({ ...options, ioMs: bad }), /ioMs must be a number/)
})

test.run()
