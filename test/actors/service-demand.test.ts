/** Scaling by demand on a whole cluster in memory, with a scripted engine. */
import { decode } from '../../protocol/encoding/codec.ts'
import { perl } from '../../src/containers/exec/input.ts'
import { connectScheduler } from '../../src/framework/index.ts'
import { assert, suite } from '../support/suite.ts'
import { WorkWorld, type WorkWorldOptions } from '../support/work-world.ts'

const test = suite('scaling by demand')

const command = 'sleep infinity'
const update = { healthy_after: 1 }
const head = { command, update, user: 'nobody', place: { on: { host: 'a1' } } }
const scale = {
  min: 0,
  max: 4,
  run_in: 'head',
  demand: 'demand',
  retire: 'retire',
  interval: 2,
  timeout: 10,
  down_after: 20,
}
const worker = { command, update, user: 'nobody', ports: ['rpc'], scale }

/** Undefined: the command hangs. */
type Outcome = string | { stderr: string } | undefined

/** Stands in for the commands, and for the program that holds their streams. */
class Engine {
  demand: Outcome = '0'
  /** The instances that it names when it is asked, by their names. */
  idle: string[] = []
  retire = async (lines: string[]): Promise<Outcome> =>
    lines.filter((line) => this.idle.includes(line.split(' ')[1])).join('\n')
  readonly runs: Array<{ uid?: number; env: object; lines: string[] }> = []

  async attach(w: WorkWorld): Promise<void> {
    const { disk, processes } = w.world.ports('a1')
    await w.world.run(disk.makeDirectory('/usr/bin').then(() => disk.writeFile(perl, Buffer.of())))
    processes.script(perl, ({ args, uid, env: held }) => {
      const env = Object.fromEntries(
        Object.entries(held).map(([name, value]) => [name.replace(/^MESETA_COMMAND_/, ''), value]),
      )
      const directory = args[3]
      const inputUntil = async (kind: string): Promise<string[]> => {
        for (;;) {
          const names = (await disk.list(directory)).filter((name) => name.startsWith('stdin.'))
          const files = await Promise.all(
            names.map((name) => disk.readFile(`${directory}/${name}`)),
          )
          const pieces = files.map((file) => Buffer.from(file).toString())
          if (pieces.includes(kind)) return pieces.flatMap((each) => each.slice(1) || [])
          await new Promise((resolve) => w.world.clock.setTimeout(() => resolve(0), 100))
        }
      }
      const run = async () => {
        const lines = (await inputUntil('c')).join('').split('\n').slice(0, -1)
        this.runs.push({ uid, env, lines })
        const outcome = args.at(-1) === 'demand' ? this.demand : await this.retire(lines)
        if (outcome === undefined) return inputUntil('e').then(() => 143)
        const [stream, text] =
          typeof outcome === 'string' ? ['stdout', outcome] : ['stderr', outcome.stderr]
        await disk.writeFile(`${directory}/${stream}.0`, Buffer.from(text))
        return stream === 'stdout' ? 0 : 7
      }
      return {
        program(exit) {
          run().then(exit, () => {})
          return () => {}
        },
      }
    })
  }
}

async function cluster(options: WorkWorldOptions = {}) {
  const w = await WorkWorld.start(options)
  const engine = new Engine()
  await engine.attach(w)
  const indexes = async (name = 'worker') => (await w.instances(name)).map(({ index }) => index)
  const settlesAt = (wanted: number[], name = 'worker') =>
    w.until(async () => {
      const { count, available, state } = await w.service(name)
      const isQuiet = count === wanted.length && available === count && state !== 'updating'
      return isQuiet && String(await indexes(name)) === String(wanted)
    })
  return { w, engine, indexes, settlesAt }
}

async function withWorkers(count: number, options: WorkWorldOptions = {}) {
  const made = await cluster(options)
  made.engine.demand = `${count}\n`
  await made.w.apply({ service: { head, worker } })
  await made.settlesAt([...Array(count).keys()])
  return made
}

test('it grows at once up to its max, and returns to zero after the delay', async () => {
  const { w, engine, indexes, settlesAt } = await withWorkers(0)
  await w.apply({ service: { client: { command, update, after: ['worker'] } } })
  await w.reaches('client', 'running')
  await w.until(async () => (await w.service('worker')).reason === 'starts on demand')
  engine.demand = '22.5'
  await w.until(async () => (await indexes()).length === 4, 4000)
  assert.is((await w.service('worker')).demand, 23)
  assert.is(engine.runs[0].uid, 65534)
  assert.match(JSON.stringify(engine.runs[0].env), '"MESETA_SERVICE":"head"')

  engine.idle = ['worker-0', 'worker-1', 'worker-2', 'worker-3']
  engine.demand = '0'
  await w.world.advance(18_000)
  assert.equal(await indexes(), [0, 1, 2, 3])
  await settlesAt([])
  await w.stop()
})

test('only named instances end, and the others keep their indexes through a failover and an update', async () => {
  const { w, engine, indexes, settlesAt } = await withWorkers(4, { schedulers: 3 })
  const ids = async () => (await w.instances('worker')).map(({ task_id }) => task_id)
  const before = await ids()
  engine.demand = '1'
  await w.world.advance(60_000)
  assert.equal(await ids(), before)
  const asked = engine.runs.findLast(({ lines }) => lines.length > 0)
  assert.match(asked.lines[0], new RegExp(`^${before[3]} worker-3 \\S+:31\\d{3}$`))
  assert.is(asked.env.MESETA_SCALE_SURPLUS, '3')
  assert.is(asked.env.MESETA_SCALE_PREEMPTED, 'false')

  engine.idle = ['worker-0', 'worker-2']
  await settlesAt([1, 3])
  await w.crash(w.leaders()[0])
  await w.world.advance(60_000)
  assert.equal(await ids(), [before[1], before[3]])
  assert.is((await w.service('worker')).demand, 1)

  await w.apply({ service: { worker: { ...worker, env: { NEW: '1' } } } })
  await settlesAt([1, 3])
  assert.is((await w.service('worker')).outcome.reason, 'done')
  engine.demand = '3'
  await w.until(async () => (await indexes()).length === 3)
  assert.equal(await indexes(), [0, 1, 3])
  await w.stop()
})

test('an instance that exits while it is retired is neither replaced nor a failure', async () => {
  const { w, engine, settlesAt } = await withWorkers(2)
  const [first] = await w.instances('worker')
  engine.retire = async () => {
    for (const host of ['a1', 'a2']) {
      const { processes } = w.world.ports(host)
      for (const { pid, options } of processes.running())
        if (options.env.MESOS_TASK_ID === first.task_id) processes.kill(pid, 'SIGKILL', true)
    }
    await new Promise((resolve) => w.world.clock.setTimeout(() => resolve(0), 5000))
    return first.task_id
  }
  engine.demand = '1'
  await settlesAt([1])
  const { get_service } = await w.call({ type: 'GET_SERVICE', get_service: { name: 'worker' } })
  assert.equal(get_service.failures, [])
  await w.stop()
})

test('a command that fails, hangs or prints nonsense keeps the count, and is reported once', async () => {
  const { w, engine, indexes, settlesAt } = await withWorkers(2)
  const events: string[] = []
  const listener = await w.world.run(w.world.broker.transport('operator').connect({ name: 'e' }))
  listener.subscribe('meseta.work.event', ({ data }) => events.push(decode(data).value.value.type))
  engine.retire = async () => 'cannot retire worker-1'
  for (const [outcome, reason] of [
    [{ stderr: 'Traceback\nno connection\n' }, 'demand exited with status 7: no connection'],
    [undefined, 'demand did not end within 10 s'],
    ['{"workers": 0}', 'demand printed "{"workers": 0}" instead of a number'],
    ['', 'demand printed nothing instead of a number'],
    ['0', 'retire printed "cannot retire worker-1", which names no instance'],
  ] as const) {
    engine.demand = outcome
    await w.world.advance(40_000)
    assert.is((await w.service('worker')).reason, reason)
    assert.equal(await indexes(), [0, 1])
  }
  engine.retire = async () => 'worker-0\nworker-1\n'
  await settlesAt([])
  assert.is(events.filter((type) => type === 'SCALING_FAILED').length, 5)
  assert.equal(events.slice(-2).sort(), ['SCALING_RESUMED', 'SERVICE_SCALED'])
  await w.call({ type: 'REMOVE_SERVICE', remove_service: { name: 'head' } })
  await w.until(async () => /head, which does not exist/.test((await w.service('worker')).reason))
  await w.world.run(listener.close())
  await w.stop()
})

test('neither an operator nor a lower max ends a busy instance', async () => {
  const { w, engine, indexes, settlesAt } = await withWorkers(2)
  const scaleTo = (count: number) =>
    w.call({ type: 'SCALE_SERVICE', scale_service: { name: 'worker', count } })
  assert.match((await scaleTo(1)).error.message, 'its instances may be busy')
  await scaleTo(3)
  await settlesAt([0, 1, 2])
  assert.is((await w.apply({ service: { worker } }))[0].change, 'none')
  await w.apply({ service: { worker: { ...worker, scale: { ...scale, max: 1 } } } })
  await w.world.advance(30_000)
  assert.equal(await indexes(), [0, 1, 2])
  engine.idle = ['worker-0', 'worker-1']
  await settlesAt([2])
  await w.stop()
})

test('instances that wait for room go without asking, and without retire the highest end', async () => {
  const { w, engine, settlesAt } = await cluster()
  const { retire: _, ...plain } = scale
  engine.demand = '4'
  await w.apply({
    service: { head, worker: { ...worker, cpus: 3 }, web: { ...head, scale: plain } },
  })
  await settlesAt([0, 1, 2, 3], 'web')
  engine.demand = '2'
  await settlesAt([0, 1])
  await settlesAt([0, 1], 'web')
  assert.ok(engine.runs.every(({ lines }) => lines.length === 0))
  await w.stop()
})

test('an update is done when the instances that find room work, also one that began at zero', async () => {
  const { w, engine } = await withWorkers(1)
  engine.demand = '0'
  engine.idle = ['worker-0']
  await w.reaches('worker', 'stopped')
  await w.apply({
    service: { worker: { ...worker, cpus: 3, update: { ...update, deadline: 15 } } },
  })
  await w.world.advance(14_000)
  engine.demand = '4'
  await w.until(async () => (await w.service('worker')).outcome !== undefined)
  const { outcome, count, version } = await w.service('worker')
  assert.equal([outcome.reason, count, version], ['done', 4, 2])

  const free = { ...update, surge: '100%', min_available: 0 }
  await w.apply({ service: { worker: { ...worker, cpus: 2.5, update: free } } })
  await w.until(async () => (await w.service('worker')).outcome?.version === 3)
  assert.is((await w.service('worker')).outcome.reason, 'done')
  await w.stop()
})

test('a login cannot run its commands in an instance that it could not enter', async () => {
  const rule = (name: string, users: object) => ({ principals: { values: [name] }, users })
  const run_tasks = [rule('ann', { values: ['nobody'] }), rule('ann', { type: 'NONE' })]
  const guarded = { authenticate: true, acls: JSON.stringify({ run_tasks }) }
  const { w, engine } = await cluster({ master: guarded, agent: guarded })
  const apply = (service: object) =>
    w.call({ type: 'APPLY_WORK', apply_work: { work: { service } } }, 'ann')
  // The service of an admin has no owner, but a login may be allowed to change it.
  await w.apply({ service: { worker: { ...worker, scale: { max: 1 } } } })
  await w.until(async () => (await apply({ worker })).error === undefined)
  await w.apply({ service: { head: { ...head, user: 'root' } } })
  await w.until(async () => /demand could not run: .*ann/.test((await w.service('worker')).reason))
  assert.is((await apply({ other: worker })).error.code, 'DENIED')
  assert.equal(engine.runs, [])
  await w.stop()
})

for (const isForgotten of [false, true])
  test(`the commands of a ${isForgotten ? 'forgotten' : 'former'} member go on, but only where she could run them`, async () => {
    const run_tasks = [{ principals: { values: ['amy'] }, users: { values: ['nobody'] } }]
    const guarded = { authenticate: true, acls: JSON.stringify({ run_tasks }) }
    const { w, engine, settlesAt } = await cluster({ master: guarded, agent: guarded })
    const admin = (type: string, fields: object) =>
      w.request('meseta.master.call', { type, [type.toLowerCase()]: fields })
    const apply = async (login: string, service: object) => {
      const { error } = await w.call(
        { type: 'APPLY_WORK', apply_work: { work: { service } } },
        login,
      )
      assert.is(error?.message, undefined)
    }
    await w.world.advance(5000)
    const settings = { users: ['nobody'], memory_limit: false, processes: 0 }
    await admin('ADD_TEAM', { name: 'shop', settings })
    for (const name of ['ann', 'amy']) await admin('ADD_MEMBER', { team: 'shop', name })
    await apply('ann', { head, worker })
    await admin('REMOVE_MEMBER', { team: 'shop', name: 'ann' })
    if (isForgotten) await admin('FORGET_MEMBER', { name: 'ann' })
    await w.world.advance(2000)
    engine.demand = '2'
    await settlesAt([0, 1], 'shop/worker')

    await admin('ADD_TEAM', { name: 'shop', settings: { ...settings, users: [] } })
    await w.until(async () => /could not run: ann/.test((await w.service('shop/worker')).reason))
    engine.demand = '3'
    await apply('amy', { worker })
    await settlesAt([0, 1, 2], 'shop/worker')
    await w.stop()
  })

test('mistakes in scale are refused with their cause', async () => {
  const w = await WorkWorld.start({ agents: 0 })
  for (const [given, problem] of [
    [{ min: 0, max: 2 }, 'min of 0, which needs demand'],
    [{ min: 0, max: 2, demand: 'x' }, 'name it in run_in'],
    [{ max: 2, retire: 'x' }, 'has retire, but no demand'],
    [{ max: 2, demand: 'x', target: '50%' }, 'both target and demand'],
    [{ max: 2, demand: 'http://head/n' }, 'not a URL'],
    [{ ...scale, run_in: 'other/head' }, 'in the same role'],
    [{ ...scale, interval: 0 }, 'from 1s'],
    [{ max: 2, give_back_after: 1 }, 'has give_back_after, but no demand'],
    [{ ...scale, give_back_after: 21 }, 'above its down_after of 20s'],
  ] as const) {
    const work = { service: { worker: { command, scale: given } } }
    assert.match(
      (await w.call({ type: 'APPLY_WORK', apply_work: { work } })).error.message,
      problem,
    )
  }
  await w.stop()
})

test('a preempted instance ends when its engine retires it, or else just before the deadline', async () => {
  const master = { preemption: 'shares', preemption_grace_ms: 60_000 }
  const resources = 'cpus:0.5;mem:4096;disk:1000;ports:[31000-31099]'
  const { w, engine, indexes } = await withWorkers(4, { agents: 1, resources, master })
  const count = async () => (await indexes()).length
  await w.apply({ service: { 'shop/db': { command, cpus: 0.2 } } })
  await w.world.advance(20_000)
  assert.is(await count(), 4)
  const asked = engine.runs.findLast(({ lines }) => lines.length > 0)?.lines ?? []
  assert.is(asked.length, 2)
  engine.idle = [asked[0].split(' ')[1]]
  await w.until(async () => (await count()) === 3, 5000)
  await w.until(async () => (await count()) === 2, 38_000)
  await w.reaches('shop/db', 'running')
  await w.stop()
})

test('a busy instance stays if its preemption is withdrawn', async () => {
  const master = { preemption: 'shares', preemption_grace_ms: 60_000 }
  const resources = 'cpus:0.5;mem:4096;disk:1000;ports:[31000-31099]'
  const { w } = await withWorkers(4, { agents: 1, resources, master })
  const before = await w.instances('worker')
  await w.apply({ service: { 'shop/db': { command } } })
  await w.until(async () => /preempted for the role shop/.test((await w.service('worker')).reason))
  await w.call({ type: 'REMOVE_SERVICE', remove_service: { name: 'shop/db' } })
  await w.world.advance(70_000)
  const { reason, preemptions } = await w.service('worker')
  assert.equal([await w.instances('worker'), reason, preemptions], [before, undefined, undefined])
  await w.call({ type: 'REMOVE_SERVICE', remove_service: { name: 'worker' } })
  await w.world.advance(15_000)
  await w.stop()
})

/** Four workers and their head fill the cluster. One worker is busy, and the others would stay for an hour. */
async function withIdleWorkers(more: object, master: WorkWorldOptions['master'] = {}) {
  const resources = 'cpus:0.5;mem:4096;disk:1000;ports:[31000-31099]'
  const made = await cluster({ agents: 1, resources, master })
  made.engine.demand = '4'
  const patient = { ...scale, down_after: '1h', ...more }
  await made.w.apply({ service: { head, worker: { ...worker, scale: patient } } })
  await made.settlesAt([0, 1, 2, 3])
  made.engine.demand = '1'
  made.engine.idle = ['worker-0', 'worker-1', 'worker-3']
  return made
}

test('idle instances give their room back once another role waits, if the document says so', async () => {
  const { w, indexes, settlesAt } = await withIdleWorkers({})
  await w.apply({ service: { 'shop/db': { command, update } } })
  await w.world.advance(30_000)
  assert.equal(await indexes(), [0, 1, 2, 3])
  const generous = { ...scale, down_after: '1h', give_back_after: 4 }
  await w.apply({ service: { worker: { ...worker, scale: generous } } })
  await settlesAt([2])
  await w.reaches('shop/db', 'running')
  assert.is((await w.service('worker')).preemptions, undefined)
  await w.stop()
})

test('a master that preempts also tells of other frameworks that wait', async () => {
  const master = { preemption: 'guarantees' }
  const { w, indexes, settlesAt } = await withIdleWorkers({ give_back_after: 4 }, master)
  await w.world.advance(20_000)
  assert.equal(await indexes(), [0, 1, 2, 3])
  const { driver, close } = await w.world.run(
    connectScheduler({
      ports: w.world.ports('spark'),
      framework: { name: 'spark', user: 'nobody', role: 'lab' },
      callbacks: {},
    }),
  )
  driver.request([{ cpus: 0.2, count: 1 }])
  await settlesAt([2])
  await w.world.run(close())
  await w.stop()
})

for (const preemption of ['off', 'guarantees']) {
  test(`idle instances stay for their own role, and for work that could not start anyway (preemption ${preemption})`, async () => {
    const { w, indexes } = await withIdleWorkers({ give_back_after: 4 }, { preemption })
    const quota_configs = [{ role: 'lab', limits: { cpus: { value: 0.05 } } }]
    const update_quota = { quota_configs, force: true }
    const answer = await w.request('meseta.master.call', { type: 'UPDATE_QUOTA', update_quota })
    assert.is(answer.error, undefined)
    await w.apply({
      service: { own: { command }, 'shop/huge': { command, cpus: 64 }, 'lab/db': { command } },
    })
    await w.world.advance(30_000)
    assert.equal(await indexes(), [0, 1, 2, 3])
    await w.stop()
  })
}

test.run()
