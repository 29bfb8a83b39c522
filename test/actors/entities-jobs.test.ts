/** `fromJob`: one run for each entry into a state, whatever happens to the entity's node. */
import { assign, createActor, setup, toPromise } from 'xstate'
import { entity, fromJob } from '../../actors/entities/index.ts'
import { DescribeHost } from '../../protocol/entities/index.ts'
import { needsAttention } from '../../protocol/work/index.ts'
import { pid } from '../../src/runtime/index.ts'
import { entityWorld } from '../support/entity-world.ts'
import { recordSpans } from '../support/spans.ts'
import { assert, suite } from '../support/suite.ts'
import { WorkWorld } from '../support/work-world.ts'

const test = suite('the jobs of entities')
const recorder = recordSpans(test)

const fit = ({ input }) => ({ command: 'python3 fit.py {}', each: input })
const keep = (field) => assign({ [field]: ({ event }) => event[field] })

function importer({ describe = fit, invoke = {}, ...options } = {}) {
  const machine = setup({ actors: { fit: fromJob(describe) } }).createMachine({
    initial: 'idle',
    states: {
      idle: { on: { FIT: 'fitting' } },
      fitting: {
        invoke: {
          src: 'fit',
          input: ['a', 'b'],
          onDone: { target: 'idle', actions: keep('output') },
          onError: { target: 'compensating', actions: keep('error') },
          ...invoke,
        },
        on: { LEAVE: 'idle', AGAIN: { target: 'fitting', reenter: true } },
      },
      compensating: {},
    },
  })
  return entity(machine, { label: 'import', history: 20, ...options })
}

/** An entity `x` that has entered `fitting`. */
async function fitting(type = importer(), { hasScheduler = true, ...options } = {}) {
  const e = await entityWorld([type], options)
  const scheduler = hasScheduler ? await e.w.scheduler() : undefined
  const send = (type, id = 'x') => e.outcome(e.get(id).send({ type }))
  const inspect = () => e.outcome(e.get('x').inspect())
  await e.outcome(e.get('x').create())
  await send('FIT')
  return {
    ...e,
    scheduler,
    send,
    inspect,
    /** The state after this much time. */
    async after(ms = 15_000) {
      await e.w.advance(ms)
      return (await inspect()).state
    },
    states: () => scheduler.runs.map(({ state }) => state),
  }
}

test('onDone gets the result of the run, which is then released', async () => {
  const e = await fitting()
  const run = await e.scheduler.next()
  assert.equal([run.name, run.entity, run.items], ['import-fit', 'import/x', ['a', 'b']])
  await e.w.advance(100)
  assert.is((await e.inspect()).promises[0].job_run, run.id)
  await run.finish()
  const { value, context } = await e.after(100)
  assert.equal([value, context.output.id, context.output.progress.finished], ['idle', run.id, 2])
  assert.ok(run.isReleased)
  const { entries } = await e.outcome(e.get('x').history())
  assert.equal(
    entries.slice(-2).map(({ event, job_run }) => [event, job_run]),
    [
      ['submitted: fit', run.id],
      ['done: fit', run.id],
    ],
  )
  assert.equal(e.w.troubles('a'), [])
  await e.w.stop()
})

test('onError gets the cause, with the last lines of the output', async () => {
  const e = await fitting()
  const run = await e.scheduler.next()
  const stderr = Array.from({ length: 50 }, (_, line) => `line ${line}\n`).join('')
  await run.fail({ exitCode: 3, stderr })
  const { value, context } = await e.after()
  const { name, code, task, message, stderr: lines } = context.error
  assert.equal([value, name, code, task.exit_code], ['compensating', 'RunError', 'RUN_FAILED', 3])
  assert.equal([lines.length, lines.at(-1), context.error.run.id], [20, 'line 49', run.id])
  assert.match(message, /status 3[\s\S]*line 49/)
  assert.equal(e.states(), ['failed'])
  await e.w.stop()
})

test('a waiting entity is neither in memory nor due, and wakes when its run ends', async () => {
  const e = await fitting(importer(), { idleMs: 1000 })
  const run = await e.scheduler.next()
  await e.w.advance(30 * 86_400_000)
  const { active } = await e.w.run(e.askActor(pid('entities', 'a'), DescribeHost, {}))
  assert.equal([active, await e.variables('@due/')], [0, []])
  await run.finish()
  await e.w.until(() => run.isReleased, 1100)
  await e.w.stop()
})

test('a crash and an update that changes the job leave its run alone', async () => {
  const e = await fitting()
  const run = await e.scheduler.next()
  await e.restart()
  await e.w.advance(10_000)
  await e.restart('a', [importer({ describe: () => ({ command: 'other' }), version: 2 })])
  assert.is((await e.after()).value, 'fitting')
  await e.w.crash(e.nodes.get('a'))
  await run.finish()
  await e.start('a', [importer({ version: 2 })])
  await e.w.until(() => run.isReleased)
  assert.equal([(await e.after()).context.output.id, e.states()], [run.id, ['finished']])
  await e.w.stop()
})

test('another node takes the result of an entity that has moved', async () => {
  const e = await fitting(importer(), { names: ['a', 'b', 'c'] })
  const run = await e.scheduler.next()
  await e.w.crash(e.nodes.get((await e.inspect()).node))
  await run.finish()
  await e.w.until(() => run.isReleased)
  assert.equal([(await e.after()).value, e.states()], ['idle', ['finished']])
  await e.w.stop()
})

test('leaving the state stops the run, and each entry has a run of its own', async () => {
  const e = await fitting()
  await e.scheduler.next()
  await e.send('AGAIN')
  await e.scheduler.next()
  assert.equal(e.states(), ['stopped', 'running'])
  await e.send('LEAVE')
  assert.equal([(await e.after()).context, e.states()], [{}, ['stopped', 'stopped']])
  await e.w.stop()
})

for (const [how, end] of [
  ['leaving the state', (e) => e.send('LEAVE')],
  ['removing the entity', (e) => e.outcome(e.get('x').remove())],
  ['erasing the entity', (e) => e.outcome(e.get('x').remove({ erase: true }))],
])
  test(`${how} stops the run, although the node crashes before it can say so`, async () => {
    const e = await fitting()
    const run = await e.scheduler.next()
    await e.w.advance(100)
    e.w.broker.sever(['a'], ['scheduler'])
    await end(e)
    await e.w.advance(1_500_000)
    await e.restart()
    assert.is(run.state, 'running')
    e.w.broker.heal()
    await e.w.until(() => run.state === 'stopped')
    await e.w.advance(10_000)
    assert.equal(await e.variables('@due/'), [])
    await e.w.stop()
  })

test('each attempt is a new run, and onError gets the last error', async () => {
  const invokes = { fit: { attemptsMax: 3 } }
  const e = await fitting(importer({ invokes }))
  for (const attempt of [1, 2, 3]) {
    await (await e.scheduler.next()).fail({ stderr: `attempt ${attempt}` })
    await e.w.advance(100)
    await e.restart('a', [importer({ invokes, version: 1 + attempt })])
  }
  const { value, context } = await e.after(60_000)
  assert.equal([value, context.error.stderr], ['compensating', ['attempt 3']])
  assert.equal(e.states(), ['failed', 'failed', 'failed'])
  const { entries } = await e.outcome(e.get('x').history())
  assert.equal(
    entries.flatMap(({ error, job_run }) => (error ? job_run : [])),
    e.scheduler.runs.map(({ id }) => id),
  )
  await e.w.stop()
})

test('retryIf ends the attempts at an error that is not worth another', async () => {
  const retryIf = (error) => error.task.exit_code !== 2
  const e = await fitting(importer({ invokes: { fit: { attemptsMax: 5, retryIf } } }))
  await (await e.scheduler.next()).fail({ exitCode: 1 })
  await (await e.scheduler.next()).fail({ exitCode: 2 })
  assert.equal([(await e.after()).value, e.states()], ['compensating', ['failed', 'failed']])
  await e.w.stop()
})

test('timeoutMs stops each attempt at its time, also through a crash', async () => {
  const invokes = { fit: { attemptsMax: 2, timeoutMs: 60_000 } }
  const e = await fitting(importer({ invokes }), { idleMs: 1000 })
  const first = await e.scheduler.next()
  await e.w.advance(30_000)
  await e.restart()
  await e.w.advance(29_000)
  assert.is(first.state, 'running')
  await e.w.advance(1500)
  assert.is(first.state, 'stopped')
  const { value, context } = await e.after(65_000)
  assert.equal([value, context.error.code], ['compensating', 'TIMEOUT'])
  assert.is(context.error.run.id, e.scheduler.runs[1].id)
  assert.equal(e.states(), ['stopped', 'stopped'])
  await e.w.stop()
})

test('a run that has ended while its node was down does not time out', async () => {
  const e = await fitting(importer({ invokes: { fit: { timeoutMs: 10_000 } } }))
  const run = await e.scheduler.next()
  await e.w.advance(100)
  await e.w.crash(e.nodes.get('a'))
  await run.finish()
  await e.w.advance(60_000)
  await e.start('a')
  assert.is((await e.after()).context.output.id, run.id)
  await e.w.stop()
})

test('without onError, a failed job runs again only for an operator', async () => {
  const invoke = { onError: undefined }
  const e = await fitting(importer({ invoke }))
  const run = await e.scheduler.next()
  await run.fail()
  await e.w.advance(60_000)
  await e.restart('a', [importer({ invoke, version: 2 })])
  await e.after()
  const [{ status, job_run }] = (await e.inspect()).promises
  assert.equal([status, job_run, e.states()], ['given-up', run.id, ['failed']])
  assert.match((await e.stuck())[0].reason, /^fit was given up/)
  await e.w.run(e.repairs.retry(await e.stuck()))
  await (await e.scheduler.next()).finish()
  assert.is((await e.after()).value, 'idle')
  await e.w.stop()
})

for (const [handler, end, target] of [
  ['onDone', 'finish', 'idle'],
  ['onError', 'fail', 'compensating'],
])
  test(`if ${handler} throws, the result waits for the fix, and the job does not run again`, async () => {
    const actions = () => assert.unreachable('a bug')
    const e = await fitting(importer({ invoke: { [handler]: { actions } } }))
    const run = await e.scheduler.next()
    await run[end]()
    await e.w.advance(60_000)
    assert.equal([run.isReleased, (await e.stuck()).length], [false, 1])
    await e.restart('a', [importer()])
    assert.equal([(await e.after()).value, e.scheduler.runs.length], [target, 1])
    await e.w.stop()
  })

test('runningMax limits the runs of a node', async () => {
  const e = await fitting(importer({ invokes: { fit: { runningMax: 1 } } }))
  await e.outcome(e.get('y').create())
  await e.send('FIT', 'y')
  await e.w.advance(10_000)
  await e.restart()
  await e.w.advance(10_000)
  assert.equal(e.states(), ['running'])
  await (await e.scheduler.next()).finish()
  assert.is((await e.scheduler.next()).entity, 'import/y')
  await e.w.stop()
})

for (const [fault, describe, problem] of [
  ['has a wrong field', () => ({ command: 'true', cpu: 1 }), /cpu/],
  ['throws', () => assert.unreachable('a bug'), /a bug/],
  ['is async', async () => ({ command: 'true' }), /cannot be async/],
  [
    'names a missing file',
    () => ({ command: 'true', send: 'missing.py' }),
    /missing.py does not exist/,
  ],
])
  test(`a job whose function ${fault} goes to onError`, async () => {
    const e = await fitting(importer({ describe }))
    const { context } = await e.w.run(e.get('x').waitFor('compensating'))
    assert.match(context.error.message, problem)
    assert.equal(e.states(), [])
    await e.w.stop()
  })

test('an entity is stuck while its run fits nowhere, and its failure needs no operator', async () => {
  const cluster = await WorkWorld.start({ agents: 1 })
  const describe = () => ({ command: 'sleep 60', mem: '999GB', time_limit: 3600 })
  const e = await fitting(importer({ describe }), {
    w: cluster.world,
    hasScheduler: false,
    idleMs: 1000,
  })
  const lastRun = async () => (await cluster.call({ type: 'GET_JOBS' })).get_jobs.jobs[0].last
  await e.w.advance(30_000)
  assert.match((await e.stuck())[0].reason, /^its job waits: fits nowhere/)
  await e.restart()
  await e.w.advance(30_000)
  assert.match((await e.stuck())[0].reason, /^its job waits: fits nowhere/)
  const [{ obstacle, job_run }] = (await e.inspect()).promises
  assert.match(obstacle, 'fits nowhere')
  const settings = { mem: 32, task_time_limit: 40 }
  await cluster.call({
    type: 'UPDATE_RUN',
    update_run: { name: job_run.split('@')[0], run: 1, settings },
  })
  assert.equal([(await e.after(30_000)).value, await e.stuck()], ['fitting', []])
  await cluster.until(async () => (await lastRun()).state === 'failed', 600_000)
  assert.not.ok(needsAttention(await lastRun()))
  await cluster.removeJobs()
  await cluster.stop()
})

test('a test that waits in vain for a run is told why', async () => {
  const e = await fitting(importer({ describe: () => ({ command: 'true', cpu: 1 }) }))
  const { message } = await e.scheduler.next().catch((error) => error)
  assert.match(message, /^no new run was submitted.*\n.*its job fit was refused: cpu is unknown/)
  await e.w.stop()
})

test('without a scheduler the entity waits, says why, and goes on when one comes', async () => {
  const e = await fitting(importer(), { hasScheduler: false })
  assert.is((await e.after(30_000)).value, 'fitting')
  assert.match((await e.inspect()).promises[0].obstacle, 'no scheduler of jobs answers')
  assert.match((await e.stuck())[0].reason, 'no scheduler of jobs answers')
  assert.is(e.w.troubles('a').length, 1)
  await (await (await e.w.scheduler()).next()).finish()
  assert.equal([(await e.after()).value, await e.stuck()], ['idle', []])
  await e.w.stop()
})

test('a service without the login is told so at once, and its entities go on after an update', async () => {
  const e = await entityWorld([importer()])
  const scheduler = await e.w.scheduler()
  const env = { MESETA_NATS_CREDENTIALS: '/login', MESETA_LOGIN: 'actors' }
  Object.assign(e.w.ports('a').host, { env: () => env })
  await e.outcome(e.get('x').create())
  await e.outcome(e.get('x').send({ type: 'FIT' }))
  await e.w.advance(100)
  assert.match(e.w.troubles('a')[0].message, 'Add login = "jobs"')
  assert.match((await e.stuck())[0].reason, 'Add login = "jobs"')
  env.MESETA_LOGIN = 'actors,jobs'
  await e.restart()
  assert.is((await scheduler.next()).entity, 'import/x')
  await e.w.stop()
})

test('the tasks continue the trace of the turn that has entered the state', async () => {
  const e = await fitting(importer(), { tracing: true })
  const { traceparent } = await e.scheduler.next()
  await e.w.advance(100)
  const [turn] = recorder.named('turn import/FIT')
  const [invoke] = recorder.named('invoke import/fit')
  assert.equal([traceparent, invoke.parent], [`00-${turn.trace}-${invoke.id}-01`, turn.id])
  await e.w.stop()
})

test('a run that the scheduler has lost fails, and does not keep its entity waiting', async () => {
  const e = await fitting()
  await e.scheduler.next()
  await e.w.advance(100)
  await e.w.crash(e.nodes.get('a'))
  await e.w.crash(e.scheduler.node)
  const empty = await e.w.scheduler()
  await e.start('a')
  const { value, context } = await e.after()
  assert.equal([value, context.error.code, empty.runs], ['compensating', 'NOT_FOUND', []])
  await e.w.stop()
})

test('outside an entity, fromJob says where it works', async () => {
  const error = await toPromise(createActor(fromJob(fit)).start()).catch((thrown) => thrown)
  assert.match(error.message, 'only in the machine of an entity')
})

test.run()
