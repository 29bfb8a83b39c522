/** An agent and the leaders it registers with. */
import { KillTask, ShutdownAgent, UpdateFrameworkInfo } from '../../protocol/agent/index.ts'
import type { AgentInfo } from '../../protocol/v1/agent.ts'
import { AgentLab } from '../support/agent-lab.ts'
import {
  commandTask,
  type ScriptedMaster,
  scriptedMaster,
  testFramework,
} from '../support/scripted-master.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('agent: registration')

const registrations = ({ heard }: ScriptedMaster) =>
  heard.map(({ type }) => type).filter((type) => type.endsWith('REGISTER_AGENT'))

/** Monotonic times at which requests to register reach the master from now on, ms. */
function attemptsOf({ node, world }: AgentLab): number[] {
  const times: number[] = []
  node.intercept(({ type }) => {
    if (type === 'REREGISTER_AGENT') times.push(world.clock.monotonic())
    return 'deliver'
  })
  return times
}

test('the agent asks the master until it is admitted, with pauses of at most a minute', async () => {
  const lab = await AgentLab.start()
  await lab.world.crash(lab.agent)
  lab.master.admits = false
  const times = attemptsOf(lab)
  await lab.boot()
  await lab.world.advance(3_600_000)
  const pauses = times.slice(1).map((at, index) => at - times[index]!)
  assert.ok(pauses[0]! <= 2000, `${pauses}`)
  assert.ok(pauses[1]! <= 4000, `${pauses}`)
  assert.ok(Math.max(...pauses) > 30_000, `${pauses}`)
  assert.ok(Math.max(...pauses) <= 60_000, `${pauses}`)
  assert.ok(Math.min(...pauses) >= 100, `${pauses}`)
  lab.master.admits = true
  await lab.world.advance(60_000)
  const { length } = times
  lab.master.ping(lab.node)
  await lab.world.advance(60_000)
  assert.is(times.length, length)
  await lab.world.stop()
})

test('an agent that no longer gets pings registers again, under the same id', async () => {
  const lab = await AgentLab.start()
  for (let round = 0; round < 20; round++) {
    await lab.world.advance(60_000)
    lab.master.ping(lab.node)
  }
  assert.equal(registrations(lab.master), ['REGISTER_AGENT'])
  await lab.world.advance(74_000)
  assert.equal(registrations(lab.master), ['REGISTER_AGENT'])
  await lab.world.advance(5000)
  assert.equal(registrations(lab.master), ['REGISTER_AGENT', 'REREGISTER_AGENT'])
  assert.is(lab.report().agent_info.id?.value, 'A1')
  await lab.world.stop()
})

test('the agent answers every ping, and registers again if one says that it is disconnected', async () => {
  const lab = await AgentLab.start()
  lab.master.ping(lab.node)
  lab.master.ping(lab.node, false)
  await lab.world.advance(5000)
  assert.is(lab.of('PONG').length, 2)
  assert.equal(registrations(lab.master), ['REGISTER_AGENT', 'REREGISTER_AGENT'])
  await lab.world.stop()
})

test('the agent does not register with a leader that is too old, but with the next one', async () => {
  const lab = await AgentLab.start()
  await lab.world.crash(lab.node)
  const old = scriptedMaster({ epoch: 2, release: '0.5.0' })
  const node = await lab.world.start('m2', { children: [old.spec] })
  await lab.world.advance(60_000)
  assert.equal(registrations(old), [])
  await lab.world.crash(node)
  const next = scriptedMaster({ epoch: 3 })
  await lab.world.start('m3', { children: [next.spec] })
  await lab.world.advance(5000)
  assert.equal(registrations(next), ['REREGISTER_AGENT'])
  await lab.world.stop()
})

test('the agent notices at once that the leader died, and the next leader gets its tasks and statuses', async () => {
  const lab = await AgentLab.start()
  lab.master.acknowledges = false
  await lab.run([commandTask('t1', 'sleep 20')])
  assert.equal(lab.master.statusesOf('t1'), ['TASK_STARTING'])
  await lab.world.crash(lab.node)
  await lab.world.advance(60_000)
  const next = scriptedMaster({ epoch: 2 })
  await lab.world.start('m2', { children: [next.spec] })
  await lab.world.advance(5000)
  assert.equal(registrations(next), ['REREGISTER_AGENT'])
  const { tasks } = next.heard[0]!.body as ReturnType<typeof lab.report>
  assert.equal(
    tasks.map(({ state, status_update_state }) => [state, status_update_state]),
    [['TASK_FINISHED', 'TASK_STARTING']],
  )
  // The first comes again, as the former leader's acknowledgement never came.
  assert.equal(next.statusesOf('t1'), ['TASK_STARTING', 'TASK_RUNNING', 'TASK_FINISHED'])
  await lab.world.stop()
})

test('commands of a deposed leader are dropped', async () => {
  const lab = await AgentLab.start()
  await lab.run([commandTask('t1', 'sleep infinity')])
  // It is alive, and believes that it leads.
  lab.master.answers = false
  const next = scriptedMaster({ epoch: 2 })
  const node = await lab.world.start('m2', { children: [next.spec] })
  await lab.world.until(() => next.agents.size > 0)
  await lab.world.settle()
  lab.master.kill(lab.node, 't1')
  await lab.run([commandTask('t2', 'sleep infinity')])
  await lab.world.advance(10_000)
  assert.equal(lab.alive, ['sleep infinity'])
  assert.equal(next.statusesOf('t2'), [])
  next.kill(node, 't1')
  await lab.world.advance(10_000)
  assert.is(next.statusesOf('t1').at(-1), 'TASK_KILLED')
  await lab.world.stop()
})

test('a command with a higher epoch waits until its sender is known to lead', async () => {
  const lab = await AgentLab.start()
  await lab.run([commandTask('t1', 'sleep infinity')])
  const ids = { framework_id: { value: 'F1' }, task_id: { value: 't1' } }
  lab.master.send(lab.node, KillTask, { epoch: 9, ...ids })
  await lab.world.advance(5000)
  assert.equal(lab.alive, ['sleep infinity'])
  // It asked who leads, and that was the same as before.
  assert.equal(registrations(lab.master), ['REGISTER_AGENT', 'REREGISTER_AGENT'])
  lab.master.kill(lab.node, 't1')
  await lab.world.advance(5000)
  assert.equal(lab.alive, [])
  await lab.world.stop()
})

test('an agent that does not know its id yet accepts no commands', async () => {
  const lab = await AgentLab.start()
  await lab.world.crash(lab.agent)
  lab.world.ports('a').storage.wipe()
  lab.master.admits = false
  await lab.boot()
  await lab.world.advance(2000)
  lab.master.agents.set('A1', lab.master.heard.at(-1)!.from)
  await lab.run([commandTask('t1', 'sleep 100')])
  assert.equal(lab.alive, [])
  assert.not(lab.world.troubles('a').some(({ level }) => level === 'error'))
  lab.master.admits = true
  await lab.world.advance(10_000)
  await lab.run([commandTask('t2', 'sleep 1')])
  assert.equal(lab.alive, ['sleep 1'])
  await lab.world.advance(1000)
  await lab.world.stop()
})

test('tasks that only the master knows are reported as dropped, reliably', async () => {
  const lab = await AgentLab.start()
  lab.master.reconcile = [{ framework_id: { value: 'F1' }, task_id: { value: 'phantom' } }]
  await lab.run([commandTask('real', 'sleep infinity')])
  lab.master.acknowledges = false
  lab.master.ping(lab.node, false)
  await lab.world.advance(20_000)
  const told = lab.master.updates.filter(({ status }) => status.task_id.value === 'phantom')
  assert.ok(told.length >= 2, 'not sent again')
  const { state, reason, uuid } = told[0]!.status
  assert.equal([state, reason], ['TASK_DROPPED', 'REASON_RECONCILIATION'])
  for (const { status } of told) assert.equal(status.uuid, uuid)
  assert.is(lab.master.statusesOf('real').at(-1), 'TASK_RUNNING')
  await lab.world.stop()
})

test('a returning scheduler gets its unacknowledged statuses at once, others do not', async () => {
  const lab = await AgentLab.start()
  lab.master.acknowledges = false
  const other = { ...testFramework, id: { value: 'F2' } }
  await lab.run([commandTask('t1', 'sleep infinity')])
  await lab.run([commandTask('t2', 'sleep infinity')], { framework_info: other })
  lab.master.send(lab.node, UpdateFrameworkInfo, { epoch: 1, framework_info: other })
  await lab.world.settle()
  assert.equal(lab.master.statusesOf('t1'), ['TASK_STARTING'])
  assert.equal(lab.master.statusesOf('t2'), ['TASK_STARTING', 'TASK_STARTING'])
  await lab.world.stop()
})

test("an invalid address is refused as the host's address", async () => {
  const lab = await AgentLab.start()
  await lab.world.crash(lab.agent)
  await lab.startAgent({ ip: 'localhost' }).then(
    () => assert.unreachable('it must not start'),
    ({ code, message }: { code: string; message: string }) => {
      assert.is(code, 'USAGE')
      assert.match(message, /ip: "localhost" is not an IP address/)
    },
  )
  await lab.startAgent({ ip: '2001:db8::7' })
  await lab.world.stop()
})

test('HTTP clients may get another address than that of the tasks', async () => {
  const lab = await AgentLab.start({ ip: '192.0.2.7', advertise_ip: '127.0.0.1' })
  await lab.run([commandTask('t1', 'sleep infinity')])
  assert.match(JSON.stringify(lab.master.heard[0]?.body), '"ip":"127.0.0.1"')
  const { network_infos } = lab.master.lastStatus('t1')?.container_status ?? {}
  assert.equal(network_infos, [{ ip_addresses: [{ ip_address: '192.0.2.7' }] }])
  await lab.world.stop()
})

test('resources may come from a file, and belong to the default role', async () => {
  const lab = await AgentLab.start()
  await lab.world.crash(lab.agent)
  const { disk } = lab.world.ports('a')
  const written = disk.writeFile(
    '/etc-resources',
    new TextEncoder().encode('\ufeffcpus:3;mem(lab):64\r\n'),
  )
  await lab.world.run(written)
  await lab.startAgent({
    resources: 'file:///etc-resources',
    default_role: 'eng',
    work_dir: '/new',
  })
  const { body } = lab.master.heard.findLast(({ type }) => type === 'REGISTER_AGENT')!
  const { agent_info } = body as { agent_info: AgentInfo }
  const roles = agent_info.resources?.map(({ name, reservations }) => [
    name,
    reservations?.[0]?.role,
  ])
  assert.equal(Object.fromEntries(roles ?? []), {
    cpus: 'eng',
    mem: 'lab',
    disk: 'eng',
    ports: 'eng',
  })
  await lab.world.stop()
})

test('an agent that the master refuses to take back may be told to leave', async () => {
  const lab = await AgentLab.start()
  await lab.run([commandTask('t1', 'sleep infinity')])
  lab.master.admits = false
  lab.master.ping(lab.node, false)
  await lab.world.advance(5000)
  lab.master.send(lab.node, ShutdownAgent, { epoch: 1, message: 'you are gone' })
  await lab.world.advance(10_000)
  assert.equal(lab.alive, [])
  assert.is(lab.agent.whereis('agent'), undefined)
  await lab.world.stop()
})

test('an agent that is told to leave ends its tasks, reports nothing, and its node ends', async () => {
  const lab = await AgentLab.start()
  await lab.run([commandTask('t1', 'sleep infinity')])
  const { length } = lab.master.updates
  lab.master.send(lab.node, ShutdownAgent, { epoch: 1, message: 'removed' })
  await lab.world.advance(10_000)
  assert.equal(lab.alive, [])
  assert.is(lab.master.updates.length, length)
  assert.is(lab.agent.whereis('agent'), undefined)
  await lab.world.stop()
})

test.run()
