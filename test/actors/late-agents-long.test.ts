/** Agents that return after a restore, with instances of a version that the backup lacks. */
import { pictureOf } from '../../src/health/picture.ts'
import { serviceProblems } from '../../src/health/services.ts'
import { start } from '../support/restore-world.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('agents that return after a restore')
const slow = { timeoutMs: 240_000 }

const kinds = {
  'no data': {},
  storage: { storage: '10MB' },
  'named storage': { storage: { data: { name: 'v', size: 10 } } },
  'a path of its host': { volumes: ['/srv/data:data'], place: { on: { host: 'a2' } } },
}
type Kind = keyof typeof kinds

/** The backup has version 16 of `db`. When the server is lost, 17 runs, and all agents are cut off. */
async function startUpdated(kind: Kind, count = 1) {
  const cluster = await start()
  const { w, save, restore, ids } = cluster
  const started: string[] = []
  for (const agent of ['a1', 'a2']) {
    const { disk, processes } = w.world.ports(agent)
    await w.world.run(disk.makeDirectory('/srv/data'))
    for (const path of ['/', '/srv']) await w.world.run(disk.syncDirectory(path))
    processes.script(
      ({ args }) => args.at(-1) === 'serve',
      ({ env }) => {
        started.push(env.V ?? '')
        return env.V === 'broken' ? { runMs: 10, exitCode: 1 } : {}
      },
    )
  }
  const apply = (V: string) => {
    const update = { healthy_after: 1, deadline: 30 }
    return w.apply({
      service: { db: { command: 'serve', count, env: { V }, update, ...kinds[kind] } },
    })
  }
  await apply('16')
  await w.reaches('db', 'running')
  const saved = await save()
  await apply('17')
  await w.reaches('db', 'running')
  const running = await ids()
  const instances = await w.instances('db')
  await restore(saved, async () => {
    for (const agent of ['a1', 'a2']) await w.crash(agent)
  })
  started.length = 0
  return {
    ...cluster,
    apply,
    running,
    /** The versions of the programs that have started since the restore. */
    started,
    host: instances[0].hostname as string,
    async bringBack(agent: string, afterMs = 25_000) {
      await w.world.advance(afterMs)
      await w.boot(agent)
      await w.world.advance(90_000)
    },
    async problems() {
      const services = [await w.service('db')]
      return [...serviceProblems(pictureOf([]), { reports: [], services })].map(({ code }) => code)
    },
  }
}

for (const kind of Object.keys(kinds) as Kind[])
  for (const [when, afterMs] of [
    ['soon', 25_000],
    ['after the master has given up on it', 700_000],
  ] as const)
    test(`an instance with ${kind} goes on if its agent returns ${when}`, slow, async () => {
      const { w, host, running, ids, bringBack } = await startUpdated(kind)
      await bringBack(host === 'a1' ? 'a2' : 'a1', 0)
      await bringBack(host, afterMs)
      assert.equal(await ids(), running)
      assert.is((await w.service('db')).available, 1)
      await w.stop()
    })

for (const kind of ['no data', 'storage'] as const)
  test(`instances with ${kind} go on if their agents return one after another`, slow, async () => {
    const { w, running, ids, bringBack, apply } = await startUpdated(kind, 4)
    for (const agent of ['a2', 'a1']) await bringBack(agent)
    assert.equal(await ids(), running)
    await apply('17')
    await w.reaches('db', 'running')
    assert.equal(await ids(), running)
    await w.stop()
  })

for (const kind of ['storage', 'named storage', 'a path of its host'] as const)
  for (const when of ['before', 'after', 'long before'])
    test(
      `with ${kind}, an instance that ends ${when} the return waits for its document`,
      slow,
      async () => {
        const { w, host, started, bringBack, apply, problems } = await startUpdated(kind)
        await bringBack(host === 'a1' ? 'a2' : 'a1', 0)
        if (when === 'after') {
          await bringBack(host)
          assert.equal(await problems(), ['document-outdated'])
          await w.crash(host)
        }
        w.world.ports(host).crashHost()
        await bringBack(host, when === 'long before' ? 700_000 : 0)
        assert.equal([started, await problems()], [[], ['service-down', 'document-outdated']])
        await apply('17')
        await w.reaches('db', 'running')
        assert.equal([started, await problems()], [['17'], []])
        await w.stop()
      },
    )

test('neither a restart nor a failed update starts the version of the backup', slow, async () => {
  const { w, running, ids, started, bringBack, apply } = await startUpdated('storage')
  for (const agent of ['a1', 'a2']) await bringBack(agent)
  await w.call({ type: 'RESTART_SERVICE', restart_service: { name: 'db' } })
  await w.world.advance(60_000)
  assert.equal(await ids(), running)
  await apply('broken')
  await w.world.advance(120_000)
  assert.equal([...new Set(started)], ['broken'])
  await w.stop()
})

for (const kind of ['no data', 'storage'] as const)
  test(`an update from before the return reaches an instance with ${kind}`, slow, async () => {
    const { w, started, bringBack, apply } = await startUpdated(kind)
    await apply('18')
    for (const agent of ['a1', 'a2']) await bringBack(agent, 0)
    await w.reaches('db', 'running')
    assert.equal([started.at(-1), w.running().length], ['18', 1])
    await w.stop()
  })

test.run()
