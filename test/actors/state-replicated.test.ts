/** The state that the nodes of a service keep, with the variables that the scheduler gives them. */
import { replicatedState, reportProblems } from '../../actors/state/index.ts'
import { ChangeMembers, Positions } from '../../protocol/log/index.ts'
import {
  FetchVariable,
  STATE_NODES,
  STATE_REPLICAS,
  STATE_STORAGE_MB,
  StoreVariable,
} from '../../protocol/state/index.ts'
import { memoryPorts } from '../../src/adapters/index.ts'
import type { Fault } from '../../src/adapters/memory/faults.ts'
import { type ChildSpec, type Node, pid } from '../../src/runtime/index.ts'
import { type Probe, type World, world } from '../../src/testing/index.ts'
import { holdScans } from '../support/log-tampering.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('a replicated state')
const patient = { timeoutMs: 50_000 }
let w: World
let client: Probe
let nodes: Map<number, Node>
let disks: Map<number, ReturnType<typeof memoryPorts>>
let starts = 0

test.before.each(async () => {
  w = world()
  client = await w.probe(await w.start('client'))
  nodes = new Map()
  disks = new Map()
})
test.after.each(() => w.stop())

const first = (count: number) => Array.from({ length: count }, (_, index) => `s-${index}`).join()

/** @param volumes how many instances have a volume */
function start(index: number, replicas: number, volumes = replicas): Promise<void> {
  const env = {
    MESETA_SERVICE: 's',
    [STATE_REPLICAS]: first(replicas),
    [STATE_NODES]: first(volumes),
  }
  return boot(index, replicatedState(), env)
}

async function byHand(index: number, replicas = [index]): Promise<void> {
  if (nodes.has(index)) await kill(index)
  await boot(index, replicatedState({ replicas: replicas.map((each) => `s-${each}`) }))
}

async function boot(index: number, state: ChildSpec, env = {}): Promise<void> {
  const name = `s-${index}`
  const ports =
    disks.get(index) ?? memoryPorts({ clock: w.clock, broker: w.broker, name, seed: ++starts })
  disks.set(index, ports)
  const host = Object.create(ports.host, { env: { value: () => env } })
  nodes.set(index, await w.start(name, { ports: { ...ports, host }, children: [state] }))
}

async function kill(...indexes: number[]): Promise<void> {
  for (const index of indexes) {
    await w.crash(nodes.get(index) as Node)
    disks.get(index)?.endProcess()
    nodes.delete(index)
  }
}

async function wipe(...indexes: number[]): Promise<void> {
  await kill(...indexes)
  for (const index of indexes) disks.delete(index)
}

const phases = () =>
  [...nodes]
    .sort(([a], [b]) => a - b)
    .map(([, node]) => (node.cell('state')?.snapshot as { value?: string } | undefined)?.value)
    .join()
const allReady = () => w.until(() => !phases().includes('waiting'))

async function begin(count: number, replicas = count): Promise<void> {
  for (let index = 0; index < count; index++) await start(index, replicas)
  await allReady()
}

/** As the scheduler does it. */
async function update(replicas: number): Promise<void> {
  for (const index of [...nodes.keys()].sort()) {
    await kill(index)
    await start(index, replicas, nodes.size + 1)
    await allReady()
  }
}

async function fetch(index: number) {
  const ask = () => client.ask(pid('state', `s-${index}`), FetchVariable, { name: 'x' }, patient)
  const outcome = await ask()
  // The client is on another node, which has to learn of a restart.
  return !outcome.ok && outcome.error.code === 'DISCONNECTED' ? ask() : outcome
}

async function read(index: number): Promise<number | undefined> {
  const fetched = await fetch(index)
  assert.ok(fetched.ok, JSON.stringify(fetched))
  return fetched.value.value?.[0]
}

async function write(index: number, number: number): Promise<void> {
  const fetched = await fetch(index)
  assert.ok(fetched.ok, JSON.stringify(fetched))
  const body = { name: 'x', value: Uint8Array.of(number), version: fetched.value.version }
  const stored = await client.ask(pid('state', `s-${index}`), StoreVariable, body, patient)
  assert.ok(stored.ok && stored.value.changed, JSON.stringify(stored))
}

async function members(): Promise<string | undefined> {
  const ask = () => client.ask(pid('state-log', 's-0'), Positions, {})
  await ask()
  const outcome = await ask()
  return outcome.ok ? outcome.value.ensemble?.replicas.toSorted().join() : undefined
}

test('every node serves it, also one without a replica, whichever replica is down', async () => {
  await begin(4, 3)
  assert.is(phases(), 'voting,voting,voting,forwarding')
  for (const lost of [0, 1, 2]) {
    await write(lost, lost)
    await kill(lost)
    for (const index of nodes.keys()) assert.is(await read(index), lost)
    await start(lost, 3)
    await allReady()
  }
})

test('a node that returns from a partition serves again only when it has read what it missed', async () => {
  disks.set(0, memoryPorts({ clock: w.clock, broker: w.broker, name: 's-0', seed: ++starts }))
  const scans = holdScans(disks.get(0))
  await begin(3)
  await write(1, 0)
  const isolation = w.broker.isolate('s-0')
  await w.advance(5_000)
  for (let number = 0; number < 300; number++) await write(1, number % 256)
  const epoch = async () =>
    (await client.ask(pid('state-log', 's-1'), Positions, {})).value.promised
  const before = await epoch()
  scans.after(0)
  // Its replica would otherwise answer the reads with the entries of the others.
  for (const index of [1, 2])
    nodes
      .get(index)
      ?.intercept(({ type, from }) =>
        type === 'FETCH' && from.startsWith('state-log@s-0') ? 'drop' : 'deliver',
      )
  isolation.remove()
  for (let second = 0; second < 20; second++) {
    const startMs = w.clock.now()
    await write(2, second)
    assert.ok(w.clock.now() - startMs < 500, `after ${second} s`)
    await w.advance(1_000)
  }
  assert.ok(scans.isHolding())
  assert.is(await epoch(), before)
  scans.release()
  await w.advance(5_000)
  assert.is(await read(2), 19)
  assert.ok((await epoch()) > before)
})

test('it grows and shrinks in rolling updates, and removed replicas can return', async () => {
  await begin(1)
  await write(0, 7)
  for (const replicas of [3, 5, 1, 3]) {
    for (let index = nodes.size; index < replicas; index++) await start(index, replicas)
    await allReady()
    await update(replicas)
    assert.is(await members(), first(replicas))
    assert.is(await read(nodes.size - 1), 7)
  }
  await wipe(0)
  assert.is(await read(4), 7)
})

test('the first replica gets the data back after the loss of its disk', async () => {
  await begin(3)
  await write(0, 7)
  await wipe(0)
  await start(0, 3)
  await allReady()
  await kill(1)
  assert.is(await read(0), 7)
})

test('empty replicas start no new state while another may have data', async () => {
  await begin(3)
  await write(0, 7)
  await wipe(0)
  await kill(1, 2)
  await start(0, 1, 3)
  const refused = await fetch(0)
  assert.match(refused.ok ? '' : refused.error.message, /may have data .* s-1 does not answer/)
  await start(1, 3)
  await start(2, 3)
  await allReady()
  assert.is(await read(0), 7)
})

for (const [one, other] of ['01', '02', '12']) {
  test(`one writer serves all nodes while s-${one} and s-${other} cannot reach each other`, async () => {
    await begin(3)
    await w.advance(2000)
    await write(0, 0)
    const epoch = async () =>
      (await client.ask(pid('state-log', 's-0'), Positions, {})).value.promised
    const before = await epoch()
    w.broker.sever([`s-${one}`], [`s-${other}`])
    for (let number = 1; number <= 30; number++) {
      await write(number % 3, number)
      await w.advance(500)
    }
    assert.is(await epoch(), before)
    w.broker.heal()
    await kill(0)
    await w.advance(5000)
    assert.equal([await read(1), await read(2)], [30, 30])
  })
}

test('a minority answers nothing, even beside empty replicas', async () => {
  await begin(3)
  await write(0, 7)
  await wipe(0, 1)
  await start(0, 3)
  await start(1, 3)
  await w.advance(5000)
  for (const index of nodes.keys()) assert.not.ok((await fetch(index)).ok)
})

test('a change whose answer is lost is never reported as not made', async () => {
  await begin(3)
  await write(1, 1)
  const fetched = await fetch(1)
  assert.ok(fetched.ok)
  const body = { name: 'x', value: Uint8Array.of(2), version: fetched.value.version }
  const fault: Fault = w.broker.drop(
    ({ subject, data }) =>
      subject === 'meseta.pid.s-1.state' &&
      Buffer.from(data).includes('changed') &&
      fault.hits === 0,
  )
  const stored = await client.ask(pid('state', 's-1'), StoreVariable, body, patient)
  assert.is(stored.ok ? stored.value : stored.error.code, 'TIMEOUT')
  assert.is(await read(2), 2)
})

test('a service without state_replicas cannot have one, and a node by hand keeps it alone', async () => {
  const children = [replicatedState()]
  const host = { env: { MESETA_SERVICE: 's' } }
  const refusal = await w.start('s-9', { children, host }).catch((error: Error) => error.message)
  assert.match(String(refusal), /needs a service with storage and state_replicas/)
  await w.start('s-0', { children })
  await write(0, 7)
  assert.is(await read(0), 7)
})

async function refusalOf(index: number): Promise<string> {
  const outcome = await fetch(index)
  return outcome.ok ? 'it answers' : outcome.error.message
}

async function beginAlone(...indexes: number[]): Promise<void> {
  for (const index of indexes) {
    await byHand(index)
    await write(index, 10 + index)
  }
}

test('a node with a separate state keeps it, and joins only with an empty directory', async () => {
  await beginAlone(0, 1)
  for (const index of [0, 1]) await byHand(index, [0, 1])
  assert.match(await refusalOf(1), /on s-1 holds a separate state.* move that directory away/)
  assert.is(phases(), 'voting,waiting')
  assert.is(disks.get(1)?.log.lines.filter(({ level }) => level === 'error').length, 1)
  assert.is(await read(0), 10)
  const add = { change: 'add', node: 's-1' } as const
  const added = await client.ask(pid('state-log', 's-0'), ChangeMembers, add, patient)
  assert.match(JSON.stringify(added), /holds another log/)
  await byHand(1)
  assert.is(await read(1), 11)
  await wipe(1)
  await byHand(1, [0, 1])
  await allReady()
  assert.is(await read(1), 10)
})

test('the first node does not hide its state behind that of the others', async () => {
  await beginAlone(0, 1)
  await byHand(2, [1, 2])
  await allReady()
  for (const index of [1, 2, 0]) await byHand(index, [0, 1, 2])
  assert.match(await refusalOf(0), /on s-0 holds a separate state/)
  assert.is(await read(2), 11)
})

test('an empty first node starts no state beside the data of another, and says why', async () => {
  await beginAlone(1)
  for (const index of [1, 0]) await byHand(index, [0, 1])
  assert.match(await refusalOf(0), /knows the members, and s-0 is EMPTY, s-1 is RETURNING/)
  for (const index of [0, 1]) await byHand(index, [1, 0])
  await allReady()
  assert.is(await read(0), 11)
})

test('a node reports a state that is nearly full, beside the problems of its other actors', async () => {
  const env = { MESOS_SANDBOX: '/box', [STATE_STORAGE_MB]: '1' }
  await boot(0, replicatedState({ path: '/box/state', variablesMax: 5 }), env)
  const { disk } = disks.get(0)!
  await w.run(disk.makeDirectory('/box/state'))
  const reportWith = async (kibibytes: number) => {
    await w.run(disk.writeFile('/box/state/table', new Uint8Array(kibibytes * 1024)))
    await w.advance(7000)
    return JSON.parse(new TextDecoder().decode(await w.run(disk.readFile('/box/.problems'))))
  }
  assert.equal(await reportWith(770), {})
  assert.equal(await reportWith(922), { 'storage-nearly-full': 90 })
  assert.equal(await reportWith(770), { 'storage-nearly-full': 75 })

  const local = await w.probe(nodes.get(0)!)
  for (const name of 'abcd')
    await local.ask(pid('state', 's-0'), StoreVariable, {
      name,
      value: Uint8Array.of(1),
      version: '',
    })
  await local.turn((cx) => reportProblems(cx, { 'entities-failing': 2, 'entities-old-mail': 0 }))
  assert.equal(await reportWith(0), { 'state-nearly-full': 80, 'entities-failing': 2 })
})

test.run()
