/** Instances that complete, and the conditions of `after`, on a whole cluster in memory. */
import { assert, suite } from '../support/suite.ts'
import { WorkWorld } from '../support/work-world.ts'

const test = suite('completed services')

const update = { healthy_after: 5, deadline: 30 }
const setup = { command: 'sleep 2', restart: 'on-failure', update }
const web = { command: 'sleep infinity', update, after: [{ service: 'setup', on: 'success' }] }

async function launches(w: WorkWorld, name = 'setup'): Promise<number> {
  const { get_tasks } = await w.request('meseta.master.call', { type: 'GET_TASKS' })
  const all = [...(get_tasks.tasks ?? []), ...(get_tasks.completed_tasks ?? [])]
  return all.filter((task) => task.name === name).length
}

function completes(w: WorkWorld, count = 1, version = 1): Promise<void> {
  return w.until(async () => {
    const found = await w.service('setup')
    return found?.state === 'running' && found.completed === count && found.version === version
  })
}

async function versionsOf(w: WorkWorld, name: string): Promise<number[]> {
  return (await w.instances(name)).map(({ version }) => version)
}

async function refusalOf(w: WorkWorld, service: object): Promise<string> {
  const answer = await w.call({ type: 'APPLY_WORK', apply_work: { work: { service } } })
  return answer.error?.message ?? ''
}

test('an instance that exits with 0 stays ended, whatever fails later', async () => {
  const w = await WorkWorld.start({ agents: 2 })
  await w.apply({ service: { setup: { ...setup, count: 2 } } })
  await completes(w, 2)
  await w.crash('s1')
  await w.boot('s1')
  await w.crash('a1')
  await w.world.advance(200_000)
  await w.apply({ service: { setup: { ...setup, count: 2, description: 'a setting' } } })
  await completes(w, 2, 2)
  await w.until(async () => (await w.service('setup')).deployment.outcome === 'done')
  const { get_service } = await w.call({ type: 'GET_SERVICE', get_service: { name: 'setup' } })
  const { running, available, reason } = get_service.service
  assert.equal([running, available, reason], [0, 0, undefined])
  assert.equal([get_service.failures, get_service.completed.length], [[], 2])
  assert.is(await launches(w), 2)
  await w.stop()
})

for (const [kind, fields] of [
  ['a plain service', {}],
  ['a service with storage', { storage: '10MB' }],
  ['a service with a sidecar', { sidecar: { side: { command: 'sleep infinity' } } }],
] as const) {
  test(`a new version or a restart runs ${kind} again`, async () => {
    const w = await WorkWorld.start()
    await w.apply({ service: { setup: { ...setup, ...fields } } })
    await completes(w)
    await w.apply({ service: { setup: { ...setup, ...fields, env: { NEW: '1' } } } })
    await completes(w, 1, 2)
    assert.is((await w.service('setup')).outcome.reason, 'done')
    await w.call({ type: 'RESTART_SERVICE', restart_service: { name: 'setup' } })
    await completes(w, 1, 3)
    assert.is(await launches(w), 3)
    await w.stop()
  })

  test(`instances of ${kind} that complete replace those that keep running`, async () => {
    const w = await WorkWorld.start()
    const document = { ...setup, ...fields, count: 3 }
    await w.apply({ service: { setup: { ...document, command: 'sleep infinity' } } })
    await w.reaches('setup', 'running')
    await w.apply({ service: { setup: document } })
    await completes(w, 3, 2)
    assert.equal(await w.instances('setup'), [])
    await w.stop()
  })
}

test('an instance that fails or is killed starts again, as does any without restart', async () => {
  const w = await WorkWorld.start()
  const { restart: _, ...always } = setup
  const [failing, killed] = ['exit 1', 'sleep infinity'].map((command) => ({ ...setup, command }))
  await w.apply({ service: { always, failing, killed } })
  await w.reaches('killed', 'running')
  const { tasks } = (await w.request('meseta.master.call', { type: 'GET_TASKS' })).get_tasks
  const { framework_id, task_id } = tasks.find(({ name }) => name === 'killed')
  await w.request('meseta.master.call', { type: 'KILL_TASK', kill_task: { framework_id, task_id } })
  for (const name of ['always', 'failing', 'killed']) {
    await w.until(async () => (await launches(w, name)) > 1)
    assert.is((await w.service(name)).completed, undefined)
  }
  await w.stop()
})

test('a sidecar with on-failure may exit with 0 while its instance goes on', async () => {
  const w = await WorkWorld.start()
  const sidecar = { once: { command: 'sleep 2', restart: 'on-failure' } }
  await w.apply({ service: { web: { ...web, after: [], sidecar } } })
  await w.reaches('web', 'running')
  assert.is(await launches(w, 'web'), 1)
  await w.stop()
})

test('a program that fails stays ended under never, and after restart_max restarts', async () => {
  const w = await WorkWorld.start()
  const failing = { command: 'sleep 2; exit 3', update }
  await w.apply({
    service: {
      setup: { ...failing, restart: 'never' },
      thrice: { ...failing, restart: 'on-failure', restart_max: 2 },
      init: { ...web, after: [], restart: 'never', init: { step: { command: 'exit 3' } } },
      web,
    },
  })
  await w.world.advance(120_000)
  await w.crash('s1')
  await w.boot('s1')
  await w.world.advance(30_000)
  assert.equal(
    await Promise.all(['setup', 'thrice', 'init', 'web'].map((name) => launches(w, name))),
    [1, 3, 1, 0],
  )
  const { failed, completed, reason } = await w.service('setup')
  assert.equal([failed, completed], [1, undefined])
  assert.match(reason, /instance 0 has failed: Command exited with status 3.*service restart/)
  assert.is((await w.service('web')).reason, 'waits for setup to complete, which has failed')
  await w.call({ type: 'RESTART_SERVICE', restart_service: { name: 'setup' } })
  await w.until(async () => (await launches(w)) === 2)
  await w.apply({ service: { thrice: { ...failing, restart: 'on-failure' } } })
  await w.until(async () => (await launches(w, 'thrice')) > 4)
  assert.match(await refusalOf(w, { x: { ...failing, restart_max: 2 } }), /needs restart/)
  await w.apply({ service: { thrice: { ...failing, restart: 'never' } } })
  await w.world.advance(120_000)
  await w.stop()
})

test('never replaces an instance that a signal, a sidecar or the loss of its host has ended', async () => {
  const w = await WorkWorld.start()
  const never = { command: 'sleep infinity', restart: 'never', update }
  await w.apply({
    service: {
      signalled: { ...never, command: 'sleep 2; exit 143' },
      beside: { ...never, sidecar: { proxy: { command: 'sleep 2; exit 3' } } },
      lost: never,
    },
  })
  await w.reaches('lost', 'running')
  for (const name of ['signalled', 'beside'])
    await w.until(async () => (await launches(w, name)) > 1)
  const [first] = await w.instances('lost')
  await w.crash(first!.hostname)
  await w.until(
    async () => (await w.instances('lost')).some((each) => each.hostname !== first!.hostname),
    600_000,
  )
  await w.stop()
})

test('an update whose program fails for good leaves the former instance running', async () => {
  for (const [on_failure, state] of [
    ['revert', 'running'],
    ['pause', 'paused'],
  ] as const) {
    const w = await WorkWorld.start()
    const good = { command: 'sleep infinity', restart: 'never', update: { ...update, on_failure } }
    await w.apply({ service: { web: good } })
    await w.reaches('web', 'running')
    const [before] = await w.instances('web')
    await w.apply({ service: { web: { ...good, command: 'exit 3' } } })
    await w.world.advance(60_000)
    const found = await w.service('web')
    assert.equal([found.state, await launches(w, 'web')], [state, 2])
    assert.match(found.outcome?.reason, /instance 0 has failed: Command exited with status 3/)
    assert.equal(
      (await w.instances('web')).map(({ task_id }) => task_id),
      [before!.task_id],
    )
    await w.stop()
  }
})

test('an update that fails for good on its storage runs neither version again', async () => {
  const w = await WorkWorld.start()
  const db = { command: 'sleep infinity', restart: 'never', storage: '10MB', update }
  await w.apply({ service: { db } })
  await w.reaches('db', 'running')
  await w.apply({ service: { db: { ...db, command: 'sleep 1; exit 3' } } })
  await w.world.advance(120_000)
  const { state, failed } = await w.service('db')
  assert.equal([state, failed, await launches(w, 'db')], ['paused', 1, 2])
  await w.stop()
})

test('a sidecar with never may fail while its instance goes on', async () => {
  const w = await WorkWorld.start()
  const sidecar = { once: { command: 'sleep 2; exit 3', restart: 'never' } }
  await w.apply({ service: { web: { ...web, after: [], sidecar } } })
  await w.reaches('web', 'running')
  assert.is(await launches(w, 'web'), 1)
  await w.stop()
})

test('a global service completes once on each host', async () => {
  const w = await WorkWorld.start()
  await w.apply({ service: { setup: { ...setup, mode: 'global' } } })
  await completes(w, 2)
  await w.crash('a1')
  await w.world.advance(20_000)
  await w.boot('a1')
  await w.boot('a3')
  await completes(w, 3)
  assert.is(await launches(w), 3)
  await w.stop()
})

test('the new setup runs before the new dependents, however long it takes', async () => {
  const w = await WorkWorld.start()
  await w.apply({ service: { setup, web } })
  assert.is((await w.service('web')).reason, 'waits for setup to complete')
  await w.reaches('web', 'running')
  const next = { setup: { ...setup, command: 'sleep 100' }, web: { ...web, env: { NEW: '1' } } }
  await w.apply({ service: next })
  await w.world.advance(90_000)
  assert.equal([await versionsOf(w, 'web'), (await w.service('web')).available], [[1], 1])
  await w.reaches('web', 'running')
  assert.equal(await versionsOf(w, 'web'), [2])
  await w.stop()
})

test('a new setup that fails takes the new dependents back with it', async () => {
  const w = await WorkWorld.start()
  await w.apply({ service: { setup, web } })
  await w.reaches('web', 'running')
  const next = { setup: { ...setup, command: 'exit 1' }, web: { ...web, env: { NEW: '1' } } }
  await w.apply({ service: next })
  await w.reaches('web', 'running')
  await completes(w)
  const { version, outcome, reason } = await w.service('web')
  assert.equal([version, reason], [1, undefined])
  assert.is(outcome.reason, 'the update of setup to version 2 has failed')
  assert.equal([await launches(w, 'web'), await launches(w)], [1, 4])
  await w.stop()
})

test('a start needs no health, and a completion meets every condition', async () => {
  const w = await WorkWorld.start()
  const db = { command: 'sleep infinity', health: { command: 'exit 1', failures: 0 } }
  const waiting = (...after: unknown[]) => ({ ...web, after })
  const early = waiting({ service: 'db', on: 'start' })
  const late = waiting({ service: 'db', on: 'available' })
  await w.apply({ service: { db: { ...db, count: 0 }, early, late } })
  assert.is((await w.service('early')).reason, 'waits for db to start')
  const both = waiting('setup', { service: 'setup', on: 'start' })
  await w.apply({ service: { db: { ...db, count: 1 }, setup, both } })
  await w.reaches('early', 'running')
  await w.reaches('both', 'running')
  const { get_service } = await w.call({ type: 'GET_SERVICE', get_service: { name: 'late' } })
  assert.equal([get_service.service.reason, get_service.document.after], ['waits for db', ['db']])
  await w.stop()
})

test('an instance that completes without passing its health check has only started', async () => {
  const w = await WorkWorld.start()
  const checked = (command: string) => ({ ...setup, health: { command, interval: 1, failures: 0 } })
  const early = { ...web, after: [{ service: 'setup', on: 'start' }] }
  await w.apply({ service: { setup: checked('false'), early, web: { ...web, after: ['setup'] } } })
  await completes(w)
  await w.reaches('early', 'running')
  assert.match(
    (await w.service('web')).reason,
    'setup, which has exited without passing its health check',
  )
  await w.apply({ service: { setup: checked('true') } })
  await w.reaches('web', 'running')
  await w.stop()
})

test('cycles, and conditions that cannot hold, are refused', async () => {
  const w = await WorkWorld.start()
  const endless = { ...setup, restart: 'always' }
  const never = /waits for the success of setup, which is restarted whenever it ends/
  assert.match(await refusalOf(w, { setup: endless, web }), never)
  const after = [{ service: 'web', on: 'start' }]
  assert.match(await refusalOf(w, { setup: { ...setup, after }, web }), /setup, web, setup/)
  const unknown = { ...web, after: [{ service: 'setup', on: 'end' }] }
  assert.match(await refusalOf(w, { web: unknown }), /must be one of start, available, success/)
  await w.apply({ service: { setup, web } })
  assert.match(await refusalOf(w, { setup: endless }), never)
  await w.stop()
})

test.run()
