/** Mesos' older endpoints: what dashboards, exporters and Mesos-DNS read, and what scripts change. */
import { readFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { clusterFor } from '../support/cluster.ts'
import { gatewayFor } from '../support/gateway.ts'
import { Running } from '../support/meseta.ts'
import { exchange } from '../support/raw-http.ts'
import { assert, suite } from '../support/suite.ts'
import { until } from '../support/wait.ts'

/** What a body says; the tests look whether it is so. */
type Json = ReturnType<typeof JSON.parse>

const test = suite('gateway, older endpoints')
const slow = { timeoutMs: 180_000 }
const cluster = clusterFor(test)
const gateway = gatewayFor(test, cluster)

async function read(path: string): Promise<Json> {
  const { status, headers, body } = await gateway().get(path)
  assert.is(status, 200, `${path}: ${body}`)
  assert.is(headers['content-type'], 'application/json')
  return JSON.parse(Buffer.from(body, 'latin1').toString())
}

/** Paths of all that a document lacks or has in another type. */
function differences(shape: Json, found: Json, place = ''): string[] {
  if (Array.isArray(shape)) {
    if (!Array.isArray(found)) return [`${place}: ${JSON.stringify(found)}`]
    return shape.length === 0 ? [] : differences(shape[0], found[0], `${place}[0]`)
  }
  if (typeof shape !== 'object') {
    return typeof found === shape ? [] : [`${place}: ${JSON.stringify(found)}`]
  }
  if (typeof found !== 'object' || found === null) return [`${place}: ${JSON.stringify(found)}`]
  return Object.keys(shape).flatMap((key) => differences(shape[key], found[key], `${place}.${key}`))
}

const resources = { cpus: 'number', gpus: 'number', mem: 'number', disk: 'number' }

/** Names that mesos_exporter reads of `/metrics/snapshot`; it reports each that is missing. */
const exporterNames = (of: 'master' | 'agent') =>
  readFileSync(resolve(import.meta.dirname, '..', 'data', 'mesos-exporter', `${of}.txt`), 'utf8')
    .trim()
    .split('\n')

/** What Mesos' exporter and Mesos-DNS read of `/state`, by type. */
const stateShape = {
  version: 'string',
  start_time: 'number',
  elected_time: 'number',
  id: 'string',
  pid: 'string',
  hostname: 'string',
  activated_slaves: 'number',
  deactivated_slaves: 'number',
  unreachable_slaves: 'number',
  leader: 'string',
  leader_info: { id: 'string', pid: 'string', port: 'number', hostname: 'string' },
  cluster: 'string',
  flags: {},
  slaves: [
    {
      id: 'string',
      hostname: 'string',
      port: 'number',
      pid: 'string',
      attributes: {},
      registered_time: 'number',
      resources: { ...resources, ports: 'string' },
      used_resources: resources,
      offered_resources: resources,
      reserved_resources: {},
      unreserved_resources: resources,
      active: 'boolean',
      version: 'string',
      capabilities: ['string'],
    },
  ],
  recovered_slaves: [],
  frameworks: [
    {
      id: 'string',
      name: 'string',
      hostname: 'string',
      webui_url: 'string',
      active: 'boolean',
      user: 'string',
      failover_timeout: 'number',
      checkpoint: 'boolean',
      registered_time: 'number',
      unregistered_time: 'number',
      resources,
      used_resources: resources,
      offered_resources: resources,
      capabilities: [],
      tasks: [
        {
          id: 'string',
          name: 'string',
          framework_id: 'string',
          executor_id: 'string',
          slave_id: 'string',
          state: 'string',
          role: 'string',
          resources,
          statuses: [
            {
              state: 'string',
              timestamp: 'number',
              container_status: {
                container_id: { value: 'string' },
                network_infos: [{ ip_addresses: [{ ip_address: 'string' }] }],
              },
            },
          ],
        },
      ],
      unreachable_tasks: [],
      completed_tasks: [],
      offers: [],
      executors: [],
    },
  ],
  completed_frameworks: [],
  orphan_tasks: [],
  unregistered_frameworks: [],
}

let run: Running
test.before(async () => {
  run = new Running(['run', '--name', 'cheese', '--cpus', '0.5', '--', 'sleep', '1000'], {
    MESETA_NATS_URL: cluster().natsUrl,
  })
  const running = async () =>
    (await read('/tasks')).tasks.some((task: Json) => task.state === 'TASK_RUNNING')
  await until(running, { what: 'a running task', timeoutMs: 60_000 })
})
test.after(async () => {
  run.child.kill('SIGINT')
  await run.ended
})

test('/state has every key that exporters and Mesos-DNS read', slow, async () => {
  const state = await read('/master/state.json')
  assert.equal(differences(stateShape, state), [])
  assert.is(state.leader, `master@127.0.0.1:${gateway().port}`)
  const [agent] = state.slaves
  assert.match(agent.pid, /^slave\(1\)@[^@:]+:5051$/)
  assert.is(agent.resources.ports, '[31000-31999]')
  const [framework] = state.frameworks
  const [task] = framework.tasks
  assert.equal([task.slave_id, task.framework_id], [agent.id, framework.id])
})

test('exporters find every metric and list that they read', slow, async () => {
  const [shape] = stateShape.frameworks
  assert.equal(differences({ slaves: stateShape.slaves }, await read('/slaves')), [])
  assert.equal(differences({ tasks: shape?.tasks }, await read('/tasks')), [])

  const [{ id }] = (await read('/slaves')).slaves
  for (const [of, path] of [
    ['master', '/metrics/snapshot'],
    ['agent', `/agents/${id}/metrics/snapshot`],
  ] as const) {
    const snapshot = await read(path)
    const missing = exporterNames(of).filter((name) => typeof snapshot[name] !== 'number')
    assert.equal(missing, [], of)
  }
  const [executor] = await read(`/agents/${id}/monitor/statistics`)
  const statistics = { cpus_limit: 'number', mem_limit_bytes: 'number', mem_rss_bytes: 'number' }
  const own = { executor_id: 'string', executor_name: 'string', framework_id: 'string' }
  assert.equal(differences({ ...own, source: 'string', statistics }, executor), [])
  const { frameworks } = await read(`/agents/${id}/slave(1)/state`)
  const running = { id: 'string', name: 'string', source: 'string', tasks: shape?.tasks }
  assert.equal(differences([{ id: 'string', executors: [running] }], frameworks), [])
})

test('/state-summary counts tasks by state', slow, async () => {
  const { slaves, frameworks } = await read('/state-summary')
  assert.is(slaves[0].TASK_RUNNING, 1)
  assert.is(slaves[0].TASK_FAILED, 0)
  assert.equal(slaves[0].framework_ids, [frameworks[0].id])
  assert.is(frameworks[0].TASK_RUNNING, 1)
  assert.equal(frameworks[0].slave_ids, [slaves[0].id])
})

test('lists can be filtered to one entry, by path, query or form', slow, async () => {
  const { slaves } = await read('/slaves')
  const [{ id }] = slaves
  assert.ok(slaves[0].unreserved_resources_full.length > 0)
  assert.is((await read(`/slaves/${id}`)).slaves.length, 1)
  assert.is((await read('/slaves?slave_id=other')).slaves.length, 0)
  const form = await exchange(gateway().port, 'POST /slaves', 'slave_id=other')
  assert.equal(JSON.parse(form.body).slaves, [])
  const { frameworks } = await read('/frameworks')
  assert.is((await read(`/frameworks?framework_id=${frameworks[0].id}`)).frameworks.length, 1)
  assert.is((await read('/tasks?limit=0')).tasks.length, 0)
  assert.is((await read('/tasks?limit=-1&order=asc')).tasks.length, 1)
  assert.is((await read('/tasks?task_id=other')).tasks.length, 0)
})

test('roles, weights, quota and maintenance are read and changed', slow, async () => {
  const send = (line: string, body: string) => exchange(gateway().port, line, body)
  const done = async (line: string, body: string) => {
    const { status, headers, body: answer } = await send(line, body)
    assert.equal([status, headers['content-length']], [200, '0'], `${line}: ${answer}`)
  }
  await done('PUT /weights', '[{"role":"dev","weight":2}]')
  assert.equal(await read('/weights'), [{ role: 'dev', weight: 2 }])

  const guarantee = [{ name: 'cpus', type: 'SCALAR', scalar: { value: 1 } }]
  const quota = JSON.stringify({ role: 'dev', guarantee })
  await done('POST /quota', quota)
  assert.is((await send('POST /quota', quota)).status, 400)
  const [info] = (await read('/quota')).infos
  assert.equal([info.role, info.guarantee], ['dev', guarantee])
  const role = (await read('/roles')).roles.find(({ name }: Json) => name === 'dev')
  assert.equal([role.weight, role.quota.guarantee, role.quota.limit], [2, { cpus: 1 }, { cpus: 1 }])
  assert.is((await send('DELETE /quota/dev', '')).status, 200)
  assert.is((await send('DELETE /quota/dev', '')).status, 400)

  const machine = { hostname: 'spare' }
  const unavailability = { start: { nanoseconds: 1 } }
  const schedule = { windows: [{ machine_ids: [machine], unavailability }] }
  await done('POST /maintenance/schedule', JSON.stringify(schedule))
  assert.equal(await read('/maintenance/schedule'), schedule)
  await done('POST /machine/down', JSON.stringify([machine]))
  assert.equal((await read('/maintenance/status')).down_machines, [machine])
  await done('POST /machine/up', JSON.stringify([machine]))
  assert.is((await send('PUT /maintenance/schedule', '{}')).status, 405)
})

test('forms reserve and release resources', slow, async () => {
  const [{ id }] = (await read('/slaves')).slaves
  const reservation = { type: 'DYNAMIC', role: 'dev', principal: 'me' }
  const reserved = [
    { name: 'cpus', type: 'SCALAR', scalar: { value: 1 }, reservations: [reservation] },
  ]
  const form = `slaveId=${id}&resources=${encodeURIComponent(JSON.stringify(reserved))}`
  const send = (line: string, body: string) => exchange(gateway().port, line, body)
  assert.is((await send('POST /master/reserve', form)).status, 202)
  const reservedCpus = async () => (await read('/slaves')).slaves[0].reserved_resources.dev?.cpus
  const during = { what: 'the agent to carry it out', timeoutMs: 20_000 }
  await until(async () => (await reservedCpus()) === 1, during)
  assert.is((await send('POST /unreserve', form)).status, 202)
  await until(async () => (await reservedCpus()) === undefined, during)
  assert.is((await send('POST /reserve', `slaveId=${id}`)).status, 400)
  assert.is((await send('GET /reserve', '')).status, 405)
  assert.is((await send('POST /teardown', 'frameworkId=nobody')).status, 400)
})

test("Mesos' routes refuse dry runs and values that they do not understand", slow, async () => {
  assert.is((await gateway().get('/tasks?limit=ten')).status, 400)
  const weights = JSON.stringify([{ role: 'tried', weight: 2 }])
  const { status, body } = await exchange(gateway().port, 'PUT /weights?dryRun=true', weights)
  assert.equal([status, body.split('\n')[0]], [400, 'This request has no dry run'])
  assert.not.match((await gateway().get('/weights')).body, /tried/)
})

test('a JSONP callback must be a function name', slow, async () => {
  const { headers, body } = await gateway().get('/slaves?jsonp=angular.callbacks._0')
  assert.is(headers['content-type'], 'text/javascript')
  assert.match(body, /^angular\.callbacks\._0\(\{"slaves":.*\}\);$/s)
  assert.is((await gateway().get('/slaves?jsonp=alert(1)//')).status, 400)
})

test('answers are compressed for clients that accept it', slow, async () => {
  const { headers, body } = await gateway().get('/state', { 'Accept-Encoding': 'gzip' })
  assert.is(headers['content-encoding'], 'gzip')
  assert.is(headers['content-length'], String(body.length))
  const state = JSON.parse(gunzipSync(Buffer.from(body, 'latin1')).toString())
  assert.is(state.cluster, 'meseta')
})

test.run()
