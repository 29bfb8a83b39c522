/** Data that passes from one service to another, on a whole cluster in memory. */
import { assert, suite } from '../support/suite.ts'
import { WorkWorld } from '../support/work-world.ts'

const test = suite('the handover of storage and paths')

const idle = { command: 'sleep infinity', kill_grace: '10m', update: { healthy_after: '1s' } }
const writing = (name: string) => ({
  command: `write ${name}`,
  storage: { data: { name, size: '10MB' } },
})
const db = (name: string) => ({ ...idle, ...writing(name) })

/** Runs the services. A writer takes a minute to stop, and `finish` checks that it was always alone. */
async function start(service: object, options = {}) {
  const w = await WorkWorld.start({ agents: 1, ...options })
  const overlaps: string[] = []
  for (const name of ['v', 'w']) {
    for (const { disk } of [w.world.ports('a1'), w.world.ports('a2')])
      await w.world.run(disk.makeDirectory(`/srv/${name}`))
    let writers = 0
    w.world.ports('a1').processes.script(({ args }) => args.at(-1) === `write ${name}`, {
      onTerminate: { afterMs: 60_000, exitCode: 0 },
      program() {
        if (++writers > 1) overlaps.push(name)
        return () => void writers--
      },
    })
  }
  await w.apply({ service })
  for (const name of Object.keys(service)) await w.reaches(name, 'running')
  return {
    w,
    remove: (name: string) => w.call({ type: 'REMOVE_SERVICE', remove_service: { name } }),
    says: (name: string, pattern: RegExp) =>
      w.until(async () => pattern.test((await w.service(name)).reason ?? ''), 300_000),
    async finish(...names: string[]) {
      for (const name of names) await w.reaches(name, 'running', 200_000)
      assert.equal(overlaps, [])
      await w.stop()
    },
  }
}

for (const next of ['old', 'renamed'])
  test(`the service "${next}" waits for the task of a removed one, also under a new leader`, async () => {
    const { w, remove, says, finish } = await start({ old: db('v') }, { schedulers: 3 })
    await remove('old')
    await w.apply({ service: { [next]: db('v') } })
    await says(next, /^waits for the task old\S+ on a1 to end, which still has the storage v$/)
    await w.crash(w.leaders()[0] ?? '')
    await w.until(async () => (await w.call({ type: 'GET_SERVICES' })) !== undefined)
    await finish(next)
  })

test('it waits for the task of a removed job', async () => {
  const { w, finish } = await start({ other: idle })
  await w.apply({ job: { load: { ...writing('v'), kill_grace: '10m' } } })
  await w.call({ type: 'START_JOB', start_job: { name: 'load' } })
  await w.until(async () => w.running().length === 2)
  await w.call({ type: 'REMOVE_JOB', remove_job: { name: 'load' } })
  await w.apply({ service: { next: db('v') } })
  await finish('next')
})

test('it waits for a task that was removed while its agent was away', async () => {
  const master = { agent_reregister_timeout_ms: 20_000 }
  const { w, remove, says, finish } = await start({ old: db('v') }, { master })
  await w.crash('a1')
  await remove('old')
  await w.apply({ service: { next: db('v') } })
  await says('next', /still has the storage v. If the host is lost, run "meseta agent gone/)
  await w.boot('a1')
  await finish('next')
})

test('it stops waiting when that agent is gone', async () => {
  const { w, remove, says, finish } = await start({ old: db('v') })
  const [{ agent_id: value }] = await w.instances('old')
  await w.crash('a1')
  await remove('old')
  await w.apply({ service: { next: db('v') } })
  const mark_agent_gone = { agent_id: { value } }
  await w.request('meseta.master.call', { type: 'MARK_AGENT_GONE', mark_agent_gone })
  await says('next', /If the data is lost, restore it/)
  await finish()
})

const updates = {
  'gets other storage': [{ a: db('v') }, { a: db('w'), b: db('v') }],
  'loses the sidecar that had it': [
    { a: { ...idle, sidecar: { b: writing('v') } } },
    { a: idle, b: db('v') },
  ],
  'swaps storage with it': [
    { a: db('v'), b: db('w') },
    { a: db('w'), b: db('v') },
  ],
  'now starts after it': [{ a: db('v') }, { a: { ...idle, after: ['b'] }, b: db('v') }],
}
for (const [what, [before, after]] of Object.entries(updates))
  test(`it waits for the old version of a service that ${what}`, async () => {
    const { w, finish } = await start(before)
    await w.apply({ service: after }, { leave_storage: true })
    await finish('b', 'a')
  })

const onPath = (name: string) => ({
  ...idle,
  command: `write ${name}`,
  volumes: [`/srv/${name}:data`],
})

for (const [what, writer] of Object.entries({ storage: db('v'), path: onPath('v') }))
  test(`a task that is removed while its launch is written does not keep its ${what}`, async () => {
    const { w, remove, finish } = await start({ other: idle })
    await w.crash('s1')
    const { storage } = w.world.ports('s1')
    const open = storage.open.bind(storage)
    let isWriting = false
    storage.open = async (path) => {
      const store = await open(path)
      const commit = store.commit.bind(store)
      store.commit = async (changes) => {
        if (!isWriting && changes.some(({ value = [] }) => Buffer.from(value).includes('old-0-'))) {
          isWriting = true
          await new Promise((resolve) => w.world.clock.setTimeout(resolve, 2000))
        }
        return commit(changes)
      }
      return store
    }
    await w.boot('s1')
    await w.until(async () => (await w.call({ type: 'GET_SERVICES' })) !== undefined)
    await w.apply({ service: { old: writer } })
    await w.world.until(() => isWriting)
    await remove('old')
    assert.is(w.running().length, 1, 'it was not launched')
    await w.apply({ service: { next: writer } })
    await finish('next')
  })

test('a writer of a path waits for the task of a removed one, also under a new leader', async () => {
  const { w, remove, says, finish } = await start({ old: onPath('v') }, { schedulers: 3 })
  await remove('old')
  await w.apply({ service: { next: onPath('v'), other: onPath('w') } })
  await w.reaches('other', 'running')
  await says('next', /the task old\S+ still writes to .srv.v/)
  await w.crash(w.leaders()[0] ?? '')
  await w.until(async () => (await w.call({ type: 'GET_SERVICES' })) !== undefined)
  await finish('next')
})

for (const [what, others] of Object.entries({
  'gets another path': {},
  'swaps paths with it': { b: onPath('w') },
}))
  test(`it waits for the old version of a service that ${what}`, async () => {
    const { w, finish } = await start({ a: onPath('v'), ...others })
    await w.apply({ service: { a: onPath('w'), b: onPath('v') } })
    await finish('b', 'a')
  })

for (const [what, writer] of Object.entries({ storage: db('v'), 'a path': onPath('v') }))
  test(`a writer of ${what} waits for a service that is scaled to zero`, async () => {
    const { w, finish } = await start({ old: writer })
    await w.apply({ service: { next: writer, old: { ...writer, count: 0 } } })
    await finish('next')
  })

for (const shared of [{ scheduler: { single_host: true } }, { agent: { hostname: 'shared' } }])
  test(`it waits on all agents of a host: ${JSON.stringify(shared)}`, async () => {
    const on = (slot: string) => ({ ...onPath('v'), place: { on: { slot } } })
    const options = { agents: 2, ...shared, attributes: (index) => `slot:s${index}` }
    const { w, remove, says, finish } = await start({ old: on('s1') }, options)
    await remove('old')
    await w.apply({ service: { next: { ...on('s2'), command: idle.command } } })
    await says('next', /the task old\S+ still writes to .srv.v/)
    await finish('next')
  })

test('it does not wait for the same path on another host', async () => {
  const on = (host: string) => ({ ...onPath('v'), place: { on: { host } } })
  const { w, remove, finish } = await start({ old: on('a1') }, { agents: 2 })
  await remove('old')
  await w.apply({ service: { next: { ...on('a2'), command: idle.command } } })
  await w.reaches('next', 'running', 30_000)
  await w.world.advance(60_000)
  await finish()
})

test.run()
