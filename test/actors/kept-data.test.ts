/** What commands do not destroy without being told, on a whole cluster in memory. */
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

test.run()
