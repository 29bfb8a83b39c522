/** A restore of a service's data can fail without harm, on a whole cluster in memory. */
import { isDeepStrictEqual } from 'node:util'
import { stream } from '../../src/adapters/memory/seeded-random.ts'
import { matchVolumes } from '../../src/backup/data/storage.ts'
import { type Contents, hosts, RestoringCluster } from '../support/restoring.ts'
import { testSeed } from '../support/seed.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('restores of data')
const slow = { timeoutMs: 240_000 }
const runs = 16

const common = { command: 'sleep infinity', cpus: 0.1, update: { healthy_after: 1 } }
const dump = { dump: 'dump', restore: 'load' }
const faults = [
  'none',
  'kill',
  'cancel',
  'scheduler',
  'master',
  'agent',
  'power',
  'rename',
] as const

async function started(fields: object, seed?: number): Promise<RestoringCluster> {
  const cluster = await RestoringCluster.start(seed)
  await cluster.w.apply({ service: { db: { ...common, storage: 10, ...fields } } })
  await cluster.settle()
  return cluster
}

/** Does what the command does, and pauses between its calls. Returns whether it has committed. */
async function* restoring(cluster: RestoringCluster, source: string, backup: Contents[]) {
  const { id } = (await cluster.call('START_RESTORE', { source })).restore
  yield id
  const keys = (await cluster.volumes()).map(({ key }) => key)
  for (const [index, saved] of source === 'storage' ? backup.entries() : []) {
    const own = keys.flatMap((key) => (key.startsWith(`${index}/`) ? key.slice(2) : []))
    const { folders } = matchVolumes(Object.keys(saved), own)
    const files = Object.fromEntries(Array.from(folders, ([from, to]) => [to, saved[from]]))
    const volumes = Object.fromEntries(Object.keys(files).map((folder) => [folder, 0]))
    const data = Buffer.from(JSON.stringify({ isFinal: true, files })).toString('base64')
    let { transfer } = await cluster.call('START_TRANSFER', {
      kind: 'restore',
      index,
      volumes,
      restore: id,
    })
    while (transfer !== undefined && transfer.phase !== 'ended') {
      yield id
      await cluster.w.world.advance(60)
      transfer = (await cluster.call('CONTINUE_TRANSFER', { id: transfer.id, piece: 0, data }))
        .transfer
    }
    if (transfer === undefined || transfer.failure) return void (await cluster.step(id, 'revert'))
  }
  for (let phase = ''; phase !== 'switched'; yield id) {
    phase = (await cluster.step(id, 'switch')).phase
    if (phase.startsWith('revert')) return
    await cluster.w.world.advance(60)
  }
  if (source !== 'storage') {
    if ((await cluster.step(id, 'load')).phase !== 'loading') return
    for (const key of keys) {
      await cluster.write('loaded', [key])
      yield id
      if ((await cluster.step(id)).phase !== 'loading') return
    }
  }
  return (await cluster.step(id, 'commit')).phase === 'committed'
}

/** Resolves with the fault, and with whether the service has got the data of the backup. */
async function runOnce(seed: number): Promise<string> {
  const random = stream(seed, 'restore')
  const below = (limit: number) => random.int(limit)
  const pick = <T>(all: readonly T[]) => all[below(all.length)] as T
  const kind = pick(['storage', 'storage', 'copy', 'empty', 'state'])
  const source = kind === 'copy' || kind === 'empty' ? 'dump' : kind
  const count = 1 + below(3)
  const before = {
    count,
    storage: { data: 10, logs: 10 },
    backup: { ...dump, empty: kind === 'empty' },
  }
  const cluster = await started(before, seed)
  const { w } = cluster
  await cluster.write('saved')
  const backup: Contents[] = []
  for (let index = 0; index < count; index++) backup.push(await cluster.save(index))

  const changes = [
    { storage: { data: 10, logs: 10, more: 10 } },
    { storage: { data: 20, logs: 10 } },
    { count: count + 1 },
    { env: { PASSWORD: 'second' } },
  ].filter(() => below(3) === 0)
  await w.apply({ service: { db: Object.assign({ ...common, ...before }, ...changes) } })
  await cluster.settle()
  await cluster.write('later')
  const old = await cluster.contents()
  const wanted = Object.fromEntries(
    Object.entries(old).map(([key, files]) => {
      if (source === 'storage') return [key, backup[Number(key[0])]?.[key.slice(2)] ?? files]
      return [key, [...(kind === 'empty' ? [] : files), 'loaded'].sort()]
    }),
  )

  const fault = faults[seed % faults.length]
  const host = pick(hosts)
  const { disk } = w.world.ports(host)
  const rename = disk.rename
  let renames = fault === 'rename' ? 1 + below(8) : -1
  disk.rename = (from, to) =>
    from.startsWith('/a/volumes/') && --renames === 0
      ? new Promise(() => {})
      : rename.call(disk, from, to)
  const restart = async (node: string, losesPower = false) => {
    await w.crash(node)
    if (losesPower) w.world.ports(node).crashHost()
    await w.world.advance(pick([0, 3000, 25_000]))
    await w.boot(node)
  }
  const command = restoring(cluster, source, backup)
  const at = below(5 + 3 * count)
  let isCommitted = false
  for (let step = 0; ; step++) {
    const next = await command.next()
    isCommitted = next.value === true
    if (next.done) break
    assert.ok(step < 2000, `seed ${seed}: the restore does not end`)
    if (renames === 0) {
      renames = -1
      await restart(host, below(2) === 0)
    }
    if (step !== at) continue
    if (fault === 'kill') break
    if (fault === 'cancel') await cluster.step(next.value, 'revert')
    if (fault === 'scheduler' || fault === 'master') await restart(fault === 'master' ? 'm' : 's1')
    if (fault === 'agent' || fault === 'power') await restart(host, fault === 'power')
  }
  disk.rename = rename
  if (renames === 0) await restart(host)
  // The revert itself may be interrupted too.
  if (fault !== 'none' && below(3) === 0) {
    await w.world.advance(below(400))
    await restart(pick(['s1', host]))
  }
  await w.world.advance(45_000)
  await cluster.settle()

  const about = `seed ${seed}: ${kind}, ${fault} at step ${at}`
  assert.equal(await cluster.contents(), isCommitted ? wanted : old, about)
  assert.ok(isCommitted || fault !== 'none', about)
  const { replaced = [] } = await w.service('db')
  assert.is(replaced.length, Number(isCommitted), about)
  const left = await cluster.snapshots()
  assert.ok(
    left.every((name) => isCommitted && name.endsWith('-replaced')),
    `${about}: ${left}`,
  )
  if (isCommitted) {
    await cluster.step(await cluster.switchTo('replaced'), 'commit')
    assert.equal(await cluster.contents(), old, about)
  }
  assert.not.ok(isDeepStrictEqual(old, wanted))
  await w.stop()
  return isCommitted ? 'new' : 'old'
}

test(
  'whenever a restore fails, the service has all of its old data or all of the new',
  slow,
  async () => {
    const outcomes = new Set<string>()
    for (let run = 0; run < runs; run++) outcomes.add(await runOnce(testSeed * runs + run))
    assert.equal([...outcomes].sort(), ['new', 'old'])
  },
)

test('the three replaced contents of most value can come back, and go with their volumes', async () => {
  const cluster = await started({ backup: { ...dump, empty: true } })
  const numbers = async () => (await cluster.w.service('db')).replaced?.map(({ number }) => number)
  for (const file of ['one', 'two', 'three', 'four']) {
    await cluster.write(file)
    await cluster.w.world.advance(file === 'three' ? 0 : 10_000)
    await cluster.step(await cluster.switchTo('dump'), 'commit')
  }
  assert.equal(await numbers(), [1, 2, 4])
  await cluster.step(await cluster.switchTo('replaced', { number: 2 }), 'revert')
  await cluster.settle()
  assert.equal([await cluster.contents(), await numbers()], [{ '0/data': [] }, [1, 2, 4]])
  await cluster.step(await cluster.switchTo('replaced', { number: 2 }), 'commit')
  assert.equal([await cluster.contents(), await numbers()], [{ '0/data': ['two'] }, [1, 4, 5]])
  await cluster.call('DISCARD_REPLACED_DATA', { number: 4 })
  await cluster.w.until(async () => (await cluster.snapshots()).length === 2)

  await cluster.call('SCALE_SERVICE', { count: 0 })
  await cluster.w.world.advance(10_000)
  const { agents } = (await cluster.w.request('meseta.master.call', { type: 'GET_AGENTS' }))
    .get_agents
  await cluster.call('FORGET_STORAGE')
  for (const { agent_info, total_resources } of agents) {
    const volumes = total_resources.filter(({ disk }) => disk?.persistence)
    const destroy_volumes = { agent_id: agent_info.id, volumes }
    await cluster.w.request('meseta.master.call', { type: 'DESTROY_VOLUMES', destroy_volumes })
  }
  await cluster.w.until(async () => (await cluster.snapshots()).length === 0)
  assert.is(await numbers(), undefined)
  await cluster.w.stop()
})

test('a copy into which nothing was loaded keeps the writes that it has got', async () => {
  const cluster = await started({ backup: dump })
  await cluster.switchTo('dump')
  await cluster.write('acknowledged')
  await cluster.w.world.advance(30_000)
  await cluster.settle()
  assert.equal(
    [await cluster.contents(), await cluster.snapshots()],
    [{ '0/data': ['acknowledged'] }, []],
  )
  await cluster.w.stop()
})

test('a state without a quorum gets empty replicas, and its other volumes stay', async () => {
  const cluster = await started({ count: 2, storage: { data: 10, logs: 10 } })
  await cluster.write('old')
  const old = await cluster.contents()
  const emptied = { ...old, '0/data': [], '1/data': [] }
  await cluster.step(await cluster.switchTo('state', { empty: true }), 'revert')
  await cluster.settle()
  assert.equal(await cluster.contents(), old)
  await cluster.step(await cluster.switchTo('state', { empty: true }), 'commit')
  await cluster.settle()
  assert.equal(await cluster.contents(), emptied)
  await cluster.step(await cluster.switchTo('replaced'), 'commit')
  assert.equal(await cluster.contents(), old)
  await cluster.w.stop()
})

test('without room for a copy, a dump is restored in place, and no instance stops', async () => {
  const cluster = await started({ backup: dump })
  const instances = await cluster.w.instances('db')
  cluster.obstacle = 'the disk is full'
  const { in_place, notes } = await cluster.step(await cluster.switchTo('dump'))
  assert.ok(in_place)
  assert.match(notes[0], /^warning: it is restored in place.*the disk is full/)
  assert.equal(await cluster.w.instances('db'), instances)
  await cluster.w.stop()
})

test('storage that another service writes to is neither emptied nor taken back', async () => {
  const shared = { name: 'media', size: 10 }
  const cluster = await started({ storage: { data: 10, shared }, backup: { ...dump, empty: true } })
  await cluster.w.apply(
    { service: { web: { ...common, storage: { shared } } } },
    { share_data: true },
  )
  await cluster.w.reaches('web', 'running')
  const instances = await cluster.w.instances('web')
  const { notes } = await cluster.step(await cluster.switchTo('dump'))
  assert.match(notes[0], 'the storage media is not set aside, because web writes to it too')
  const kinds = (await cluster.snapshots()).map((name) => name.split('-').at(-1))
  assert.equal([await cluster.w.instances('web'), kinds], [instances, ['replaced', 'reserve']])
  await cluster.w.stop()
})

test('while data is on trial, it gets no traffic, and nothing copies or moves it', async () => {
  const cluster = await started({ backup: dump, ports: ['http'], route: { listen: 8080 } })
  const targets = async () =>
    (await cluster.w.call({ type: 'GET_ROUTES' })).get_routes.routes[0].targets.length
  const id = await cluster.switchTo('dump')
  await cluster.w.world.advance(5000)
  const { available, unrestored } = await cluster.w.service('db')
  assert.equal([available, await targets(), unrestored], [1, 0, [{ index: 0 }]])
  const [listed] = (await cluster.w.call({ type: 'GET_SERVICES' })).get_services.services
  assert.equal([listed.unrestored, listed.reason], [undefined, 'its data is being restored'])
  await cluster.step(id)
  for (const [type, fields] of [
    ['START_TRANSFER', { kind: 'move', index: 0 }],
    ['START_TRANSFER', { kind: 'save_running', index: 0 }],
    ['START_RESTORE', { source: 'dump' }],
  ] as const)
    assert.match((await cluster.call(type, fields)).error.message, 'restore of db is under way')
  await cluster.step(id, 'commit')
  await cluster.w.until(async () => (await targets()) === 1)
  await cluster.w.stop()
})

test('an undo stops nothing while a host with its data is away', async () => {
  const cluster = await started({ backup: dump })
  await cluster.step(await cluster.switchTo('dump'), 'commit')
  await cluster.settle()
  await cluster.w.crash((await cluster.w.instances('db'))[0].hostname)
  const { id } = (await cluster.call('START_RESTORE', { source: 'replaced' })).restore
  await cluster.w.until(async () => (await cluster.step(id, 'switch')).failure)
  const { phase, failure } = await cluster.step(id)
  assert.equal([phase, (await cluster.w.service('db')).unrestored], ['reverted', undefined])
  assert.match(failure, 'does not answer')
  await cluster.w.stop()
})

for (const source of ['dump', 'state'])
  test(`after a move, no undo of a ${source} mixes two moments unasked`, async () => {
    const cluster = await started({ count: 2, backup: dump })
    await cluster.step(await cluster.switchTo(source), 'commit')
    await cluster.settle()
    const { id } = (await cluster.call('START_TRANSFER', { kind: 'move', index: 1 })).transfer
    await cluster.w.until(
      async () => (await cluster.call('CONTINUE_TRANSFER', { id })).transfer.phase === 'ended',
    )
    const { restore, error } = await cluster.call('START_RESTORE', { source: 'replaced' })
    if (source === 'state') {
      assert.equal([error.code, (await cluster.w.service('db')).replaced], ['NOT_FOUND', undefined])
      await cluster.w.until(async () => (await cluster.snapshots()).length === 0)
    } else {
      await cluster.w.until(async () => (await cluster.step(restore.id, 'switch')).failure)
      assert.match((await cluster.step(restore.id)).failure, /instance 1 of db .* --force/)
      await cluster.switchTo('replaced', { partial: true })
    }
    await cluster.w.stop()
  })

test.run()
