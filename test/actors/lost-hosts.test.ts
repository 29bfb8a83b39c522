/** Hosts that are given up and return, on a whole cluster in memory. */
import { restoreData } from '../../src/backup/data/restore/index.ts'
import { InstanceWatch } from '../../src/backup/data/restore/instances.ts'
import { CommandError } from '../../src/base/command-error.ts'
import { keptDataNote } from '../../src/cli/commands/service/storage.ts'
import { clientOf } from '../../src/cluster/connection.ts'
import { orphanNotices } from '../../src/health/unused-volumes.ts'
import { findOrphanedVolumes } from '../../src/submit/unused-volumes.ts'
import { Hosts } from '../simulation/workloads/loss-hosts.ts'
import { quotaConfig } from '../support/allocation.ts'
import { RestoringCluster } from '../support/restoring.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('lost hosts')
const slow = { timeoutMs: 120_000 }

const backup = { dump: 'dump', restore: 'load', empty: true }
const db = {
  command: 'sleep infinity',
  cpus: 0.1,
  storage: 10,
  update: { healthy_after: 1 },
  backup,
}

/** The first instance has the file `today`. */
async function started(fields: object = {}) {
  const cluster = await RestoringCluster.start()
  await cluster.w.apply({ service: { db: { ...db, ...fields } } })
  await cluster.settle()
  await cluster.write('today')
  const { homes } = await cluster.call('GET_STORAGE')
  const hosts = new Hosts(cluster)
  const { id, hostname: host, volumes } = homes[0]
  return {
    cluster,
    hosts,
    host,
    id,
    volume: Object.keys(volumes)[0],
    async connect() {
      const { world } = cluster.w
      const transport = world.broker.transport('admin')
      const connection = await world.run(transport.connect({ name: 'command' }))
      return clientOf(connection, 'meseta', 5000, world.ports('admin'))
    },
    async lose() {
      await hosts.powerOff(host)
      await hosts.giveUp(host)
    },
    /** Resolves when the first instance runs on provisional volumes. */
    async beginRestore(more: object = {}) {
      await cluster.call('MARK_RESTORE', { index: 0, phase: 'lost', homes: [id] })
      const start = () => cluster.call('START_PROVISIONAL_VOLUMES', { lost: [id], ...more })
      await cluster.w.until(async () => (await start())?.error === undefined)
      await cluster.w.reaches('db', 'running')
    },
    async end() {
      for (const name of ['a1', 'a2']) cluster.w.world.ports(name).processes.crash()
      for (const node of [...cluster.w.nodes.keys()]) await cluster.w.crash(node)
    },
  }
}

test(
  'a restore whose command dies leaves the instance waiting for its own data',
  slow,
  async () => {
    const { cluster, hosts, host, id, lose, beginRestore, end } = await started()
    await lose()
    await beginRestore()
    await cluster.w.crash('s1')
    await cluster.w.boot('s1')
    await cluster.w.world.advance(40_000)
    assert.equal(cluster.w.running(), [])
    const left = (await hosts.volumes()).map((each) => each.id)
    assert.equal(left, [`${id}-data`])

    await hosts.powerOn(host)
    await cluster.settle()
    assert.equal(await cluster.contents(), { '0/data': ['today'] })
    await end()
  },
)

test(
  'an agent that was given up ends without a crash, however slow its host is',
  slow,
  async () => {
    const { cluster, host, lose, end } = await started()
    const { world } = cluster.w
    await lose()
    // A long turn ends the slice of the run queue, so the store closes before the agent's children are done.
    const { monotonic } = world.clock
    let spentMs = 0
    world.clock.monotonic = () => {
      spentMs += 0.6
      return monotonic() + spentMs
    }
    await cluster.w.boot(host)
    await world.advance(20_000)
    const worst = world.troubles(host).filter(({ level }) => level !== 'warn')
    assert.equal(
      worst.map(({ message }) => message),
      ['the master shut this agent down: the agent was marked as gone'],
    )
    await end()
  },
)

test('the data on provisional volumes cannot be accepted', slow, async () => {
  const { cluster, lose, beginRestore, end } = await started()
  await lose()
  await beginRestore()
  const { error } = await cluster.call('MARK_RESTORE', { phase: 'done' })
  assert.match(error.message, 'provisional volumes, which are deleted unless its restore finishes')
  assert.is((await cluster.w.service('db')).unrestored.length, 1)
  await end()
})

test('a service that is removed during a restore keeps its lost data', slow, async () => {
  const { cluster, hosts, host, id, volume, lose, beginRestore, connect, end } = await started()
  const { world } = cluster.w
  const client = await connect()
  const notices = async () => {
    const { agents } = (await hosts.master('GET_AGENTS')).get_agents
    return orphanNotices(await world.run(findOrphanedVolumes(client, agents, [])))
  }
  await lose()
  await beginRestore()
  await cluster.call('REMOVE_SERVICE')
  const note = await world.run(keptDataNote(client, 'db'))
  assert.match(
    note,
    new RegExp(`stays on ${host}\\..*\\n.* no agent has ${volume} now.*newer`),
    note,
  )
  assert.not.match(note, 'also has', note)
  await world.advance(30_000)
  assert.is((await cluster.call('GET_STORAGE')).homes[0].id, id)
  assert.equal(await notices(), [])

  await hosts.powerOn(host)
  const [{ cause, next }, ...others] = await notices()
  assert.is(cause, `the volume ${volume} of the removed service db has come back on ${host}`)
  assert.match(next, /newer data than a backup.*apply db again/)
  assert.equal(others, [])
  await cluster.w.apply({ service: { db } })
  await cluster.settle()
  assert.equal(await cluster.contents(), { '0/data': ['today'] })
  await world.run(client.close())
  await end()
})

test('a wipe right after such a removal leaves no provisional volume', slow, async () => {
  const { cluster, hosts, id, volume, lose, beginRestore, end } = await started()
  await lose()
  await beginRestore()
  await cluster.call('REMOVE_SERVICE')
  assert.is((await cluster.call('FORGET_STORAGE')).homes[0].id, id)
  await cluster.w.world.advance(30_000)
  assert.equal(
    (await hosts.volumes()).map((each) => each.id),
    [volume],
  )
  await end()
})

test('an instance whose host is given up says so at once', slow, async () => {
  const { cluster, host, lose, end } = await started()
  await lose()
  await cluster.w.until(async () => (await cluster.w.service('db')).available === 0)
  for (let look = 0; look < 20; look++) {
    await cluster.w.world.advance(200)
    const { reasons = [] } = await cluster.w.service('db')
    const absent = reasons.find(({ code }) => code === 'DATA_UNREACHABLE')
    assert.is(absent?.host, host, `look ${look}: ${JSON.stringify(reasons)}`)
    assert.not.ok(reasons.some(({ code }) => code === 'NO_ROOM'))
  }
  await end()
})

test(
  'after an adopt, no volume is compared with the backup of an earlier restore',
  slow,
  async () => {
    const { cluster, hosts, host, volume, lose, beginRestore, end } = await started()
    const unused = async () => (await cluster.w.service('db')).unused_volumes ?? []
    await lose()
    await beginRestore()
    await cluster.step(await cluster.switchTo('dump', { lost: [] }), 'commit')
    await cluster.call('MARK_RESTORE', { index: 0, phase: 'done', saved: 1 })
    await hosts.powerOn(host)
    await cluster.w.until(async () => (await unused())[0]?.backup_age_ms > 0)
    await cluster.call('START_TRANSFER', { kind: 'adopt', index: 0, volume })
    await cluster.w.until(async () => (await cluster.w.instances('db'))[0]?.hostname === host)
    await cluster.w.until(async () => (await unused()).length > 0)
    const [{ superseded, backup_age_ms }] = await unused()
    assert.equal([superseded, backup_age_ms], [true, undefined])
    await end()
  },
)

test('a restore that waits at a limit names the volumes that count in it', slow, async () => {
  const { cluster, connect, end } = await started()
  const { w } = cluster
  const client = await connect()
  await w.apply({ service: { 'shop/a': db, 'shop/old': db } })
  for (const name of ['shop/a', 'shop/old']) await w.reaches(name, 'running')
  await cluster.call('REMOVE_SERVICE', { name: 'shop/old' })
  await w.world.advance(10_000)
  const update_quota = { force: true, quota_configs: [quotaConfig('shop', '', 'cpus:0.2')] }
  await w.request('meseta.master.call', { type: 'UPDATE_QUOTA', update_quota })
  await w.apply({ service: { 'shop/copy': db } })
  const said: string[] = []
  const stop = new AbortController()
  const note = (line: string) => said.push(line)
  const restorer = { client, clock: w.world.clock, service: 'shop/copy', signal: stop.signal, note }
  const waiting = new InstanceWatch(restorer)
    .awaitServers([0], { patienceMs: () => 0, isOnTrial: false })
    .catch(() => {})
  await w.world.advance(20_000)
  stop.abort()
  await w.world.run(waiting)
  const text = said.join('\n')
  assert.match(text, /quota of shop.*\n.*\nIn use: shop~a-0-\S+ on a\d \(10 MB\)\.\n/, text)
  assert.match(text, /Not in use: shop~old-0-\S+ on a\d \(10 MB\)\. .*newer data/, text)
  await w.world.run(client.close())
  await end()
})

test('the provisional data of a killed restore does not become replaced data', slow, async () => {
  const { cluster, lose, beginRestore, end } = await started()
  await lose()
  await beginRestore()
  await cluster.step(await cluster.switchTo('dump', { lost: [] }), 'load')
  const repeat = () => cluster.call('START_RESTORE', { source: 'dump', lost: [] })
  let answer = await repeat()
  for (; answer.error !== undefined; answer = await repeat()) await cluster.w.world.advance(1000)
  const { id } = answer.restore
  await cluster.w.until(async () => (await cluster.step(id, 'switch')).phase === 'switched')
  assert.is((await cluster.step(id, 'commit')).phase, 'committed')
  await cluster.settle()
  assert.is((await cluster.w.service('db')).replaced, undefined)

  await cluster.step(await cluster.switchTo('dump'), 'commit')
  assert.is((await cluster.w.service('db')).replaced.length, 1)
  await end()
})

test('a load that the returning host has ended is not blamed on its command', slow, async () => {
  const { cluster, hosts, host, lose, connect, end } = await started()
  const { world } = cluster.w
  await lose()
  const client = await connect()
  let failLoad: ((error: Error) => void) | undefined
  const load = () =>
    new Promise((_, reject) => {
      failLoad = reject
    })
  const contents = { check: async () => {}, load }
  const saved = { service: 'db', source: 'dump', index: 0 }
  const said: string[] = []
  const returned: string[] = []
  const note = (line: string) => said.push(line)
  const restoring = restoreData([{ name: 'data:db:0', saved, service: 'db', index: 0, contents }], {
    client,
    clock: world.clock,
    signal: new AbortController().signal,
    note,
    out: note,
    onReturned: (part) => returned.push(part),
  })
  await world.until(() => failLoad !== undefined, 120_000)
  await hosts.powerOn(host)
  // The load must fail before the command's next heartbeat.
  while ((await cluster.call('CONTINUE_PROVISIONAL_VOLUMES')).reverts.length === 0)
    await world.advance(10)
  failLoad(new CommandError('COMMAND_FAILED', 'its restore command exited with 2'))
  assert.equal([await world.run(restoring), returned], [['data:db:0'], ['data:db:0']])
  assert.match(said.at(-1), /its data on a\d has come back\n.* newer than the backup/, said.at(-1))
  await world.run(client.close())
  await cluster.settle()
  assert.equal(await cluster.contents(), { '0/data': ['today'] })
  await end()
})

test('a restore does not load into data that it has found lost', slow, async () => {
  const { cluster, id, end } = await started()
  const { restore } = await cluster.call('START_RESTORE', { source: 'dump', lost: [id] })
  await cluster.w.until(async () => (await cluster.step(restore.id, 'switch')).phase === 'reverted')
  assert.equal(await cluster.contents(), { '0/data': ['today'] })
  await end()
})

test('a forced restore goes on when the host returns, and its volume is named', slow, async () => {
  const { cluster, hosts, host, volume, lose, beginRestore, end } = await started()
  await lose()
  await beginRestore({ force: true })
  const id = await cluster.switchTo('dump', { lost: [] })
  await hosts.powerOn(host)
  await cluster.w.world.advance(3000)
  assert.is((await cluster.step(id, 'commit')).phase, 'committed')
  await cluster.w.world.advance(30_000)
  const { unrestored, unused_volumes } = await cluster.w.service('db')
  const [{ age_ms, ...unused }] = unused_volumes
  assert.equal([unrestored, unused], [undefined, { volume, hostname: host, index: 0 }])
  assert.ok(age_ms > 30_000)
  await end()
})

test(
  'adopt and wipe end the unfinished restore of their instance, and a move does not',
  slow,
  async () => {
    const { cluster, volume, end } = await started({ count: 2 })
    const marked = async () => (await cluster.w.service('db')).unrestored?.map(({ index }) => index)
    const transfer = async (fields: object) => {
      const { id } = (await cluster.call('START_TRANSFER', fields)).transfer
      const state = async () => (await cluster.call('CONTINUE_TRANSFER', { id })).transfer
      await cluster.w.until(async () => (await state()).phase === 'ended')
      assert.is((await state()).failure, undefined)
    }
    for (const index of [0, 1]) await cluster.call('MARK_RESTORE', { index, phase: 'lost' })
    await transfer({ kind: 'move', index: 1 })
    assert.equal(await marked(), [0, 1])
    await transfer({ kind: 'adopt', index: 0, volume })
    assert.equal(await marked(), [1])
    await cluster.call('SCALE_SERVICE', { count: 1 })
    await cluster.w.until(async () => (await cluster.w.instances('db')).length === 1)
    await cluster.call('FORGET_STORAGE', { index: 1, end_restore: true })
    assert.is(await marked(), undefined)
    await end()
  },
)

test(
  'a volume that was lost amid a restore is adopted with its former contents',
  slow,
  async () => {
    const { cluster, hosts, host, volume, lose, beginRestore, end } = await started()
    await cluster.step(await cluster.switchTo('dump'), 'load')
    await lose()
    await cluster.w.world.advance(30_000)
    await beginRestore()
    await cluster.step(await cluster.switchTo('dump', { lost: [] }), 'commit')
    await cluster.w.world.advance(150_000)
    await hosts.powerOn(host)
    await cluster.call('START_TRANSFER', { kind: 'adopt', index: 0, volume })
    await cluster.w.until(async () => (await cluster.w.instances('db'))[0]?.hostname === host)
    assert.equal(await cluster.contents(), { '0/data': ['today'] })
    await end()
  },
)

test('an update does not complete on a host that has lost power', slow, async () => {
  const { cluster, hosts, host, end } = await started()
  await cluster.w.apply({
    service: { db: { ...db, env: { A: '1' }, update: { healthy_after: 45 } } },
  })
  await cluster.w.until(async () => (await cluster.w.instances('db'))[0]?.version === 2)
  await cluster.w.world.advance(2000)
  await hosts.powerOff(host)
  await cluster.w.world.advance(50_000)
  await hosts.giveUp(host)
  await cluster.w.world.advance(5000)
  assert.is((await cluster.w.service('db')).state, 'updating')
  await hosts.powerOn(host)
  await cluster.w.reaches('db', 'running')
  assert.is((await cluster.w.service('db')).outcome.reason, 'done')
  await end()
})

test(
  'an agent with a full disk tells what fills it, and deletes ended sandboxes on request',
  slow,
  async () => {
    const { cluster, hosts, host, end } = await started()
    const { w } = cluster
    const { disk } = w.world.ports(host)
    const [{ id }] = (await hosts.agents()).filter((each) => each.host === host)
    const sandboxOf = async () => {
      const frameworks = `/a/slaves/${id}/frameworks`
      const [framework] = await w.world.run(disk.list(frameworks))
      const [{ task_id }] = await w.instances('db')
      return `${frameworks}/${framework}/executors/${task_id}/runs/latest`
    }
    const ended = await sandboxOf()
    await w.world.run(disk.writeFile(`${ended}/large`, new Uint8Array(3 * 2 ** 20)))
    await cluster.call('RESTART_SERVICE')
    await cluster.settle()
    const space = disk.space
    // As for the sandboxes that a team keeps in any case, the collector sees no reason to act.
    disk.space = async () => ({ total: 2 ** 40, free: 2 ** 39, freeInodes: 0 })
    const contents = async () =>
      (await hosts.master('GET_AGENT_HEALTH')).get_agent_health.agents[0]?.full_disk?.contents
    await w.until(contents)
    assert.is(Math.round((await contents()).ended_sandboxes / 2 ** 20), 3)

    disk.space = space
    disk.setCapacity(2 ** 30)
    const call = { type: 'PRUNE_IMAGES', ended_sandboxes: true }
    const { freed_sandbox_bytes } = await w.request(`meseta.agent.${id}.call`, call)
    assert.is(Math.round(freed_sandbox_bytes / 2 ** 20), 3)
    const exists = async (path: string) => (await w.world.run(disk.stat(path))) !== undefined
    assert.equal(
      [await exists(`${ended}/large`), await exists(`${await sandboxOf()}/stdout`)],
      [false, true],
    )
    await end()
  },
)

test.run()
