/** The secrets of a whole cluster in memory: who gets them, how they change, and who has the key. */
import { assert, suite } from '../support/suite.ts'
import { WorkWorld } from '../support/work-world.ts'

const test = suite('secrets of the cluster')

const web = {
  command: 'sleep infinity',
  count: 3,
  secrets: { PASSWORD: 'password' },
  update: { healthy_after: 2, failures: 1 },
}

async function cluster(options = {}) {
  const w = await WorkWorld.start(options)
  const agents = [...w.nodes.keys()].filter((name) => name.startsWith('a'))
  for (const name of agents) await w.world.run(w.world.ports(name).disk.makeDirectory('/dev/shm'))
  const call = (type: string, fields: object = {}, login?: string) =>
    w.request('meseta.work.call', { type, [type.toLowerCase()]: fields }, login)
  const set = async (name: string, text: string, login?: string) => {
    const value = Buffer.from(text).toString('base64')
    const answer = await call('SET_SECRET', { name, value }, login)
    return answer.set_secret ?? answer.error
  }
  const processes = () => agents.flatMap((name) => w.world.ports(name).processes.running())
  const passwords = () =>
    processes()
      .map(({ options }) => options.env.PASSWORD)
      .sort()
  const have = (...values: string[]) => w.until(async () => passwords().join() === values.join())
  const list = async (login?: string) => (await call('GET_SECRETS', {}, login)).get_secrets.secrets
  /** Ends a task, so that it is launched again. */
  const replace = async (task: { task_id: string }) => {
    const { frameworks } = (await w.request('meseta.master.call', { type: 'GET_FRAMEWORKS' }))
      .get_frameworks
    const kill_task = {
      framework_id: frameworks[0].framework_info.id,
      task_id: { value: task.task_id },
    }
    assert.is(
      (await w.request('meseta.master.call', { type: 'KILL_TASK', kill_task })).error,
      undefined,
    )
    await w.until(async () => {
      const all = await w.instances('web')
      return all.every((each) => each.task_id !== task.task_id && each.state === 'available')
    })
  }
  const keysOf = (name: string) =>
    w.world.run(
      w.world
        .ports(name)
        .disk.list('/s/keys')
        .catch(() => []),
    )
  const askForKey = (id: string) => w.request('meseta.work.key', { id })
  const replaceKey = async (id: string) => {
    await w.until(async () => (await askForKey(id))?.done)
    return askForKey(id)
  }
  return { w, call, set, passwords, have, list, replace, keysOf, askForKey, replaceKey }
}

async function withWeb(update = {}, options = {}) {
  const made = await cluster(options)
  assert.equal(await made.set('password', 'first'), {
    name: 'password',
    change: 'create',
    updates: [],
  })
  await made.w.apply({ service: { web: { ...web, update: { ...web.update, ...update } } } })
  await made.w.reaches('web', 'running')
  return made
}

test('a new value replaces the instances one by one, and the same value replaces none', async () => {
  const { w, call, set, passwords, list } = await withWeb()
  assert.equal(await set('password', 'first'), { name: 'password', change: 'none', updates: [] })
  const plan = await call('SET_SECRET', { name: 'password', value: 'eA==', plan: true })
  assert.equal(plan.set_secret, { name: 'password', change: 'change', updates: ['web'] })
  assert.equal((await set('password', 'second')).updates, ['web'])
  const { versions } = (await call('GET_VERSIONS', { name: 'web' })).get_versions
  assert.is(versions.at(-1).secret, 'password')
  assert.equal((await list())[0].used_by, [{ kind: 'service', name: 'web', outdated: true }])
  const seen = new Set()
  await w.until(async () => {
    const { state, available } = await w.service('web')
    assert.ok(available >= 3 && passwords().length <= 4)
    seen.add(passwords().join())
    return state === 'running'
  })
  assert.ok(seen.has('first,first,second,second'))
  assert.equal(passwords(), ['second', 'second', 'second'])
  const [{ version, used_by }] = await list()
  assert.equal([version, used_by], [2, [{ kind: 'service', name: 'web' }]])
  await w.stop()
})

test('beside a canary, and after a failed update, instances get the value that worked', async () => {
  const { w, call, set, have, replace } = await withWeb({ canary: 1 })
  const old = async () => (await w.instances('web')).find(({ version }) => version === 1)
  await set('password', 'second')
  await w.reaches('web', 'canary')
  await w.crash('s1')
  await w.boot('s1')
  await w.until(async () => (await w.call({ type: 'GET_SERVICES' })) !== undefined)
  await replace(await old())
  await have('first', 'first', 'first', 'second')
  await call('PROMOTE_SERVICE', { name: 'web' })
  await w.reaches('web', 'running')

  // No variable can have this value.
  await set('password', 'bro\0ken')
  await w.until(async () => (await w.service('web')).outcome?.version === 3)
  await w.reaches('web', 'running')
  await replace((await w.instances('web'))[0])
  await have('second', 'second', 'second')
  assert.equal((await set('password', 'bro\0ken')).updates, ['web'], 'the same value tries again')
  await w.stop()
})

test('a return to an earlier version does not bring back an earlier value', async () => {
  const { w, call, set, have } = await withWeb()
  await w.apply({ service: { web: { ...web, mem: 64 } } })
  await w.reaches('web', 'running')
  await set('password', 'second')
  await w.reaches('web', 'running')
  await call('REVERT_SERVICE', { name: 'web', version: 1 })
  await w.reaches('web', 'running')
  assert.is((await w.service('web')).version, 1)
  await have('second', 'second', 'second')
  await w.stop()
})

test("a plan names a missing secret; the agent's file serves until it is set", async () => {
  const { w, call, set, have } = await cluster({ agents: 1 })
  const { disk } = w.world.ports('a1')
  await w.world.run(disk.makeDirectory('/etc/meseta/secrets'))
  await w.world.run(disk.writeFile('/etc/meseta/secrets/password', Buffer.from('of the agent\n')))
  const work = { service: { web: { ...web, count: 1 } } }
  const plan = async () => (await call('APPLY_WORK', { work, plan: true })).apply_work.changes[0]
  assert.match(
    (await plan()).warnings[0],
    /^needs the secret password, .*meseta secret set password/,
  )
  await w.apply(work)
  await have('of the agent')
  await set('password', 'of the cluster')
  await have('of the cluster')
  assert.is((await plan()).warnings, undefined)
  await w.stop()
})

test('a secret cannot be removed while a job, or any instance of a service, uses it', async () => {
  const { w, call, list } = await withWeb()
  const remove = async () => (await call('REMOVE_SECRET', { name: 'password' })).error
  await w.apply({ job: { report: { command: 'true', secrets: { 'run/key': 'password' } } } })
  assert.match((await remove()).message, /used by the service web, the job report/)
  await call('REMOVE_JOB', { name: 'report' })
  await w.apply({ service: { web: { ...web, secrets: {} } } })
  assert.is((await remove()).code, 'CONFLICT')
  await w.reaches('web', 'running')
  assert.is(await remove(), undefined)
  assert.equal(await list(), [])
  assert.is((await remove()).code, 'NOT_FOUND')
  await w.stop()
})

test('each role has its own secrets', async () => {
  const acls = JSON.stringify({ teams: { red: ['ann'], blue: ['bob'] } })
  const guarded = { authenticate: true, acls }
  const { w, call, set, have, list } = await cluster({ master: guarded, agent: guarded })
  await w.until(async () => (await w.request('meseta.master.call', { type: 'GET_ACLS' }))?.get_acls)
  await set('password', 'of the admin')
  assert.is((await set('password', 'of ann', 'ann')).name, 'red/password')
  for (const name of ['red/password', '*/password']) {
    assert.is((await set(name, 'of bob', 'bob')).code, 'DENIED')
    assert.is((await call('REMOVE_SECRET', { name }, 'bob')).error.code, 'DENIED')
  }
  assert.equal(await list('bob'), [])
  const work = { service: { web: { ...web, count: 1, user: 'nobody' } } }
  for (const login of ['ann', 'bob']) await call('APPLY_WORK', { work }, login)
  await w.until(async () => /no secret password/.test((await w.service('blue/web')).reason))
  await have('of ann')
  await w.stop()
})

test('every scheduler gets the key, also one that was down, and the next leader uses it', async () => {
  const { w, set, have, keysOf } = await cluster({ schedulers: 3 })
  const [leader = ''] = w.leaders()
  const [late = '', other = ''] = ['s1', 's2', 's3'].filter((name) => name !== leader)
  await w.crash(late)
  await set('password', 'first')
  assert.is((await keysOf(other)).length, 1)
  await w.boot(late)
  await w.until(async () => (await keysOf(late)).length === 1)
  await w.crash(leader)
  await w.until(async () => (await w.call({ type: 'GET_SERVICES' })) !== undefined)
  await w.apply({ service: { web } })
  await have('first', 'first', 'first')
  await w.stop()
})

test('without the key, tasks wait and say why, until the secret is set again', async () => {
  const { w, set, have, list, passwords } = await cluster()
  await set('password', 'first')
  await w.crash('s1')
  await w.world.run(w.world.ports('s1').disk.removeTree('/s/keys'))
  await w.boot('s1')
  await w.until(async () => (await w.call({ type: 'GET_SERVICES' })) !== undefined)
  await w.apply({ service: { web } })
  await w.world.advance(5000)
  assert.match((await w.service('web')).reason, /waits for the key to the secret password/)
  assert.equal([passwords(), (await list())[0].locked], [[], true])
  await set('password', 'second')
  await have('second', 'second', 'second')
  await w.stop()
})

test('a new key keeps all values, also former ones, and replaces the old key everywhere', async () => {
  const made = await withWeb({ canary: 1 }, { schedulers: 3 })
  const { w, set, have, list, replace, keysOf, replaceKey } = made
  for (let count = 0; count < 20; count++) await set(`other-${count}`, 'other')
  await set('password', 'second')
  await w.reaches('web', 'canary')
  const [leader = ''] = w.leaders()
  const [late = '', other = ''] = ['s1', 's2', 's3'].filter((name) => name !== leader)
  const before = await keysOf(late)
  const tasks = w.running()
  await w.crash(late)

  assert.equal(await replaceKey('one'), { done: true, silent: [late], locked: [] })
  const after = await keysOf(other)
  assert.is(after.length, 1)
  assert.not.equal(after, before)
  assert.equal(w.running(), tasks)
  await replaceKey('one')
  assert.equal(await keysOf(leader), after, 'the same request makes no further key')

  await w.crash(leader)
  await w.boot(late)
  await w.until(async () => (await keysOf(late)).join() === after.join())
  await replace((await w.instances('web')).find(({ version }) => version === 1))
  await have('first', 'first', 'first', 'second')
  assert.not.ok((await list()).some(({ locked }: { locked?: boolean }) => locked))
  await w.until(async () => (await keysOf(other)).join() === after.join())
  await w.stop()
})

test('no value is lost if the scheduler dies at any moment while it replaces the key', async () => {
  const { w, set, keysOf, askForKey, replaceKey } = await cluster()
  await set('password', 'first')
  for (let ms = 0; ms < 24; ms++) {
    const before = await keysOf('s1')
    await askForKey(`after ${ms}`)
    await w.world.advance(ms)
    await w.crash('s1')
    await w.boot('s1')
    assert.equal((await replaceKey(`after ${ms}`)).locked, [])
    assert.not.ok((await keysOf('s1')).some((key) => before.includes(key)))
  }
  assert.is((await set('password', 'first')).change, 'none')
  await w.stop()
})

test('if the key that replaced the others is lost, secrets can be set again', async () => {
  const { w, set, have, replaceKey } = await cluster()
  await set('password', 'first')
  await replaceKey('one')
  await w.crash('s1')
  await w.world.run(w.world.ports('s1').disk.removeTree('/s/keys'))
  await w.boot('s1')
  assert.equal((await replaceKey('one')).locked, ['password'])
  await set('password', 'second')
  await w.apply({ service: { web } })
  await have('second', 'second', 'second')
  await w.stop()
})

test('the largest secrets reach more tasks of an agent than one message could hold', async () => {
  const { w, set } = await cluster({ agents: 1 })
  assert.is((await set('large', 'x'.repeat(128 * 1024 + 1))).code, 'INVALID_MESSAGE')
  await set('large', 'x'.repeat(128 * 1024))
  await w.apply({ service: { web: { ...web, count: 12, secrets: { 'run/key': 'large' } } } })
  await w.reaches('web', 'running', 20_000)
  await w.stop()
})

test.run()
