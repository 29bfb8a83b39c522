/** Init tasks and sidecars on a whole cluster in memory. */
import { assert, suite } from '../support/suite.ts'
import { WorkWorld } from '../support/work-world.ts'

const test = suite('init tasks and sidecars')

/** One agent, on which the command `NAME SECONDS CODE` notes its start and its end. */
async function start() {
  const w = await WorkWorld.start({ agents: 1 })
  const { clock, processes } = w.world.ports('a1')
  const events: string[] = []
  processes.script(
    ({ args }) => /^\w+ (\d+ \d+|stays)$/.test(args.at(-1) ?? ''),
    ({ args }) => {
      const [name, seconds, code] = args.at(-1).split(' ')
      return {
        program(exit) {
          events.push(`+${name}`)
          if (seconds !== 'stays') clock.setTimeout(() => exit(Number(code)), seconds * 1000)
          return () => events.push(`-${name}`)
        },
        onTerminate: { afterMs: 1000, exitCode: 0 },
      }
    },
  )
  return { w, events }
}

const web = {
  command: 'web stays',
  ports: ['http'],
  update: { healthy_after: 1 },
  init: { second: { command: 'one 5 0' }, first: { command: 'two 5 0' } },
  sidecar: {
    logs: { command: 'logs stays' },
    proxy: { command: 'proxy stays', before_init: true },
  },
}
const started = '+proxy +one -one +two -two +logs +web'

test('they start in their order before the main task, and end in reverse after it', async () => {
  const { w, events } = await start()
  await w.apply({ service: { web } })
  const isWaiting = async () =>
    /waits for the init task web.first/.test((await w.service('web')).reason)
  await w.until(isWaiting)
  await w.reaches('web', 'running')
  assert.is(events.splice(0).join(' '), started)
  await w.call({ type: 'SCALE_SERVICE', scale_service: { name: 'web', count: 0 } })
  await w.reaches('web', 'stopped')
  assert.is(events.join(' '), '-web -logs -proxy')
  await w.stop()
})

test('a sidecar with after_main starts last and ends first, also across restarts of the agent', async () => {
  const { w, events } = await start()
  const sidecar = { late: { command: 'late stays', after_main: true }, ...web.sidecar }
  await w.apply({ service: { web: { ...web, sidecar } } })
  for (const event of ['+two', '+late']) {
    await w.until(async () => events.includes(event))
    await w.crash('a1')
    await w.boot('a1')
  }
  await w.reaches('web', 'running')
  assert.is(events.splice(0).join(' '), `${started} +late`)
  await w.call({ type: 'SCALE_SERVICE', scale_service: { name: 'web', count: 0 } })
  await w.reaches('web', 'stopped')
  assert.is(events.join(' '), '-late -web -logs -proxy')
  await w.stop()
})

for (const [restarts, health] of [[false], [true], [true, { command: 'true', interval: 1 }]])
  test(`an instance is available only after its late parts; the agent restarts: ${restarts}, with a check: ${!!health}`, async () => {
    const { w, events } = await start()
    const init = { migrate: { command: 'migrate 40 0', after_main: true } }
    await w.apply({ service: { web: { ...web, init, sidecar: {}, ...(health && { health }) } } })
    await w.until(async () => events.includes('+migrate'))
    await w.world.advance(2000)
    assert.match((await w.service('web')).reason, 'waits for the init task web.migrate')
    if (restarts) await w.crash('a1').then(() => w.boot('a1'))
    await w.reaches('web', 'running')
    assert.is(events.join(' '), '+web +migrate -migrate')
    await w.stop()
  })

for (const [command, state] of [
  ['true', 'running'],
  ['false', 'starting'],
])
  test(`a restart of the agent keeps an instance ${state} whose late sidecar checks ${command}`, async () => {
    const { w, events } = await start()
    const check = (command) => ({ command, interval: 1, failures: 0 })
    const sidecar = { late: { command: 'late stays', after_main: true, health: check(command) } }
    await w.apply({ service: { web: { ...web, init: {}, sidecar, health: check('true') } } })
    await w.until(async () => events.includes('+late'))
    await w.world.advance(10_000)
    await w.crash('a1')
    await w.boot('a1')
    await w.world.advance(20_000)
    const service = await w.service('web')
    assert.is(service.state, state)
    assert.is(/waits for the sidecar/.test(service.reason), state === 'starting', service.reason)
    await w.stop()
  })

test('a new order of the init tasks is a new version', async () => {
  const { w } = await start()
  await w.apply({ service: { web: { ...web, count: 0 } } })
  const init = { first: web.init.first, second: web.init.second }
  const [{ change, fields }] = await w.apply({ service: { web: { ...web, init, count: 0 } } })
  assert.equal([change, fields], ['replace', ['init']])
  await w.stop()
})

test('they go on through a restart of the agent and of the scheduler', async () => {
  const { w, events } = await start()
  await w.apply({ service: { web } })
  await w.until(async () => events.includes('+two'))
  for (const name of ['a1', 's1']) await w.crash(name)
  for (const name of ['a1', 's1']) await w.boot(name)
  await w.reaches('web', 'running')
  assert.is(events.join(' '), started)
  await w.stop()
})

test('a failed init task fails the instance before its main task, and reverts the update', async () => {
  const { w, events } = await start()
  await w.apply({ service: { web } })
  await w.reaches('web', 'running')
  const broken = { ...web, command: 'new stays', init: { migrate: { command: 'bad 1 7' } } }
  await w.apply({ service: { web: broken } })
  await w.until(async () => (await w.service('web')).outcome !== undefined)
  const { outcome, version } = await w.service('web')
  assert.match(outcome.reason, /3 times: the init task web.migrate ended: .* status 7/)
  assert.equal([version, events.includes('+new'), events.includes('-web')], [1, false, false])
  await w.stop()
})

test('an instance ends with its sidecar, and is not available meanwhile', async () => {
  const { w, events } = await start()
  const sidecar = { logs: { command: 'logs 20 0' } }
  await w.apply({ service: { web: { ...web, init: {}, sidecar } } })
  await w.reaches('web', 'running')
  await w.reaches('web', 'starting')
  assert.not.ok(events.includes('-web'))
  await w.until(async () => /the sidecar web.logs ended/.test((await w.service('web')).reason))
  await w.call({ type: 'REMOVE_SERVICE', remove_service: { name: 'web' } })
  await w.until(async () => w.running().length === 0)
  await w.stop()
})

test('a run ends with its main task, once its sidecars have been stopped', async () => {
  const { w, events } = await start()
  const sidecar = { early: { command: 'early 1 0' }, logs: { command: 'logs stays' } }
  await w.apply({ job: { report: { command: 'report 5 0', sidecar } } })
  await w.call({ type: 'START_JOB', start_job: { name: 'report' } })
  const run = async () =>
    (await w.call({ type: 'GET_JOB', get_job: { name: 'report' } })).get_job.runs[0]
  await w.until(async () => (await run()).state === 'finished')
  assert.is(events.join(' '), '+early +logs +report -early -report -logs')
  await w.stop()
})

test('an instance needs room for all its tasks, and they share its storage', async () => {
  const { w } = await start()
  const db = { ...web, cpus: 2, storage: 10, init: {} }
  await w.apply({ service: { db: { ...db, sidecar: { big: { command: 'big stays', cpus: 2 } } } } })
  await w.until(async () => /^fits nowhere: wants [\d.]+ cpus/.test((await w.service('db')).reason))
  await w.apply({ service: { db } })
  await w.reaches('db', 'running')
  const { disk, processes } = w.world.ports('a1')
  for (const { options } of processes.running())
    assert.is(await w.world.run(disk.readlink(`${options.cwd}/data`)), '../../data')
  await w.stop()
})

test.run()
