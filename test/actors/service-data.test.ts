/** With the defaults, no change of a service loses its data or runs the wrong program on it. */
import { networkMountsIn } from '../../actors/agent/operator/network-mounts.ts'
import { service } from '../../src/workloads/spec.ts'
import { assert, suite } from '../support/suite.ts'
import { WorkWorld } from '../support/work-world.ts'

const test = suite('the data of services')

const update = { healthy_after: 1, failures: 2 }
const db = (more = {}) => ({ service: { db: { command: 'sleep infinity', update, ...more } } })
const named = { storage: { data: { name: 'db', size: '10MB' } } }
const ofHost = { volumes: ['/srv/db:data'] }

async function cluster(work, options = {}) {
  const w = await WorkWorld.start(options)
  for (const name of ['a1', 'a2'])
    await w.world.run(w.world.ports(name).disk.makeDirectory('/srv/db'))
  await w.apply(work)
  await w.reaches('db', 'running')
  return w
}

async function refusalOf(w, work, consent = {}) {
  const { error } = await w.call({ type: 'APPLY_WORK', apply_work: { work, ...consent } })
  return error?.message ?? 'accepted'
}

async function hostsOf(w) {
  const all = await w.instances('db')
  return all.flatMap(({ state, hostname }) => (state === 'available' ? hostname : []))
}

/** The most instances that ran at once during an update. */
async function mostAtOnce(fields) {
  const w = await cluster(db(fields))
  await w.apply(db({ ...fields, env: { NEW: '1' } }))
  let most = 0
  await w.until(async () => {
    most = Math.max(most, (await w.instances('db')).length)
    return (await w.service('db')).state === 'running'
  })
  await w.stop()
  return most
}

const reader = { storage: { data: { ...named.storage.data, read_only: true } } }

for (const [kind, fields] of Object.entries({
  'named storage': named,
  'a path of the host': ofHost,
  'the storage of a sidecar': { sidecar: { side: { command: 'sleep infinity', ...named } } },
})) {
  test(`an update starts no second writer on ${kind}`, async () => {
    assert.is(await mostAtOnce(fields), 1)
  })
}

test('instances overlap if they write to no common files, or if the document says so', async () => {
  assert.is(await mostAtOnce({}), 2)
  assert.is(await mostAtOnce({ ...named, update: { ...update, surge: 1 } }), 2)
  assert.is(service.read({ command: 'true', ...reader }).value.update.surge, 1)
  assert.is(service.read({ command: 'true', workdir: '/srv/db' }).value.update.surge, 0)
})

test('an instance waits for the host whose path it has written to, also after a removal', async () => {
  const w = await cluster(db(ofHost))
  const [host] = await hostsOf(w)
  await w.call({ type: 'REMOVE_SERVICE', remove_service: { name: 'db' } })
  await w.until(async () => w.running().length === 0)
  await w.crash(host)
  await w.crash('s1')
  await w.boot('s1')
  await w.until(async () => (await w.call({ type: 'GET_SERVICES' })) !== undefined)
  await w.apply(db(ofHost))
  await w.world.advance(300_000)
  assert.equal(w.running(), [])
  assert.match((await w.service('db')).reason, `must run on ${host}, with its data in /srv/db`)
  await w.boot(host)
  await w.reaches('db', 'running')
  assert.equal(await hostsOf(w), [host])
  await w.stop()
})

test('an instance on a lost host holds up no other, and moves once its document allows it', async () => {
  const w = await cluster(db({ ...ofHost, count: 2 }))
  const [lost, other] = await hostsOf(w)
  await w.crash(lost)
  await w.world.advance(300_000)
  assert.equal(await hostsOf(w), [other])
  await w.apply(db({ ...ofHost, count: 3 }))
  await w.until(async () => (await hostsOf(w)).length === 2)
  await w.apply(db({ ...ofHost, count: 3, place: { sticky: false } }))
  await w.until(async () => (await hostsOf(w)).length === 3)
  await w.stop()
})

test('an instance moves to the host that its document names', async () => {
  const w = await cluster(db({ ...ofHost, place: { on: { host: 'a1' } } }))
  await w.apply(db({ ...ofHost, place: { on: { host: 'a2' } }, env: { NEW: '1' } }))
  await w.until(async () => (await hostsOf(w)).join() === 'a2')
  await w.stop()
})

const mountinfo = `20 1 8:1 / / rw - ext4 /dev/sda1 rw
21 20 0:40 / /srv rw - nfs4 files:/srv rw
22 20 0:41 / /home rw - nfs4 files:/home rw
23 22 8:2 / /home/scratch rw - ext4 /dev/sda2 rw
`

test('an instance leaves a lost host if its path is on a network file system', async () => {
  assert.equal(networkMountsIn(mountinfo), ['/srv'])
  const w = await cluster(db())
  for (const name of ['a1', 'a2']) {
    const { disk } = w.world.ports(name)
    await w.world.run(disk.makeDirectory('/proc/self'))
    await w.world.run(disk.writeFile('/proc/self/mountinfo', Buffer.from(mountinfo)))
  }
  await w.apply(db(ofHost))
  await w.reaches('db', 'running')
  const [lost] = await hostsOf(w)
  await w.crash(lost)
  await w.until(async () => (await hostsOf(w)).some((host) => host !== lost), 300_000)
  await w.stop()
})

test('a document that leaves data behind needs consent, also after a removal', async () => {
  const w = await cluster(db({ storage: { data: '10MB' } }))
  const moved = db({ storage: { pgdata: '10MB' } })
  const refusal =
    /no longer gets its storage 'data'.*--leave-storage: the data then stays on its host$/
  assert.match(await refusalOf(w, moved), refusal)
  assert.match(await refusalOf(w, db()), refusal)
  await w.call({ type: 'REMOVE_SERVICE', remove_service: { name: 'db' } })
  assert.match(await refusalOf(w, moved), refusal)
  assert.is(await refusalOf(w, moved, { leave_storage: true }), 'accepted')
  await w.reaches('db', 'running')
  await w.stop()
})

test('a writer that would see other files of named storage needs consent, and a reader does not', async () => {
  const w = await cluster(db(named))
  const mount = (more) => ({ storage: { data: { ...named.storage.data, ...more } } })
  const job = (fields) => ({ job: { report: { command: 'true', ...fields } } })
  assert.match(await refusalOf(w, db(mount({ subpath: 'x' }))), 'no longer gets the storage db,')
  await w.apply(job(named))
  assert.match(await refusalOf(w, job(mount({ name: 'other' }))), 'job.report no longer gets')
  await w.apply(job(reader))
  assert.is(await refusalOf(w, job({})), 'accepted')
  await w.stop()
})

for (const [kind, fields] of Object.entries({ 'its own': { storage: '10MB' }, named })) {
  test(`a failed update starts no old version on ${kind} storage, until somebody asks`, async () => {
    const w = await cluster(db(fields))
    await w.apply(db({ ...fields, command: 'exit 1' }))
    await w.reaches('db', 'paused')
    await w.world.advance(120_000)
    assert.equal(w.running(), [])
    assert.match((await w.service('db')).reason, 'has run on its data')
    await w.call({ type: 'REVERT_SERVICE', revert_service: { name: 'db' } })
    await w.reaches('db', 'running')
    await w.stop()
  })
}

test('an instance that a paused update has not reached keeps the old version', async () => {
  const fields = { storage: '10MB', count: 2 }
  const w = await cluster(db(fields))
  await w.apply(db({ ...fields, command: 'exit 1' }))
  await w.reaches('db', 'paused')
  const old = async () => (await w.instances('db')).find(({ version }) => version === 1)
  const { task_id, hostname } = await old()
  const { processes } = w.world.ports(hostname)
  for (const { pid } of processes.running()) processes.kill(pid, 'SIGKILL')
  await w.until(async () => ![task_id, undefined].includes((await old())?.task_id))
  await w.stop()
})

for (const [why, change] of Object.entries({
  'the new version has never started': { cpus: 100, update: { ...update, deadline: 30 } },
  'the document says so': { command: 'exit 1', update: { ...update, on_failure: 'always-revert' } },
})) {
  test(`a failed update with storage is reverted if ${why}`, async () => {
    const w = await cluster(db({ storage: '10MB' }))
    await w.apply(db({ storage: '10MB', ...change }))
    await w.reaches('db', 'running')
    assert.is((await w.service('db')).version, 1)
    await w.stop()
  })
}

test('a command replaces only what a command has made, without a schedule or storage', async () => {
  const w = await cluster(db())
  const command = { from_command: true }
  const other = db({ env: { NEW: '1' } })
  assert.is(await refusalOf(w, db(), command), 'accepted')
  assert.match(await refusalOf(w, other, command), /may come from a document.*--overwrite/)
  assert.is(await refusalOf(w, other, { ...command, overwrite: true }), 'accepted')
  assert.is(await refusalOf(w, db({ storage: '10MB' }), command), 'accepted')
  assert.match(await refusalOf(w, other, command), 'has storage')

  const job = (more = {}) => ({ job: { backup: { command: 'true', ...more } } })
  await w.apply(job(), command)
  await w.apply(job({ schedule: '0 3 * * *' }), command)
  assert.match(await refusalOf(w, job(), command), 'has a schedule')
  await w.apply(job({ retries: 1 }))
  assert.match(await refusalOf(w, job(), command), 'may come from a document')
  await w.reaches('db', 'running')
  await w.stop()
})

test.run()
