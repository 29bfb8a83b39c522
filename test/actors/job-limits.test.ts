/** Time limits of tasks, changes to runs, and following runs, on a whole cluster in memory. */
import { assert, suite } from '../support/suite.ts'
import { WorkWorld, type WorkWorldOptions } from '../support/work-world.ts'

const test = suite('limits and changes of runs')

async function world(jobs: object, options: WorkWorldOptions = {}) {
  const w = await WorkWorld.start({ agents: 1, ...options })
  const call = (type, fields = {}) =>
    w.call({ type, [type.toLowerCase()]: { name: 'j', ...fields } })
  const run = async (name = 'j', run = 1) => (await call('GET_RUN', { name, run }))?.get_run?.run
  await w.apply({ job: jobs })
  return {
    w,
    call,
    run,
    processes: w.world.ports('a1').processes,
    update: (settings: object, more = {}) => call('UPDATE_RUN', { run: 1, settings, ...more }),
    reaches: (state: string, name = 'j', number = 1) =>
      w.until(async () => (await run(name, number))?.state === state, 400_000),
    async restart(node: string, downMs = 0) {
      await w.crash(node)
      await w.world.advance(downMs)
      await w.boot(node)
      await w.until(async () => (await w.call({ type: 'GET_JOBS' })) !== undefined)
    },
    async stop() {
      await w.removeJobs()
      await w.stop()
    },
  }
}

test('a task that exceeds its time limit fails alone, and a retry can give it more', async () => {
  const j = { command: 'work', count: 4, parallelism: 1, task_time_limit: '20s', retries: 0 }
  const { call, run, update, reaches, processes, stop } = await world({ j })
  processes.script(
    ({ env }) => env?.MESETA_JOB === 'j',
    ({ env }) => ({ runMs: env?.MESETA_INDEX === '1' ? 30_000 : 15_000 }),
  )
  await call('START_JOB')
  await reaches('failed')
  const reason = '1 of 4 tasks failed; task 1: it ran for more than its task_time_limit of 20 s'
  assert.equal([(await run()).reason, (await run()).progress.finished], [reason, 3])
  await update({ task_time_limit: 40 }, { retry: true })
  await reaches('finished')
  assert.equal((await run()).settings, { task_time_limit: 40 })
  assert.is((await call('GET_JOB')).get_job.document.task_time_limit, 20)
  await stop()
})

test('an array that finishes after a retry counts the failure, but does not give it as its reason', async () => {
  const { call, run, reaches, processes, stop } = await world({
    j: { command: 'work', count: 2, task_time_limit: '20s' },
  })
  processes.script(
    ({ env }) => env?.MESETA_JOB === 'j',
    ({ env }) => ({ runMs: env?.MESETA_INDEX === '1' && env.MESETA_ATTEMPT === '1' ? 30_000 : 1 }),
  )
  await call('START_JOB')
  await reaches('finished')
  const { failures, reason, reasons } = await run()
  assert.equal([failures, reason, reasons], [1, undefined, undefined])
  await stop()
})

test('a lost host holds back the child of a failed run only until it is unreachable', async () => {
  const { w, call, run, reaches, stop } = await world({
    j: { command: 'sleep 100000', time_limit: '10s' },
    alarm: { command: 'true', after: [{ job: 'j', on: 'failure' }] },
  })
  const alarm = async () => (await w.call({ type: 'GET_JOB', get_job: { name: 'alarm' } })).get_job
  await call('START_JOB')
  await reaches('running')
  await w.world.advance(3000)
  await w.crash('a1')
  await reaches('failed')
  assert.equal([(await run()).stopping, (await alarm()).job.waits_for], [true, ['j']])
  await w.until(async () => (await alarm()).runs.length === 1, 400_000)
  assert.is((await run()).stopping, undefined)
  await w.boot('a1')
  await stop()
})

test('a run, its task and the next run name the unreachable host that they wait for', async () => {
  const { w, call, run, reaches, stop } = await world({ j: { command: 'sleep 100000' } })
  await call('START_JOB')
  await reaches('running')
  await w.crash('a1')
  await w.until(async () => (await run()).reason !== undefined, 400_000)
  const reason = 'a1 is unreachable, and must return or be marked gone'
  assert.is((await run()).reason, reason)
  assert.is((await call('GET_RUN_TASKS', { run: 1 })).get_run_tasks.tasks[0].reason, reason)
  await call('STOP_RUN', { run: 1 })
  await call('START_JOB')
  assert.is((await run('j', 2)).reason, `waits for run 1 to end; ${reason}`)
  await w.boot('a1')
  await reaches('running', 'j', 2)
  assert.is((await run('j', 2)).reason, undefined)
  await stop()
})

test('the status of a task that cannot enter its workdir is explained', async () => {
  const j = { command: 'work', retries: 0 }
  const { call, run, reaches, processes, stop } = await world({
    j: { ...j, workdir: '/home/ann' },
    plain: j,
  })
  processes.script(({ env }) => env?.MESETA_JOB !== undefined, { runMs: 10, exitCode: 125 })
  for (const name of ['j', 'plain']) {
    await call('START_JOB', { name })
    await reaches('failed', name)
  }
  assert.match((await run()).reason, /125: .* the workdir \/home\/ann is missing on a1, or closed/)
  assert.is((await run('plain')).reason, 'Command exited with status 125')
  await stop()
})

test('the status of a program that is not found names the line ends of a script', async () => {
  const { call, run, reaches, processes, stop } = await world({
    j: { command: ['./s.sh'], retries: 0 },
  })
  processes.script(({ env }) => env?.MESETA_JOB !== undefined, { runMs: 10, exitCode: 127 })
  await call('START_JOB')
  await reaches('failed')
  assert.is(
    (await run()).reason,
    'Command exited with status 127: probably a program is missing on a1, or a script has Windows line ends (CRLF)',
  )
  await stop()
})

test('a run counts for the member who started it, who is told whose job it is', async () => {
  const guarded = { authenticate: true, acls: JSON.stringify({ teams: { red: ['ann', 'amy'] } }) }
  const w = await WorkWorld.start({ agents: 1, master: guarded, agent: guarded })
  const ask = (subject: string, login: string | undefined, type: string, fields = {}) =>
    w.request(`meseta.${subject}.call`, { type, [type.toLowerCase()]: fields }, login)
  await w.until(async () => (await ask('master', undefined, 'GET_ACLS'))?.get_acls)
  const warnings: unknown[] = []
  for (const login of ['ann', 'amy']) {
    const train = { command: 'sleep infinity', user: 'nobody', concurrency: 2, env: { BY: login } }
    const applied = await ask('work', login, 'APPLY_WORK', { work: { job: { train } } })
    warnings.push(applied.apply_work.changes[0].warnings?.[0].split(',')[0])
    await ask('work', login, 'START_JOB', { name: 'train' })
  }
  assert.equal(warnings, [undefined, 'belongs to ann'])
  await w.until(async () => w.running().length === 2)
  await w.world.advance(10_000)
  const { usage } = (await ask('master', undefined, 'GET_USAGE', { by: ['owner'] })).get_usage
  assert.equal(usage.map(({ owner }) => owner).sort(), ['amy', 'ann'])
  await w.stop()
})

test('the warning comes once and the limit holds, whichever node restarts', async () => {
  const limit = { task_time_limit: 200, warn_signal: 'USR1', warn_before: 100, retries: 0 }
  for (const parts of [{}, { sidecar: { s: { command: 'sleep infinity' } } }]) {
    const { w, call, run, reaches, restart, processes, stop } = await world({
      j: { command: 'sleep 1000', ...limit, ...parts },
    })
    const { clock } = w.world
    const signals: unknown[] = []
    const kill = processes.kill.bind(processes)
    await call('START_JOB')
    await w.until(async () => w.running().includes('a1: sleep 1000'))
    const beginMs = clock.now()
    processes.kill = (pid, signal, group) => {
      if (signal === 10 || signal === 'SIGKILL')
        signals.push([signal, Math.round((clock.now() - beginMs) / 1000)])
      return signal === 10 || kill(pid, signal, group)
    }
    for (const atMs of [10_000, 110_000]) {
      await w.world.advance(beginMs + atMs - clock.now())
      await restart('a1', 5000)
      await restart('s1')
    }
    await reaches('failed')
    assert.equal(signals.slice(0, 2), [
      [10, 100],
      ['SIGKILL', 200],
    ])
    assert.match((await run()).reason, 'task_time_limit of 200 s')
    await stop()
  }
})

test('a task that finishes in time while its agent is down has finished', async () => {
  const j = { command: 'sleep 10', task_time_limit: 15, retries: 0 }
  const { w, call, reaches, restart, stop } = await world({ j })
  await call('START_JOB')
  await w.until(async () => w.running().length === 1)
  await w.world.advance(1000)
  await restart('a1', 20_000)
  await reaches('finished')
  await stop()
})

test('the throttle of a running array follows a call or its document, and is stored', async () => {
  const j = { command: 'sleep 300', count: 20, parallelism: 2 }
  const { w, call, run, update, restart, stop } = await world({ j })
  const runs = async (count: number) => {
    await w.world.advance(5000)
    assert.is(w.running().length, count)
  }
  await call('START_JOB')
  await runs(2)
  await w.apply({ job: { j: { ...j, parallelism: 4 } } })
  await runs(4)
  await update({ parallelism: 6 })
  await runs(6)
  await update({ parallelism: 1 })
  await restart('s1')
  await runs(6)
  await w.until(async () => (await run()).progress.finished === 6, 400_000)
  await runs(1)
  await w.apply({ job: { j: { ...j, command: 'other', parallelism: 9 } } })
  await runs(1)
  await update({ parallelism: 0 })
  await runs(14)
  await stop()
})

test('more memory goes to the tasks that start from then on', async () => {
  const j = { command: 'sleep 300', count: 2, parallelism: 1, mem: 64 }
  const { w, call, update, stop } = await world({ j })
  await call('START_JOB')
  await w.until(async () => w.running().length === 1)
  await update({ mem: 2048, parallelism: 2 })
  await w.until(async () => w.running().length === 2)
  const { tasks } = (await w.request('meseta.master.call', { type: 'GET_TASKS' })).get_tasks
  const mem = tasks.map(
    ({ resources }) => resources.find(({ name }) => name === 'mem').scalar.value,
  )
  assert.equal(
    mem.toSorted((a, b) => a - b),
    [64, 2048],
  )
  await stop()
})

test('a change that cannot work is refused, and changes nothing', async () => {
  const warned = { task_time_limit: '1h', warn_signal: 'USR1', time_limit: '2h' }
  const j = { command: 'sleep 5000', count: 2, together: true, ...warned }
  const { call, run, update, reaches, stop } = await world({ j })
  await call('START_JOB')
  await reaches('running')
  for (const [settings, more, problem] of [
    [{ parallelism: 1 }, {}, 'run 1 starts all its tasks together'],
    [{ task_time_limit: 30 }, {}, 'would warn 60 s before'],
    [{ mem: 0 }, {}, 'mem must be a size'],
    [{ time_limit: 99_999 }, {}, 'its time_limit stays'],
    [{ mem: 100 }, { retry: true }, 'has no failed tasks'],
  ] as const)
    assert.match((await update(settings, more)).error.message, problem)
  assert.is((await run()).settings, undefined)
  await call('STOP_RUN', { run: 1 })
  assert.is((await update({ mem: 100 })).error.code, 'NOT_FOUND')
  await update({ time_limit: 99_999, task_time_limit: 0 }, { retry: true })
  assert.equal((await run()).settings, { task_time_limit: 0, time_limit: 99_999 })
  await stop()
})

test('a run does not show why an earlier one of its name did not fit', async () => {
  const huge = { command: 'sleep 5', mem: '1TB' }
  const { w, call, run, update, reaches, stop } = await world({ j: huge })
  const fitsNowhere = () => w.until(async () => /fits nowhere.*\bmem/.test((await run()).reason))
  for (const isStopped of [false, true]) {
    await call('START_JOB')
    await fitsNowhere()
    await w.world.advance(2000)
    if (isStopped) await call('STOP_RUN', { run: 1 })
    await call('REMOVE_JOB')
    await w.apply({ job: { j: { command: 'sleep 5' } } })
    assert.is((await call('START_JOB')).start_job.run.reason, undefined)
    await call('REMOVE_JOB')
    await w.apply({ job: { j: huge } })
  }
  await call('START_JOB')
  await fitsNowhere()
  assert.is((await update({ mem: 64 })).update_run.run.reason, undefined)
  await reaches('finished')
  await stop()
})

test('a new job can follow a run that has begun, or has just ended', async () => {
  const { w, call, reaches, stop } = await world({ a: { command: 'sleep 20' } })
  await call('START_JOB', { name: 'a' })
  await w.apply({ job: { j: { command: 'true', after: 'a' } } })
  const { run, awaited } = (await call('FOLLOW_RUNS')).follow_runs
  assert.equal([run, awaited[0].job, awaited[0].run.number], [undefined, 'a', 1])
  assert.equal((await call('GET_JOB')).get_job.job.waits_for, ['a'])
  await reaches('finished')
  await w.apply({ job: { late: { command: 'true', after: 'a' } } })
  assert.is((await call('FOLLOW_RUNS', { name: 'late' })).follow_runs.run.cause, 'after a 1')
  await reaches('finished', 'late')
  await stop()
})

test('a task learns that it was preempted for a higher class', async () => {
  for (const together of [false, true]) {
    const j = { command: 'sleep 5000', cpus: 2, count: 2, together, class: 'spare', retries: 0 }
    const urgent = { command: 'sleep 5', cpus: 2, class: 'preferred' }
    const { w, call, reaches, processes, stop } = await world({ j, urgent })
    const told = () => processes.running().map(({ options }) => options.env?.MESETA_PREEMPTIONS)
    await call('START_JOB')
    await w.until(async () => told().length === 2)
    assert.equal(told(), ['0', '0'])
    await call('START_JOB', { name: 'urgent' })
    await reaches('finished', 'urgent')
    await w.until(async () => told().length === 2)
    assert.equal(told().sort(), together ? ['1', '1'] : ['0', '1'])
    await stop()
  }
})

test.run()
