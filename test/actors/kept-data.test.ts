/** What commands do not destroy without being told, on a whole cluster in memory. */
import { requireSameVolumes } from '../../src/backup/saved-files.ts'
import { CommandError } from '../../src/base/command-error.ts'
import { keptDataWith, refuseChangeOverData, setSecret } from '../../src/submit/secrets.ts'
import { RestoringCluster } from '../support/restoring.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('kept data')

async function start() {
  const cluster = await RestoringCluster.start()
  const { w } = cluster
  for (const name of w.nodes.keys())
    await w.world.run(w.world.ports(name).disk.makeDirectory('/dev/shm'))
  // The world runs one request at a time.
  let last: Promise<unknown> = Promise.resolve()
  const send = async (call: object) => {
    const sent = last.then(() => w.call(call))
    last = sent
    const answer = await sent
    if (answer.error) throw new CommandError(answer.error.code, answer.error.message)
    return answer
  }
  return { cluster, w, client: { subjects: {}, scheduler: { send } } }
}

for (const [what, storage, forget] of [
  ['the removed service db', { data: 10 }, { FORGET_STORAGE: 'db' }],
  ['the storage rows', { data: { name: 'rows', size: 10 } }, { FORGET_NAMED_STORAGE: 'rows' }],
] as const)
  test(`a secret is guarded as long as the data of ${what} exists`, async () => {
    const { cluster, w, client } = await start()
    const change = (name: string) => refuseChangeOverData(client, name, Buffer.from('two'))
    for (const name of ['pw', 'other']) await setSecret(client, name, Buffer.from('one'))
    await w.apply({ service: { db: { command: 'sleep infinity', storage, secrets: { P: 'pw' } } } })
    await w.reaches('db', 'running')
    await cluster.call('REMOVE_SERVICE', {})
    assert.match(await change('pw').catch(String), `the data of ${what} may depend on it`)
    assert.equal(await keptDataWith(client, 'pw'), [what])
    assert.is(await change('other'), undefined)

    await w.world.advance(30_000)
    for (const [type, name] of Object.entries(forget)) await cluster.call(type, { name })
    assert.is(await change('pw'), undefined)
    await w.stop()
  })

for (const [kind, storage] of [
  ['its own', { data: 10 }],
  ['named', { data: { name: 'rows', size: 10 } }],
] as const)
  for (const [dropped, rest] of [
    ['the storage', { secrets: { P: 'pw' } }],
    ['the secret', { storage }],
  ] as const)
    test(`a secret stays guarded when a service with ${kind} storage drops ${dropped}`, async () => {
      const { cluster, w, client } = await start()
      const apply = async (fields: object) => {
        const work = { service: { db: { command: 'sleep infinity', ...fields } }, job: {} }
        await w.call({ type: 'APPLY_WORK', apply_work: { work, leave_storage: true } })
        await w.world.advance(60_000)
      }
      await setSecret(client, 'pw', Buffer.from('one'))
      await apply({ storage, secrets: { P: 'pw' } })
      await apply(rest)
      assert.is((await w.service('db')).version, 2)
      assert.equal(await keptDataWith(client, 'pw'), ['db'])
      await cluster.call('REMOVE_SERVICE', {})
      assert.is((await keptDataWith(client, 'pw')).length, 1)
      await w.stop()
    })

for (const [dropped, rest] of [
  ['the storage', { secrets: { P: 'pw' } }],
  ['the secret', { storage: 10 }],
] as const)
  test(`a secret stays guarded when its removed service returns without ${dropped}`, async () => {
    const { cluster, w, client } = await start()
    const web = { command: 'sleep infinity', secrets: { P: 'pw' } }
    await setSecret(client, 'pw', Buffer.from('one'))
    await w.apply({ service: { db: { ...web, storage: 10 }, web } })
    await w.reaches('db', 'running')
    await cluster.call('REMOVE_SERVICE', {})
    await w.world.advance(30_000)
    await w.apply({ service: { db: { command: 'sleep infinity', ...rest } } })
    await w.reaches('db', 'running')
    assert.equal(await keptDataWith(client, 'pw'), ['db'])
    await w.stop()
  })

test('a secret is guarded although the scheduler does not say whose data depends on it', async () => {
  const { w, client } = await start()
  const web = { command: 'sleep infinity', secrets: { P: 'pw' } }
  await setSecret(client, 'pw', Buffer.from('one'))
  await w.apply({ service: { db: { ...web, storage: 10 }, web } })
  await w.reaches('db', 'running')
  const send = async (call: object) => {
    const answer = await client.scheduler.send(call)
    for (const secret of answer.get_secrets?.secrets ?? []) delete secret.data_of
    return answer
  }
  assert.equal(await keptDataWith({ ...client, scheduler: { send } }, 'pw'), ['db'])
  await w.stop()
})

for (const [folder, data, forget] of [
  ['data', 10, { FORGET_STORAGE: {} }],
  ['@rows', { name: 'rows', size: 10 }, { FORGET_NAMED_STORAGE: { name: 'rows', keep: true } }],
] as const)
  test(`a save of ${folder} from before a wipe is replaced only after a restore`, async () => {
    const { cluster, w, client } = await start()
    const scale = async (count: number) => {
      await w.apply({ service: { db: { command: 'sleep infinity', storage: { data }, count } } })
      await w.world.advance(30_000)
    }
    const move = async () => {
      const { id } = (await cluster.call('START_TRANSFER', { kind: 'move', index: 0 })).transfer
      await finish(async () => (await cluster.call('CONTINUE_TRANSFER', { id })).transfer)
    }
    const finish = async (step: () => Promise<{ phase: string; failure?: object }>) => {
      await w.until(async () => (await step()).phase === 'ended')
      assert.is((await step()).failure, undefined)
    }
    await scale(1)
    const file = { saved: new Date(w.world.clock.now()).toISOString(), volumes: [{ folder }] }
    const outcome = () =>
      requireSameVolumes(client, 'db.tar', { service: 'db', index: 0 }, file).then(
        () => 'replaced',
        String,
      )
    assert.is(await outcome(), 'replaced')
    await move()
    assert.is(await outcome(), 'replaced')

    await scale(0)
    for (const [type, fields] of Object.entries(forget)) await cluster.call(type, fields)
    for (const step of [() => scale(1), () => scale(0), () => scale(1), move]) {
      await step()
      assert.match(await outcome(), 'the cluster no longer has that data')
    }
    await finish(await cluster.beginLoad({ [folder]: ['row'] }))
    assert.is(await outcome(), 'replaced')
    await w.stop()
  })

test.run()
