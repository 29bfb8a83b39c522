/** `apply` of a project with a setup step, on a whole cluster in memory. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { systemHost } from '../../src/adapters/system/system-host.ts'
import { CommandError } from '../../src/base/command-error.ts'
import { dryRun } from '../../src/submit/applying.ts'
import { applyApplication, planApplication } from '../../src/submit/compose/deploying.ts'
import { findLocalAgents } from '../../src/submit/compose/local-agents.ts'
import { warnOfOtherImages } from '../../src/submit/compose/shared-images.ts'
import { contentsOf } from '../../src/submit/compose/survey.ts'
import { servicesToWipe } from '../../src/submit/removing.ts'
import { removalOfProject } from '../../src/workloads/import/compose/application/removal.ts'
import { work } from '../../src/workloads/spec.ts'
import { convert, load } from '../support/compose.ts'
import { assert, suite } from '../support/suite.ts'
import { WorkWorld } from '../support/work-world.ts'

const test = suite('apply with a setup step')

const program = (more: object = {}) => ({ command: 'sleep infinity', ...more })
const failing = program({ command: 'false' })

/**
 * The job `migrate` needs the last of the services, and each of those the one before.
 * @param onPause runs whenever the command waits
 */
async function apply(w: WorkWorld, service: object, onPause = async () => {}) {
  const documents = work.read({ service, job: { migrate: { command: 'true' } } }).value
  const names = [...Object.keys(service), 'migrate']
  const needs = new Map(names.map((name, index) => [name, names.slice(0, index).slice(-1)]))
  const none = new Map()
  const rest = { secrets: none, needsStarted: none, livePaths: [], orphans: [] }
  const master = ({ name }) => w.request('meseta.master.call', { type: name })
  await w.until(async () => (await master({ name: 'GET_AGENTS' }))?.get_agents?.agents.length > 0)
  const client = { subjects: {}, master, scheduler: { send: (call) => w.call(call) } }
  const notes: string[] = []
  const terminal = { note: (line: string) => void notes.push(line), out() {} }
  const now = () => w.world.clock.monotonic()
  const startMs = now()
  const pause = async () => {
    assert.ok(now() - startMs < 600_000, 'it still waits')
    await onPause()
    await w.world.advance(2000)
  }
  const changes = await dryRun(client, { documents, files: [] })
  const error = await applyApplication(client, { documents, changes, needs, ...rest }, terminal, {
    now,
    pause,
  }).then(
    () => undefined,
    (thrown) => thrown,
  )
  return { error, notes, seconds: (now() - startMs) / 1000 }
}

test('a silent agent of this machine makes no copy of a folder', async () => {
  const file = (keys: string) =>
    load({ 'compose.yaml': `services: { db: { image: db, ${keys} } }` })
  const project = file('volumes: ["./data:/data"]')
  const here = { hostname: systemHost.hostname }
  const find = (
    { agents = [], recovered_agents = [], absent = [], backMs = Infinity },
    of = project,
  ) => {
    let nowMs = 0
    const client = {
      master: async () => ({
        get_agents: { agents, recovered_agents },
        get_agent_health: { agents: absent },
      }),
      agent: async () =>
        nowMs < backMs ? Promise.reject(new CommandError('NO_RESPONDERS', '')) : { same: true },
    }
    const clock = { now: () => nowMs, pause: async (ms: number) => (nowMs += ms) }
    return findLocalAgents(client, of, { service: new Map(), job: new Map() }, clock).then(
      ({ localHosts }) => localHosts,
      ({ message }) => message,
    )
  }
  const agents = [{ agent_info: here, active: true }]
  for (const cluster of [
    { agents },
    { agents: [{ agent_info: here, active: false }] },
    { recovered_agents: [here] },
    { absent: [{ ...here, id: 'S1', state: 'unreachable' }] },
  ])
    assert.match(await find(cluster), /services.db.volumes.0 .*: the agent \S+ does not answer$/)
  assert.equal(await find({ agents, backMs: 5000 }), [here.hostname])
  assert.equal(await find({ agents }, file('init: true')), [])
  assert.equal(await find({ recovered_agents: [{ hostname: 'another-host' }] }), [])
})

test('it warns if a job and a service of one tag have different images', async () => {
  const image = 'docker://app'
  const documents = work.read({ service: { app: { image } }, job: { migrate: { image } } }).value
  const application = { documents, needs: new Map([['migrate', []]]), changes: [] }
  const notesOf = async (due: string[], newest: string) => {
    const send = async () => ({
      get_newest_images: { images: [{ name: image, digest: 'b', newest }] },
    })
    const notes: string[] = []
    const client = { subjects: {}, scheduler: { send } }
    await warnOfOtherImages(client, application, due, { note: (line) => void notes.push(line) })
    return notes.join()
  }
  assert.match(await notesOf(['migrate'], 'c'), /app keeps its old image.*pull_policy: always/)
  assert.is((await notesOf(['migrate'], 'b')) + (await notesOf([], 'c')), '')
})

test('it gives up on a dependency that keeps failing, and the next one gives it a new chance', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  for (const _ of ['first', 'next']) {
    const { error, seconds } = await apply(w, { db: failing })
    assert.is(error.code, 'START_FAILED', error.message)
    assert.match(error.message, /^service db keeps failing: .*\n.* not applied: migrate$/)
    assert.match(error.advice, /meseta service info db.*meseta service logs db/)
    assert.ok(seconds >= 60 && seconds < 90, `${seconds}`)
  }
  await w.stop()
})

test('it does not run the step if the update of its dependency is reverted', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  await w.apply({ service: { db: program() } })
  await w.reaches('db', 'running')
  const { error } = await apply(w, { db: failing })
  assert.match(error.message, /^service db has gone back to version 1: .*\n.* migrate$/)
  assert.is((await apply(w, { db: program() })).error, undefined)
  await w.stop()
})

test('it names the service that fails, if the dependency only waits for that one', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  const { error } = await apply(w, { db: failing, api: program({ after: ['db'] }) })
  assert.match(error.message, /^service db keeps failing/)
  await w.stop()
})

test('it gives up on a dependency that stays unhealthy', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  const health = { command: 'false', interval: 20, grace: 1, failures: 0 }
  const { error } = await apply(w, { db: program({ health }) })
  assert.match(error.message, /^service db has been unhealthy for 5 minutes/)
  await w.stop()
})

test('it gives up on a dependency that exits with 0, unless that has been healthy', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  const db = (command: string) => ({
    command: 'sleep 3',
    restart: 'on-failure',
    health: { command, interval: 1, failures: 0 },
  })
  const { error } = await apply(w, { db: db('false') })
  assert.match(error.message, /^service db has exited without passing its health check\n.*migrate$/)
  assert.is((await apply(w, { db: db('true') })).error, undefined)
  await w.stop()
})

test('it says how to start a service that stays ended', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  const db = { command: 'sleep 3', restart: 'on-failure' }
  await apply(w, { db })
  await w.until(async () => (await w.service('db')).completed === 1)
  assert.match((await apply(w, { db })).notes[0], /db has exited with 0.* service restart db$/)
  await w.stop()
})

test('it waits for a dependency that fails a few times and then comes up', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  const { error, notes } = await apply(w, { db: failing }, async () => {
    const { failures } = (await w.call({ type: 'GET_SERVICE', get_service: { name: 'db' } }))
      .get_service
    if (failures.length >= 4) await w.apply({ service: { db: program() } })
  })
  assert.is(error, undefined)
  assert.is(notes.at(-1), 'job migrate runs')
  await w.stop()
})

test("it shows the plan's warnings before it waits", async () => {
  const w = await WorkWorld.start({ agents: 1 })
  const db = program({ place: { same_host: 'shop' }, cpus: 5, ulimits: { nofile: -1 } })
  const { notes } = await apply(w, { db }, () => Promise.reject(new Error('interrupted')))
  const [last, ...earlier] = notes.toReversed()
  assert.match(earlier.join('\n'), /^warning: service db .* fs.nr_open .* at most 1048576/m)
  assert.match(earlier.join('\n'), /^warning: service db .* lacks cpus \(wants 5, 4 free\)/m)
  assert.match(last, /^job migrate waits for db/)
  await w.stop()
})

/** `web` waits for `migrate`, and one of them uses the secret. Resolves with what a command says. */
async function withSecret(w: WorkWorld, user: 'web' | 'migrate' | 'other') {
  for (const name of w.nodes.keys())
    await w.world.run(w.world.ports(name).disk.makeDirectory('/dev/shm'))
  const master = ({ name }) => w.request('meseta.master.call', { type: name })
  const send = async (call) => {
    const answer = await w.call(call)
    if (call.type === 'START_JOB') await w.world.advance(30_000)
    return answer
  }
  const client = { subjects: {}, master, scheduler: { send } }
  const of = (name: string) => (name === user ? { secrets: { PW: 'pw' } } : {})
  return async (run, value: string, { command = 'true', livePaths = [] } = {}) => {
    const service = { web: program(of('web')), other: program(of('other')) }
    const application = {
      documents: work.read({ service, job: { migrate: { command, retries: 0, ...of('migrate') } } })
        .value,
      needs: new Map(Object.entries({ other: [], migrate: [], web: ['migrate'] })),
      secrets: new Map([['pw', Buffer.from(value)]]),
      needsStarted: new Map(),
      livePaths,
      orphans: [],
    }
    const said: string[] = []
    const note = (line: string) => void said.push(line)
    const changes = await dryRun(client, { ...application, files: [] })
    await run(client, { ...application, changes }, { note, out() {}, err() {} }).catch((e) =>
      note(e.message),
    )
    await w.world.advance(30_000)
    return said.join('\n')
  }
}

for (const user of ['web', 'migrate', 'other'] as const) {
  const runs = user !== 'other'
  test(`a new secret of ${user} ${runs ? 'runs' : 'does not run'} the step again`, async () => {
    const w = await WorkWorld.start({ agents: 1 })
    const says = await withSecret(w, user)
    assert.not.match(await says(applyApplication, 'one'), 'warning')
    assert.is(/job migrate would run/.test(await says(planApplication, 'two')), runs)
    assert.is(/job migrate runs/.test(await says(applyApplication, 'two')), runs)
    assert.is(await says(applyApplication, 'two'), '')
    await w.stop()
  })
}

test('it says that a new secret reaches a service although its step fails', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  const says = await withSecret(w, 'web')
  await says(applyApplication, 'one')
  const warning = /service web restarts with its new secret at once, even if job migrate fails/
  assert.match(await says(planApplication, 'two'), warning)
  const said = await says(applyApplication, 'two', { command: 'false' })
  assert.match(said, warning)
  assert.match(said, /not applied: web\nThe new secrets still reach: web$/)
  await w.stop()
})

test('it names a folder that it creates', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  const says = await withSecret(w, 'web')
  const parent = mkdtempSync(join(tmpdir(), 'meseta-'))
  const said = await says(applyApplication, 'one', { livePaths: [join(parent, 'data')] })
  rmSync(parent, { recursive: true })
  assert.match(said, /^folder .*data was missing on this machine, and starts empty/)
  await w.stop()
})

test('a removal wipes no own storage of a volume that is external or has left the file', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  const yaml = `services: { db: { image: app, deploy: { mode: global }, volumes: ["live:/v"] } }
volumes: { live: }`
  // These agents run no images, so the storage is a directory of the sandbox.
  const labels = { ...(await convert(yaml)).db.labels, 'compose.volume.v': 'live' }
  await w.apply({
    role: 'myshop',
    service: { db: program({ labels, storage: { v: 10 } }) },
  })
  await w.reaches('myshop/db', 'running')
  const send = async (call) => {
    const answer = await w.call(call)
    if (answer.error) throw new CommandError(answer.error.code, answer.error.message)
    return answer
  }
  const client = { subjects: {}, scheduler: { send } }
  const notes: string[] = []
  const terminal = { note: (line: string) => void notes.push(line) }
  const removalOf = async (project) =>
    removalOfProject(project, await contentsOf(client, project), { removesOrphans: true }, terminal)
  const wiped = async (file: string) =>
    servicesToWipe(client, await removalOf(load({ 'compose.yaml': file })), terminal)
  const check = async () => {
    assert.equal(await wiped(yaml), ['myshop/db'])
    assert.equal(await wiped(yaml.replace('live: }', 'live: { external: true } }')), [])
    assert.equal(await wiped('services: { db: { image: app } }'), [])
    assert.equal(await wiped(yaml.replaceAll('live', 'scratch')), [])
    assert.match(notes.at(-1), /data of myshop.db stays.* meseta service wipe myshop.db/)
  }
  await check()
  assert.equal(await wiped('services: { pg: { image: app } }'), [])
  assert.match(notes.join(), 'myshop/db has its data at v for itself')
  await w.call({ type: 'REMOVE_SERVICE', remove_service: { name: 'myshop/db' } })
  await check()
  await w.stop()
})

test.run()
