/** Services and jobs whose tasks are actor nodes, as the scheduler runs them. */
import type { WorkVersion } from '../../protocol/work/index.ts'
import { perl } from '../../src/containers/exec/input.ts'
import { assert, suite } from '../support/suite.ts'
import { WorkWorld } from '../support/work-world.ts'

const test = suite('services with a module')
const agents = ['a1', 'a2', 'a3']
const module = { module: 'shop.mjs', files: { 'shop.mjs': { content: 'one' } } }
const plain = { ...module, update: { healthy_after: 1, deadline: 30 } }
const stateful = (state_replicas: number, count: number) => ({
  ...plain,
  storage: 10,
  state_replicas,
  count,
})

let w: WorkWorld
let isReady: boolean

test.before.each(async () => {
  w = await WorkWorld.start({ agents: 3 })
  isReady = true
  for (const name of agents) {
    const { processes } = w.world.ports(name)
    processes.script(({ args }) => args.includes('--ready-file'), {})
    processes.script(
      ({ command }) => command === 'test',
      () => ({ runMs: 0, exitCode: isReady ? 0 : 1 }),
    )
  }
})

const nodes = () =>
  agents
    .flatMap((name) => w.world.ports(name).processes.running())
    .filter(({ options }) => options.args.includes('--name'))
    .map(({ options: { args, env } }) => ({
      name: args[args.indexOf('--name') + 1] ?? '',
      args,
      env,
    }))
    .sort((a, b) => (a.name < b.name ? -1 : 1))

async function run(document: object, name = 'shop'): Promise<void> {
  await w.apply({ service: { [name]: document } })
  await w.reaches(name, 'running')
}

const refusalOf = (document: object) =>
  w.apply({ service: { shop: document } }).then(
    () => '',
    (error: Error) => error.message,
  )
const scale = async (count: number) =>
  (await w.call({ type: 'SCALE_SERVICE', scale_service: { name: 'shop', count } })).error?.message

test('an old node ends when its replacement, which has another name, is ready', async () => {
  await run({ ...plain, args: ['--greeting', 'hi'] })
  const [old] = nodes()
  assert.equal(old?.args.slice(-3), ['./shop.mjs', '--greeting', 'hi'])
  isReady = false
  await w.apply({ service: { shop: { ...plain, files: { 'shop.mjs': { content: 'two' } } } } })
  await w.world.advance(20_000)
  assert.is(new Set(nodes().map(({ name }) => name)).size, 2)
  isReady = true
  await w.reaches('shop', 'running')
  await w.until(async () => nodes().length === 1)
  assert.is.not(nodes()[0]?.name, old?.name)
})

test('a node is told after how long a hang ends it', async () => {
  await run(plain, 'a')
  await run({ ...plain, hang_timeout: '2m' }, 'b')
  await run({ ...plain, hang_timeout: 'none' }, 'c')
  const limits = nodes().map(({ env }) => env.MESETA_START_HANG_TIMEOUT_MS)
  assert.equal(limits, ['30000', '120000', undefined])
  const defaults = nodes().map(({ env }) => env.MESETA_DEFAULT_HANG_TIMEOUT_MS)
  assert.equal(defaults, ['30000', undefined, undefined])
})

test('a service with a state and its own health check waits for both', async () => {
  const health = { command: ['test', 'own'], interval: 1, grace: 1, failures: 1 }
  await w.apply({ service: { shop: { ...stateful(1, 1), health } } })
  await w.until(async () => nodes().length === 1)
  const [first] = nodes()
  await w.world.advance(20_000)
  assert.is.not((await w.service('shop')).state, 'running')
  assert.equal(nodes(), [first])
  const host = agents.map(w.world.ports).find(({ processes }) => processes.running().length > 0)
  await w.world.run(host.disk.writeFile(`${first.env.MESOS_SANDBOX}/.ready`, new Uint8Array()))
  await w.reaches('shop', 'running')
  isReady = false
  await w.until(async () => nodes().length === 0)
})

test('nodes with storage keep their names, and know who may have data', async () => {
  await run(stateful(3, 3))
  await run(stateful(1, 3))
  assert.equal(
    nodes().map(({ name }) => name),
    ['shop-0', 'shop-1', 'shop-2'],
  )
  assert.is(nodes()[0]?.env.MESETA_STATE_REPLICAS, 'shop-0')
  assert.is(nodes()[0]?.env.MESETA_STATE_NODES, 'shop-0,shop-1,shop-2')
})

test('a node that an update starts is on trial until its agent has seen it healthy', async () => {
  const flags = () =>
    nodes().map(({ env }) => [env.MESETA_ON_TRIAL, env.MESETA_HAS_NEW_PROGRAM].join())
  const marks = () =>
    Promise.all(
      agents.map(w.world.ports).flatMap(({ disk, processes }) =>
        processes
          .running()
          .filter(({ options }) => options.args.includes('--name'))
          .map(({ options }) => w.world.run(disk.stat(`${options.env.MESOS_SANDBOX}/.healthy`))),
      ),
    ).then((found) => found.filter(Boolean).length)
  await run(stateful(3, 3))
  assert.equal([flags(), await marks()], [[',', ',', ','], 0])
  const changed = { ...stateful(3, 3), files: { 'shop.mjs': { content: 'two' } } }
  await run(changed)
  assert.equal([flags(), await marks()], [['1,1', '1,1', '1,1'], 3])
  await run({ ...changed, mem: 300 })
  assert.equal(flags(), ['1,', '1,', '1,'])
})

test('the only node of a service is not put on trial', async () => {
  await run(stateful(1, 1))
  await run({ ...stateful(1, 1), args: ['--new'] })
  assert.equal(
    [nodes()[0]?.env.MESETA_ON_TRIAL, nodes()[0]?.env.MESETA_HAS_NEW_PROGRAM],
    [undefined, '1'],
  )
})

test('a node is told the size of its volume, which a new document does not change', async () => {
  await run(stateful(1, 1))
  assert.is(nodes()[0]?.env.MESETA_STATE_STORAGE_MB, '10')
  await run({ ...stateful(1, 1), storage: 20 })
  assert.is(nodes()[0]?.env.MESETA_STATE_STORAGE_MB, '10')
})

test('a service has the totals of the problems that its nodes report', async () => {
  await run(stateful(3, 3))
  const problemsAfter = async (...reports: string[]) => {
    for (const { disk, processes } of agents.map(w.world.ports))
      for (const { env } of processes.running().map(({ options }) => options)) {
        const report = Buffer.from(reports[Number(env.MESETA_INDEX)] ?? '')
        await w.world.run(disk.writeFile(`${env.MESOS_SANDBOX}/.problems`, report))
      }
    await w.world.advance(11_000)
    return (await w.service('shop')).problems
  }
  const totals = await problemsAfter(
    '{"state-nearly-full":81,"entities-unreadable":2}',
    '{"state-nearly-full":85,"entities-unreadable":4}',
    '{"of-a-later-release":1}',
  )
  assert.equal(totals, { 'state-nearly-full': 85, 'entities-unreadable': 6 })
  assert.is(await problemsAfter('{}', '{"entities-failing":"many"}', 'no JSON'), undefined)
})

test('an update is told how many entities were unreadable before it', async () => {
  let build = 0
  const limitAfter = async (...reports: object[]) => {
    for (const report of reports) {
      for (const { disk, processes } of agents.map(w.world.ports))
        for (const { env } of processes.running().map(({ options }) => options)) {
          const text = Buffer.from(JSON.stringify(report))
          await w.world.run(disk.writeFile(`${env.MESOS_SANDBOX}/.problems`, text))
        }
      await w.world.advance(11_000)
    }
    await run({ ...stateful(1, 1), env: { BUILD: `${++build}` } })
    return nodes()[0]?.env.MESETA_UNREADABLE_MAX
  }
  assert.is(await limitAfter(), undefined)
  assert.is(await limitAfter(), '0')
  assert.is(await limitAfter({ 'entities-unreadable': 4 }, { 'entities-unreadable': 1 }), '4')
  assert.is(await limitAfter({ 'entities-unreadable': 1, 'has-read-all': 1 }), '1')
})

test('a node that refuses the stored entities fails its update at once, and a revert overrides that', async () => {
  let refusals = 0
  for (const { processes } of agents.map(w.world.ports))
    processes.script(
      ({ args, env }) => args.includes('--ready-file') && 'MESETA_UNREADABLE_MAX' in env,
      () => {
        refusals++
        return { runMs: 100, exitCode: 78 }
      },
    )
  await run(stateful(1, 1))
  await w.apply({ service: { shop: { ...stateful(1, 1), env: { BUILD: '2' } } } })
  await w.until(async () => (await w.service('shop')).outcome !== undefined)
  await w.reaches('shop', 'running')
  const { outcome, version } = await w.service('shop')
  assert.equal(
    [outcome.reason, version, refusals],
    ['instance 0 cannot read its stored data', 1, 1],
  )
  await w.call({ type: 'REVERT_SERVICE', revert_service: { name: 'shop', version: 2 } })
  await w.reaches('shop', 'running')
  assert.equal([nodes()[0]?.env.BUILD, refusals], ['2', 1])
})

test('the metrics of entities add up over instances, and their counters never fall', async () => {
  await run(stateful(1, 2))
  const startedMs = w.world.clock.now()
  const report = (turns: number, more = {}, started_ms = startedMs) => {
    const counts = { turns: [turns, ...Array(11).fill(0)], turns_ms: 0, refusals: 0, failures: 0 }
    return { started_ms, elections: 1, types: [{ type: 'order', ...counts, waiting: 0, ...more }] }
  }
  const totalsAfter = async (...reports: object[]) => {
    for (const { disk, processes } of agents.map(w.world.ports))
      for (const { env } of processes.running().map(({ options }) => options)) {
        const text = Buffer.from(JSON.stringify(reports[Number(env.MESETA_INDEX)]))
        await w.world.run(disk.writeFile(`${env.MESOS_SANDBOX}/.entity-metrics`, text))
      }
    await w.world.advance(11_000)
    const { get_services } = await w.call({ type: 'GET_SERVICES', with_metrics: true })
    const { types, elections } = get_services.services[0].entity_metrics
    return [
      elections,
      ...types.flatMap((each) => [each.turns[0], each.waiting, each.waiting_since_ms]),
    ]
  }
  const waiting = (since: number) => ({ waiting: 2, waiting_since_ms: since })
  // The second has begun under an earlier leader.
  assert.equal(await totalsAfter(report(50, waiting(7)), report(900, waiting(5), 0)), [1, 50, 4, 5])
  assert.equal(await totalsAfter(report(70), report(901, {}, 0)), [1, 71, 0, undefined])
  const restarted = report(5, {}, startedMs + 1)
  assert.equal(await totalsAfter(restarted, report(999, { type: 'a"b' }, 0)), [2, 76, 0, undefined])
  const { get_services } = await w.call({ type: 'GET_SERVICES' })
  assert.not.ok('entity_metrics' in get_services.services[0])
})

test('a version remembers the entities that its nodes report, unless the report has other text', async () => {
  const versionsAfter = async (report: string) => {
    for (const { disk, processes } of agents.map(w.world.ports))
      for (const { env } of processes.running().map(({ options }) => options))
        await w.world.run(
          disk.writeFile(`${env.MESOS_SANDBOX}/.entity-versions`, Buffer.from(report)),
        )
    await w.world.advance(11_000)
    const answer = await w.call({ type: 'GET_VERSIONS', get_versions: { name: 'shop' } })
    return answer.get_versions.versions.map((each: WorkVersion) => each.entity_versions)
  }
  await run(stateful(1, 1))
  for (const bad of ['{"or', 'null', '{"order":"two"}', '{"run rm -rf":1}'])
    assert.equal(await versionsAfter(bad), [undefined])
  assert.equal(await versionsAfter('{"order":1}'), [{ order: 1 }])
  await run({ ...stateful(1, 1), env: { BUILD: '2' } })
  assert.equal(await versionsAfter('{"order":2}'), [{ order: 1 }, { order: 2 }])
})

test('a node that asks learns of the end of its update, and not before', async () => {
  let confirmations = 0
  for (const { disk, processes } of agents.map((name) => w.world.ports(name))) {
    await w.world.run(disk.makeDirectory('/usr/bin').then(() => disk.writeFile(perl, Buffer.of())))
    processes.script(perl, ({ args }) => {
      if (args.at(-1).includes('/.updated')) confirmations++
      return { runMs: 0, exitCode: 0 }
    })
  }
  const report = async (problems: object) => {
    for (const { disk, processes } of agents.map((name) => w.world.ports(name)))
      for (const { env } of processes.running().map(({ options }) => options)) {
        const text = Buffer.from(JSON.stringify(problems))
        await w.world.run(disk.writeFile(`${env.MESOS_SANDBOX}/.problems`, text))
      }
    await w.world.advance(11_000)
  }
  await run(stateful(1, 1))
  await report({ 'discarded/order': 7, 'discarded/rm -rf': 1 })
  assert.equal([(await w.service('shop')).discarded_messages, confirmations], [{ order: 7 }, 0])
  const update = { healthy_after: 20, deadline: 60 }
  await w.apply({ service: { shop: { ...stateful(1, 1), update, env: { BUILD: '2' } } } })
  await w.until(async () => nodes()[0]?.env.BUILD === '2')
  await report({ 'awaits-update': 1 })
  assert.is(confirmations, 0)
  await w.reaches('shop', 'running')
  await w.world.advance(11_000)
  assert.ok(confirmations > 0)
})

test('a service tells the hosts of its replicas', async () => {
  await run({ ...stateful(1, 4), place: { not_on: { host: 'a3' } } })
  const hostsOf = async () => (await w.instances('shop')).map(({ hostname }) => hostname)
  const before = await hostsOf()
  await run(stateful(5, 5))
  assert.equal(await hostsOf(), [...before, 'a3'])
  const { replicas } = await w.service('shop')
  const placed = [...before, 'a3'].map((hostname, index) => ({ index, hostname }))
  assert.equal(replicas, { count: 5, placed })
})

test('the count cannot fall below the instances that hold the state', async () => {
  assert.match(await refusalOf(stateful(3, 1)), /has 3 state_replicas, so its count cannot be 1/)
  await run(stateful(3, 4))
  assert.match(await scale(2), /use at least 3/)
  assert.match(await refusalOf(stateful(1, 1)), /still has replicas of its state on 3 instances/)
  assert.is(await scale(0), undefined)
  await w.apply({ service: { shop: stateful(1, 0) } })
  assert.match(await scale(1), /still has replicas/)
  await run(stateful(1, 3))
  assert.is(await scale(1), undefined)
})

test('a failed update keeps the instances that it has added to the state', async () => {
  await run(stateful(1, 1))
  isReady = false
  await w.apply({ service: { shop: stateful(3, 3) } })
  await w.until(async () => (await w.service('shop')).version === 1)
  isReady = true
  await w.reaches('shop', 'running')
  assert.equal(
    nodes().map(({ env }) => env.MESETA_STATE_REPLICAS),
    ['shop-0', 'shop-0', 'shop-0'],
  )
  assert.is(await scale(1), undefined)
})

test('the scheduler refuses a module that was not sent', async () => {
  assert.match(await refusalOf({ module: './shop.mjs' }), /not in its files: use "meseta apply"/)
})

test.run()
