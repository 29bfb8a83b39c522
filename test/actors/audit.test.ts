/** Audit records, from the calls that leave them to their readers, on a whole cluster in memory. */
import type { AuditQuery, AuditRecord } from '../../protocol/access/audit.ts'
import { agentCalls, masterCalls } from '../../protocol/operator/index.ts'
import { workCalls } from '../../protocol/work/index.ts'
import * as table from '../support/access-table.ts'
import { assert, suite } from '../support/suite.ts'
import { WorkWorld } from '../support/work-world.ts'

const test = suite('audit records')
const master = 'meseta.master.call'
const dayMs = 86_400_000

async function read(w: WorkWorld, query: AuditQuery = {}) {
  await w.world.advance(100)
  const records: AuditRecord[] = []
  for (let get_audit = query; ;) {
    const ask = async () => (await w.request(master, { type: 'GET_AUDIT', get_audit }))?.get_audit
    await w.until(async () => (await ask()) !== undefined)
    const page = await ask()
    records.push(...page.records)
    if (!page.more) return { records, silent: page.silent as string[] }
    const { time_ms, id } = records.at(-1)!
    get_audit = { ...query, after: { time_ms, id } }
  }
}

const objectsOf = async (w: WorkWorld, query: AuditQuery) =>
  (await read(w, query)).records.map(({ of }) => of)

async function weigh(w: WorkWorld, role: string, login?: string, more = {}): Promise<void> {
  const call = { type: 'UPDATE_WEIGHTS', update_weights: { weight_infos: [{ role, weight: 2 }] } }
  await w.until(async () => (await w.request(master, { ...call, ...more }, login)) !== undefined)
}

async function withTask() {
  const w = await WorkWorld.start({ agents: 1 })
  await w.apply({ service: { ledger: { command: 'sleep infinity' } } })
  await w.reaches('ledger', 'running')
  const [task] = (await w.request(master, { type: 'GET_TASKS' })).get_tasks.tasks
  const target = {
    agent: task.agent_id.value,
    framework: task.framework_id.value,
    task: task.task_id.value,
    container: task.statuses.at(-1).container_status.container_id.value,
  }
  const end = async () => {
    await w.call({ type: 'REMOVE_SERVICE', remove_service: { name: 'ledger' } })
    await w.until(async () => w.running().length === 0)
    await w.world.advance(120_000)
    await w.stop()
  }
  return { w, target, agent: `meseta.agent.${target.agent}.call`, end }
}

/** Calls that a read-only login may not send, although they change nothing that lasts. */
const unrecorded = /^(?:REPORT_\w+|WAIT_\w+|SEND_FILE|CONTINUE_\w+)$/

test('each call that changes something leaves one record with its caller, and no other does', async () => {
  const { w, target, agent, end } = await withTask()
  for (const [subject, calls, rows] of [
    [master, masterCalls, table.masterCallRows],
    [agent, agentCalls, table.agentCallRows],
    ['meseta.work.call', workCalls, table.workCallRows],
  ] as const) {
    for (const { name: type } of calls) {
      const [effect, , fields] = rows[type]!
      const { plan: _, ...body } = (fields?.(target) ?? {}) as { plan?: boolean }
      const by = `${subject.split('.')[1]}-${type}`
      await w.request(subject, { type, [type.toLowerCase()]: body }, by)
      const found = (await read(w, { by })).records.map(({ call }) => call)
      assert.equal(found, effect === 'changes' && !unrecorded.test(type) ? [type] : [], by)
    }
  }
  await w.call({ type: 'REMOVE_JOB', remove_job: { name: 'fresh' } })
  await end()
})

test('a command in a task has the person, the task and the command, but no variables', async () => {
  const { w, target, agent, end } = await withTask()
  const container_id = { value: 'shell', parent: { value: target.container } }
  const command = {
    shell: false,
    value: 'psql',
    arguments: ['innocent', '-c', 'drop table x'],
    environment: { variables: [{ name: 'PGPASSWORD', value: 'hunter2' }] },
  }
  await w.request(agent, { type: 'OPEN_SESSION', open_session: { container_id, command } }, 'ann')
  const write = { type: 'WRITE_SESSION', write_session: { container_id, end: true } }
  for (const login of ['ann', 'bob', 'bob']) await w.request(agent, write, login)
  const { records } = await read(w, { of: target.task })
  assert.equal(
    records.map(({ by, call, node, command }) => [by, call, node, command]),
    [
      ['ann', 'OPEN_SESSION', 'a1', "psql -c 'drop table x'"],
      ['bob', 'WRITE_SESSION', 'a1', undefined],
    ],
  )
  assert.not.match(JSON.stringify([records, w.world.ports('a1').log.lines]), 'hunter2')
  await end()
})

test('a caller without a login states its Unix user, and a login cannot', async () => {
  const w = await WorkWorld.start({ agents: 0 })
  await weigh(w, 'a', undefined, { unix_user: 'ann@h1' })
  await weigh(w, 'b', 'bob', { unix_user: 'ann@h1' })
  await weigh(w, 'c', undefined, { for_principal: 'bob' })
  assert.equal(await objectsOf(w, { by: 'ann' }), ['a'])
  assert.equal(await objectsOf(w, { by: 'bob' }), ['b', 'c'])
  await w.stop()
})

test('a framework leaves records when it subscribes and tears down', async () => {
  const w = await WorkWorld.start({ agents: 0 })
  const framework_id = { value: 'shop' }
  const framework_info = { id: framework_id, name: 'tills', user: 'web', failover_timeout: 60 }
  const send = (call: object) =>
    w.request('meseta.framework.shop.call', { framework_id, ...call }, 'shop')
  await send({ type: 'SUBSCRIBE', subscribe: { framework_info } })
  await send({ type: 'TEARDOWN' })
  assert.equal(
    (await read(w, { by: 'shop' })).records.map(({ call, of }) => `${call} ${of}`),
    ['SUBSCRIBE shop, tills', 'TEARDOWN shop, tills'],
  )
  await w.stop()
})

test('the framework of "meseta run" names its person and its command', async () => {
  const w = await WorkWorld.start({ agents: 0 })
  const framework_id = { value: 'run' }
  const labels = { labels: [{ key: 'meseta.unix_user', value: 'carl@h1' }] }
  const framework_info = {
    id: framework_id,
    name: 'run',
    user: 'root',
    failover_timeout: 60,
    labels,
  }
  const send = (call: object) => w.request('meseta.framework.run.call', { framework_id, ...call })
  await send({ type: 'SUBSCRIBE', subscribe: { framework_info } })
  const task = {
    name: 't',
    task_id: { value: 't' },
    agent_id: { value: 'a' },
    command: { value: 'touch /a' },
  }
  const image = { type: 'DOCKER', docker: { name: '/images/bb.tar' } }
  const inImage = (words: string[]) => ({
    ...task,
    container: { type: 'MESOS', mesos: { image } },
    command: { shell: false, value: '', arguments: words },
  })
  for (const each of [task, inImage(['echo', 'viaargs']), inImage([])]) {
    const operations = [{ type: 'LAUNCH', launch: { task_infos: [each] } }]
    await send({ type: 'ACCEPT', accept: { offer_ids: [{ value: 'o' }], operations } })
  }
  await send({ type: 'TEARDOWN' })
  assert.equal(
    (await read(w, { by: 'carl' })).records.map(({ call, command, details }) => [
      call,
      command,
      details,
    ]),
    [
      ['SUBSCRIBE', undefined, undefined],
      ['ACCEPT', 'touch /a', undefined],
      ['ACCEPT', 'echo viaargs', 'image=/images/bb.tar'],
      ['ACCEPT', undefined, 'image=/images/bb.tar'],
      ['TEARDOWN', undefined, undefined],
    ],
  )
  await w.stop()
})

test('a record says what a team was granted, and a dry run has one only if it is denied', async () => {
  const w = await WorkWorld.start({ agents: 0, master: { authenticate: true } })
  const add_team = { name: 'shop', settings: { users: ['postgres'] } }
  await w.request(master, { type: 'ADD_TEAM', add_team })
  await w.request(master, { type: 'ADD_MEMBER', add_member: { team: 'shop', name: 'ann' } })
  await w.request(master, {
    type: 'ADD_TEAM',
    add_team: { name: 'shop', settings: { processes: 0 } },
  })
  const [added, , changed] = (await read(w, { of: 'shop' })).records
  assert.equal([added?.call, added?.details], ['ADD_TEAM', 'settings={"users":["postgres"]}'])
  assert.equal([changed?.call, changed?.details], ['SET_TEAM', 'settings={"processes":"none"}'])
  await w.world.advance(2000)
  for (const name of ['shop/a', 'lab/a']) {
    const work = { service: { [name]: { command: 'true' } } }
    await w.call({ type: 'APPLY_WORK', apply_work: { work, plan: true } }, 'ann')
  }
  assert.equal(await objectsOf(w, { by: 'ann' }), ['lab/a'])
  await w.stop()
})

test('members may not read records, and no login may report any', async () => {
  const w = await WorkWorld.start({ agents: 0, master: { authenticate: true } })
  await w.request(master, { type: 'ADD_TEAM', add_team: { name: 'shop', settings: {} } })
  await w.request(master, { type: 'ADD_MEMBER', add_member: { team: 'shop', name: 'ann' } })
  const { error } = await w.request(master, { type: 'GET_AUDIT' }, 'ann')
  assert.match(
    error.message,
    /^ann may not read the audit log: .* only operators and admins read it/,
  )
  assert.ok((await w.request(master, { type: 'GET_AUDIT' }, 'ops')).get_audit.records.length > 0)
  const report = { type: 'REPORT_AUDIT', report_audit: { records: [], sent_ms: 0 } }
  assert.is((await w.request(master, report, 'ops')).error.code, 'DENIED')
  await w.stop()
})

test('records outlast their leader, and the answer names the master that is silent', async () => {
  const options = { replicas: 'm' }
  const w = await WorkWorld.start({ agents: 0, master: options })
  // The same nodes as a new cluster of three masters.
  await w.crash('s1')
  await w.crash('m')
  Object.assign(options, { replicas: 'm,m2,m3', work_dir: '/three' })
  for (const name of ['m', 'm2', 'm3']) await w.boot(name)
  await weigh(w, 'first', 'ann')
  await w.world.advance(100)
  const [{ node: leader = '' } = {}] = (await read(w, { by: 'ann' })).records
  await w.crash(leader)
  await weigh(w, 'second', 'ann')
  const { records, silent } = await read(w, { by: 'ann' })
  assert.equal([records.map(({ of }) => of), silent], [['first', 'second'], [leader]])
  for (const name of [...w.nodes.keys()]) await w.crash(name)
  for (const name of ['m', 'm2', 'm3']) await w.boot(name)
  assert.equal(await objectsOf(w, { by: 'ann' }), ['first', 'second'])
  await w.stop()
})

test('what the scheduler does while no master leads is reported later, with its time', async () => {
  const w = await WorkWorld.start({ agents: 0 })
  await w.call({ type: 'GET_SERVICES' }, 'ann')
  await w.crash('m')
  await w.call({ type: 'REMOVE_JOB', remove_job: { name: 'nightly' } }, 'ann')
  await w.world.advance(60_000)
  await w.boot('m')
  await w.until(async () => (await objectsOf(w, { by: 'ann' })).length > 0)
  const [record, ...others] = (await read(w, { by: 'ann' })).records
  assert.equal([record?.of, record?.refused, others], ['nightly', 'NOT_FOUND', []])
  assert.ok(record!.time_ms <= w.world.ports('m').clock.now() - 60_000)
  await w.stop()
})

async function report(w: WorkWorld, by: string, objects: string[], ageMs = 0): Promise<void> {
  const sent_ms = w.world.ports('m').clock.now()
  const records = objects.map((of) => ({
    time_ms: sent_ms - ageMs,
    id: `${by} ${of.slice(0, 10)}`,
    node: 'g',
    call: 'SIGN_IN',
    by,
    of,
  }))
  await w.request(master, { type: 'REPORT_AUDIT', report_audit: { records, sent_ms } })
  await w.world.advance(100)
}

test('a login that floods loses only its own oldest records, and pages miss none', async () => {
  const w = await WorkWorld.start({ agents: 0, master: { audit_size_mb: 1 } })
  await weigh(w, 'early', 'ann')
  const numbers = Array.from({ length: 3000 }, (_, index) => String(index).padStart(4, '0'))
  const long = numbers.map((number) => number.padEnd(900, '.'))
  while (long.length > 0) await report(w, 'eve', long.splice(0, 100))
  assert.equal(await objectsOf(w, { by: 'ann' }), ['early'])
  const kept = (await objectsOf(w, { by: 'eve' })).map((of) => of.slice(0, 4))
  assert.ok(kept.length > 500 && kept.length < 1100, `${kept.length} are kept`)
  assert.equal(kept, numbers.slice(-kept.length))
  await w.stop()
})

test('the records of the last days are kept', async () => {
  const w = await WorkWorld.start({ agents: 0, master: { audit_days: 3 } })
  for (const days of [4, 3, 2, 1, 0]) await report(w, 'ann', [`${days}`], days * dayMs)
  assert.equal(await objectsOf(w, { by: 'ann' }), ['2', '1', '0'])
  const until_ms = w.world.ports('m').clock.now() - dayMs / 2
  assert.equal(await objectsOf(w, { by: 'ann', since_ms: until_ms - dayMs, until_ms }), ['1'])
  await w.stop()
})

test('text cannot forge a record, and a line that a crash has cut hides no other', async () => {
  const w = await WorkWorld.start({ agents: 0 })
  const forged = '"}\n{"time_ms":1,"id":"x","call":"TEARDOWN","by":"bob","of":""}\n'
  await report(w, '../ann', [forged])
  await w.crash('m')
  const { disk } = w.world.ports('m')
  const [day] = await w.world.run(disk.list('/m/audit'))
  for (const name of await w.world.run(disk.list(`/m/audit/${day}`))) {
    const file = await w.world.run(disk.open(`/m/audit/${day}/${name}`, 'append'))
    await w.world.run(file.append(Buffer.from('{"time_ms":')).then(() => file.close()))
  }
  await w.boot('m')
  await weigh(w, 'later', '../ann')
  assert.equal(await objectsOf(w, { by: '../ann' }), [forged, 'later'])
  assert.equal(await objectsOf(w, { by: 'bob' }), [])
  await w.stop()
})

test.run()
