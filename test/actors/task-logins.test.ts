/** The scheduler's list of logins, in memory. The test plays the servers that follow it. */
import {
  isIdOfTaskLogin,
  principalOfTask,
  taskOfPrincipal,
} from '../../protocol/access/task-logins.ts'
import { type ActorsClient, connectActors } from '../../src/framework/index.ts'
import { publicKeyFrom } from '../../src/security/broker/keys.ts'
import { assert, suite } from '../support/suite.ts'
import { WorkWorld } from '../support/work-world.ts'

const test = suite('logins of tasks in the scheduler')
const web = { command: 'sleep infinity', count: 2, login: 'actors' }
const issuerOf = (byte: number) => publicKeyFrom('A', new Uint8Array(32).fill(byte))

async function cluster(options = {}) {
  const w = await WorkWorld.start({ scheduler: { task_logins: true }, ...options })
  const agents = [...w.nodes.keys()].filter((name) => name.startsWith('a'))
  for (const name of agents) await w.world.run(w.world.ports(name).disk.makeDirectory('/dev/shm'))
  const variables = () =>
    agents.flatMap((name) => w.world.ports(name).processes.running()).map((p) => p.options.env)
  const serverOf = (id: string) => {
    const server = {
      issuer: issuerOf(1),
      logins: [],
      loaded: undefined,
      /** A server does so only while its list is recent. */
      reportsLeases: false,
      /** Reports what it has loaded, and loads the answer. */
      async ask() {
        const { issuer, loaded } = server
        const leased = server.reportsLeases ? server.logins.filter(({ lease }) => lease) : undefined
        const get_task_logins = { server: id, issuer, certificate: 'CERTIFICATE', loaded, leased }
        const call = { type: 'GET_TASK_LOGINS', get_task_logins }
        const { revision = server.loaded, logins = server.logins } =
          (await w.request('meseta.work.logins', call)) ?? {}
        Object.assign(server, { loaded: revision, logins })
        return true
      },
      until: (condition: () => boolean, limitMs?: number) =>
        w.until(async () => (await server.ask()) && condition(), limitMs),
      keys: () => server.logins.map(({ key }) => key).sort(),
    }
    return server
  }
  return { w, variables, serverOf }
}

test('the name of a login tells its role and its user, whatever they contain', () => {
  for (const task of [
    { role: 'a:b/%3A', user: '1000:1000' },
    { role: '*', user: undefined },
  ])
    assert.equal(taskOfPrincipal(principalOfTask(task)), task)
  assert.is(taskOfPrincipal('task'), undefined)
})

test('on open brokers, a task gets their address and no credentials', async () => {
  const { w, variables } = await cluster({ scheduler: {} })
  await w.apply({ service: { web: { ...web, count: 1 }, plain: { command: 'sleep infinity' } } })
  await w.until(async () => variables().length === 2)
  const [plain, own] = ['plain', 'web'].map((name) =>
    variables().find((each) => each.MESETA_SERVICE === name),
  )
  assert.equal([own.MESETA_CLUSTER, own.MESETA_NATS_URL], ['meseta', 'nats://127.0.0.1:4222'])
  assert.equal([own.MESETA_NATS_CREDENTIALS, plain.MESETA_NATS_URL], [undefined, undefined])
})

test('a task starts only when a broker accepts its login, and says why it waits', async () => {
  const { w, variables, serverOf } = await cluster()
  await w.apply({ service: { web } })
  await w.world.advance(5000)
  assert.match(JSON.stringify(await w.service('web')), 'waits for a server to issue its login')
  const server = serverOf('one')
  await server.until(() => server.logins.length > 0)
  await w.world.advance(5000)
  assert.equal(variables(), [])
  await server.until(() => variables().length === 2)
  assert.is(new Set(server.keys()).size, 2)
  assert.match(variables()[0].MESETA_NATS_CREDENTIALS, /^\/a\/.*\/\.nats\.creds$/)
})

test('a program keeps a leased login while it runs, also under a new leader', async () => {
  const { w, serverOf } = await cluster({ schedulers: 3 })
  const server = serverOf('one')
  await w.apply({ service: { web: { ...web, count: 0 } } })
  await server.ask()
  let actors: ActorsClient | undefined
  void connectActors({ ports: w.world.ports('laptop'), service: 'web' }).then((connected) => {
    actors = connected
  })
  await server.until(() => actors !== undefined)
  assert.equal(
    server.logins.map(({ actors, framework }) => [actors, framework]),
    [[true, undefined]],
  )
  const [key] = server.keys()
  const endMs = w.world.clock.monotonic() + 60_000
  await server.until(() => w.world.clock.monotonic() > endMs, 70_000)
  assert.equal(server.keys(), [key])
  await w.crash(w.leaders()[0])
  await server.until(() => server.keys().length === 1 && server.keys()[0] !== key)
  await w.world.run(actors.close())
  await server.until(() => server.logins.length === 0, 35_000)
})

test('a new leader takes over the leases that servers report, so nobody is cut off', async () => {
  const { w, serverOf } = await cluster({ schedulers: 3 })
  const server = Object.assign(serverOf('one'), { reportsLeases: true })
  await w.apply({ service: { web: { ...web, count: 0 } } })
  await server.ask()
  let actors: ActorsClient | undefined
  void connectActors({ ports: w.world.ports('laptop'), service: 'web' }).then((connected) => {
    actors = connected
  })
  await server.until(() => actors !== undefined)
  const [key] = server.keys()
  await w.crash(w.leaders()[0])
  const endMs = w.world.clock.monotonic() + 90_000
  const isLost = () => !server.keys().includes(key)
  await server.until(() => isLost() || w.world.clock.monotonic() > endMs, 100_000)
  assert.equal([isLost(), server.keys().length], [false, 2])
  await w.world.run(actors.close())
  await server.until(() => server.logins.length === 0, 35_000)
})

test('a program that connects while the scheduler fails over gets its login from the next', async () => {
  const { w, serverOf } = await cluster({ schedulers: 3 })
  const server = serverOf('one')
  await w.apply({ service: { web: { ...web, count: 0 } } })
  await server.ask()
  let outcome: ActorsClient | Error | undefined
  const note = (result: ActorsClient | Error) => {
    outcome = result
  }
  connectActors({ ports: w.world.ports('laptop'), service: 'web' }).then(note, note)
  await w.world.advance(500)
  await w.crash(w.leaders()[0])
  // No server follows the next scheduler at first, so it cannot lease yet.
  await w.world.advance(9000)
  await server.until(() => outcome !== undefined)
  assert.not.instance(outcome, Error)
  assert.is(server.logins.length, 1)
  await w.world.run(outcome.close())
})

test('a gang counts whole against the limit of logins', async () => {
  const { w, variables, serverOf } = await cluster()
  const gang = (count) => ({ job: { gang: { ...web, count, together: true } } })
  const refusal = await w.request('meseta.work.call', {
    type: 'APPLY_WORK',
    apply_work: { work: gang(1001) },
  })
  assert.match(JSON.stringify(refusal), 'job.gang needs 1001 logins together')
  await w.apply({ service: { web }, ...gang(999) })
  await serverOf('one').until(() => variables().length === 2)
  await w.call({ type: 'START_JOB', start_job: { name: 'gang' } })
  await w.world.advance(1000)
  const { get_run } = await w.call({ type: 'GET_RUN', get_run: { name: 'gang', run: 1 } })
  assert.match(get_run.run.reason, 'waits for a login')
})

test('a server that has fallen silent does not hold up the tasks', async () => {
  const { w, variables, serverOf } = await cluster()
  const one = serverOf('one')
  const two = serverOf('two')
  await two.ask()
  await w.apply({ service: { web } })
  await one.until(() => variables().length === 2, 15_000)
})

test('a new leader has the same logins, and a removed service has none', async () => {
  const { w, variables, serverOf } = await cluster({ schedulers: 3 })
  const server = serverOf('one')
  await w.apply({ service: { web } })
  await server.until(() => variables().length === 2)
  const keys = server.keys()
  const { leader } = server.loaded
  await w.crash(w.leaders()[0])
  await server.until(() => server.loaded !== undefined && server.loaded.leader !== leader)
  assert.equal(server.keys(), keys)
  await w.call({ type: 'REMOVE_SERVICE', remove_service: { name: 'web' } })
  await server.until(() => server.logins.length === 0, 20_000)
})

test('a task that is replaced while it is unreachable loses its login', async () => {
  const { w, variables, serverOf } = await cluster()
  const server = serverOf('one')
  await w.apply({ service: { web: { ...web, count: 1 } } })
  await server.until(() => variables().length === 1)
  const [former] = server.keys()
  await w.crash((await w.instances('web'))[0].hostname)
  await server.until(() => variables().length === 2 && !server.keys().includes(former), 1_800_000)
  assert.is(server.logins.length, 1)
})

test('when the keys of the cluster are replaced, the tasks restart with new logins', async () => {
  const { w, variables, serverOf } = await cluster()
  const server = serverOf('one')
  await w.apply({ service: { web } })
  await server.until(() => variables().length === 2)
  server.issuer = issuerOf(2)
  const renewed = () => server.logins.filter(({ issuer }) => issuer === server.issuer).length
  await server.until(() => renewed() === 2 && server.logins.length === 2)
})

test('the instances of a service are one framework, and each task of a job is its own', async () => {
  const { w, variables, serverOf } = await cluster()
  const framework = { ...web, login: 'framework' }
  await w.apply({ service: { web: framework }, job: { fit: framework } })
  await w.call({ type: 'START_JOB', start_job: { name: 'fit' } })
  await serverOf('one').until(() => variables().length === 4)
  const idsWith = (variable: string) =>
    new Set(variables().flatMap((each) => (each[variable] ? each.MESETA_FRAMEWORK_ID : []))).size
  assert.equal([idsWith('MESETA_SERVICE'), idsWith('MESETA_JOB')], [1, 2])
})

test('a task gets a reserved framework id, unless it brings its own login', async () => {
  const { w, variables, serverOf } = await cluster()
  const issued = { ...web, count: 1, login: 'framework' }
  await w.apply({
    service: { issued, own: { ...issued, env: { MESETA_NATS_CREDENTIALS: '/own' } } },
  })
  await serverOf('one').until(() => variables().length === 2)
  const reserved = variables().filter((each) => isIdOfTaskLogin(each.MESETA_FRAMEWORK_ID))
  assert.equal(
    reserved.map((each) => each.MESETA_SERVICE),
    ['issued'],
  )
})

test('an update never runs two instances of a framework at once', async () => {
  const { w, variables } = await cluster({ scheduler: {} })
  const framework = { ...web, count: 1, login: 'framework' }
  await w.apply({ service: { web: framework } })
  await w.reaches('web', 'running')
  await w.apply({ service: { web: { ...framework, env: { NEW: 'yes' } } } })
  await w.until(async () => variables().some(({ NEW }) => NEW === 'yes'))
  assert.is(variables().length, 1)
})

test.run()
