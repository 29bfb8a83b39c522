/** A team cannot push another out of the bounded lists and queues of masters, agents and gateways. */
import { OpenRequests } from '../../actors/gateway/access/open-requests.ts'
import type { GatewayContext } from '../../actors/gateway/context.ts'
import { TrafficMetrics } from '../../actors/gateway/metrics/traffic.ts'
import { History } from '../../actors/gateway/ui/history.ts'
import { encode } from '../../protocol/encoding/codec.ts'
import { aclsOfPolicy } from '../../src/security/acl/index.ts'
import { HttpAccess, Logins } from '../../src/security/http/index.ts'
import { masterWorld } from '../support/master-world.ts'
import { assert, suite } from '../support/suite.ts'
import { WorkWorld } from '../support/work-world.ts'

const test = suite('bounds that teams share')
const teams = { shop: ['ann'], lab: ['bob'] }
const acls = JSON.stringify({ teams })

async function runJob(w: WorkWorld, name: string, count = 1): Promise<void> {
  await w.apply({ job: { [name]: { command: 'echo done', cpus: 0.1, count } } })
  await w.call({ type: 'START_JOB', start_job: { name } })
  await w.until(async () => {
    const { get_run } = await w.call({ type: 'GET_RUN', get_run: { name, run: 1 } })
    return get_run.run.state === 'finished'
  })
  await w.world.advance(1000)
}

test("the arrays of one team, in any of its roles, do not hide another team's ended tasks", async () => {
  const master = { acls, authenticate: true, max_completed_tasks_per_framework: 6 }
  const w = await WorkWorld.start({ agents: 1, master })
  await runJob(w, 'shop/bill', 3)
  for (const role of ['a', 'b', 'c']) await runJob(w, `lab/${role}/sweep`, 5)
  const { get_tasks } = await w.request('meseta.master.call', { type: 'GET_TASKS' })
  const owners = get_tasks.completed_tasks.map(
    ({ task_id }: { task_id: { value: string } }) => task_id.value.split('~')[0],
  )
  assert.equal(owners, ['shop', 'shop', 'shop', 'lab', 'lab', 'lab'])
  await w.stop()
})

test("the frameworks of one team do not push out another team's completed one", async () => {
  const m = await masterWorld({ acls, max_completed_frameworks: 2 })
  for (const [name, role, principal] of [
    ['bill', 'shop', 'ann'],
    ...['a', 'b', 'c'].map((each) => [each, `lab/${each}`, 'bob']),
  ] as const) {
    const capabilities = [{ type: 'MULTI_ROLE' as const }]
    const framework = await m.framework({ name, roles: [role], principal, capabilities })
    await framework.call('TEARDOWN')
  }
  const { get_frameworks } = await m.operate({ type: 'GET_FRAMEWORKS' })
  const names = get_frameworks.completed_frameworks.map(
    ({ framework_info }: { framework_info: { name: string } }) => framework_info.name,
  )
  assert.equal(names, ['c', 'bill'])
  await m.stop()
})

/** One agent with a disk of 10 MB, and a finished job of each team. */
async function withSandboxes() {
  const w = await WorkWorld.start({ agents: 1, master: { acls, authenticate: true } })
  const { disk } = w.world.ports('a1')
  const list = (path: string) => w.world.run(disk.list(path))
  await runJob(w, 'shop/bill')
  await runJob(w, 'lab/sweep')
  const [agent] = (await list('/a/slaves')).filter((name) => name !== 'latest')
  const [framework] = await list(`/a/slaves/${agent}/frameworks`)
  const executors = `/a/slaves/${agent}/frameworks/${framework}/executors`
  const write = (path: string, bytes: number) =>
    w.world.run(disk.writeFile(path, new Uint8Array(bytes)))
  disk.setCapacity(10_000_000)
  return {
    w,
    write,
    async fill(team: string, bytes: number) {
      const executor = (await list(executors)).find((name) => name.startsWith(team))
      await write(`${executors}/${executor}/runs/latest/output`, bytes)
    },
    async teamsLeft() {
      await w.world.advance(130_000)
      return (await list(executors).catch(() => [])).map((name) => name.split('~')[0])
    },
  }
}

test('a full disk loses the sandboxes of the team that has filled it, although others are older', async () => {
  const { w, fill, teamsLeft } = await withSandboxes()
  await fill('shop', 2_000_000)
  await fill('lab', 7_300_000)
  assert.equal(await teamsLeft(), ['shop'])
  await w.stop()
})

test('a team keeps its part of the sandboxes, whatever else fills the disk', async () => {
  const { w, write, fill, teamsLeft } = await withSandboxes()
  await fill('lab', 300_000)
  await write('/full', 9_400_000)
  assert.equal(await teamsLeft(), ['shop'])
  await w.stop()
})

test("the events of one team do not push out another team's from a gateway", () => {
  const history = new History()
  const read = aclsOfPolicy({ teams: [], members: [] }, { teams })
  assert.ok(read.ok)
  history.owners.acls = read.value
  const update = (value: string) => {
    const status = { task_id: { value }, state: 'TASK_FAILED' }
    const task_updated = { framework_id: { value: 'scheduler' }, status, state: status.state }
    history.hear(encode({ type: 'TASK_UPDATED', task_updated }), 'task', 0)
  }
  update('shop~bill-0-0123abcd')
  for (let index = 0; index < 13_000; index++) update(`lab~sweep-${index}-0123abcd`)
  assert.is(history.eventIds().length, 10_000)
  assert.match(JSON.stringify(history.event(1)), 'shop~bill')
})

test('a login that floods the master loses only its own calls', async () => {
  const m = await masterWorld({ acls, authenticate: true, max_queued_calls_per_framework: 5 })
  const refused: string[] = []
  const connect = async (login: string) => {
    const transport = m.world.broker.transport(login, login)
    const connection = await m.world.run(transport.connect({ name: login }))
    connection.subscribe(login, ({ data }) => {
      if (Buffer.from(data).includes('RATE_LIMITED')) refused.push(login)
    })
    return (count: number) => {
      for (let i = 0; i < count; i++)
        connection.publish('meseta.master.call', encode({ type: 'GET_VERSION' }), login)
    }
  }
  const bob = await connect('bob')
  const ann = await connect('ann')
  for (let round = 0; round < 4; round++) {
    bob(500)
    ann(1)
  }
  await m.world.advance(1000)
  assert.equal([...new Set(refused)], ['bob'])
  await m.stop()
})

test("a team that has all of a gateway's streams loses its own to a newcomer", () => {
  const traffic = new TrafficMetrics()
  const streams = ['shop', 'lab', 'lab', 'lab', 'shop'].map((team) =>
    traffic.stream('operator', 3, team),
  )
  assert.equal(
    streams.map(({ isOpen }) => isOpen),
    [true, false, false, true, true],
  )
})

test("a team that has most of a gateway's connections is refused, and another is not", async () => {
  const read = aclsOfPolicy({ teams: [], members: [] }, { teams })
  assert.ok(read.ok)
  const context = { acls: read.value, options: { connections_max: 10 } } as GatewayContext
  const access = new HttpAccess({
    clock: { monotonic: () => 0, now: () => 0 },
    random: { bytes: (length) => new Uint8Array(length) },
    load: async () =>
      new Logins(['ann', 'bob'].map((principal) => ({ principal, secret: principal }))),
    warn() {},
  })
  const open = new OpenRequests({
    clock: { setTimeout: () => ({ cancel() {} }) as never },
    stillAdmits: async () => true,
    refreshRules() {},
    onCut() {},
  })
  const begin = async (token: string) => {
    const headers = { authorization: `Bearer ${token}` }
    const request = new Request('http://localhost/ui/live', { headers })
    await access.admit(request, 'read', '')
    return () => open.watch(request, { isOpen: true, cut() {} }, context)
  }
  for (let count = 0; count < 9; count++) (await begin('bob'))()
  assert.throws(await begin('bob'), /the team lab/)
  assert.not.throws(await begin('ann'))
})

test.run()
