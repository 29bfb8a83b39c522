/** Containers that operators start on an agent: their calls, their rules, and what survives. */
import { ShutdownExecutor } from '../../protocol/agent/index.ts'
import { decode, encode } from '../../protocol/encoding/codec.ts'
import type { ContainerId } from '../../protocol/v1/ids.ts'
import { AgentLab } from '../support/agent-lab.ts'
import { commandTask } from '../support/scripted-master.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('agent: containers of operators')

type Answer = ReturnType<typeof JSON.parse>

const id = (...path: string[]): ContainerId => {
  const value = path.at(-1) ?? ''
  return path.length < 2 ? { value } : { value, parent: id(...path.slice(0, -1)) }
}

/** An agent, and calls that it answers. */
async function start() {
  const lab = await AgentLab.start()
  const call = async (type: string, container_id: ContainerId, more: object = {}) => {
    const probe = await lab.world.probe(lab.node)
    let answer: Answer
    await probe.turn((cx) => {
      const field = type.toLowerCase()
      const body = encode({ type, [field]: { container_id, ...more } })
      cx.request('meseta.agent.A1.call', body, { timeoutMs: 60_000 }, (outcome) => {
        const decoded = outcome.ok ? decode(outcome.value) : undefined
        if (!decoded?.ok) return
        const value = decoded.value.value as Answer
        answer = value.error?.message ?? value[field] ?? value
      })
    })
    await lab.world.advance(5000)
    return answer
  }
  const launch = (container_id: ContainerId, value = 'sleep infinity', more = {}) =>
    call('LAUNCH_CONTAINER', container_id, { command: { value }, ...more })
  return { lab, call, launch }
}

test('one runs without a framework, and how it ended is known until it is removed', async () => {
  const { lab, call, launch } = await start()
  assert.equal(await launch(id('one')), {})
  assert.equal(await launch(id('one')), { already_launched: true })
  assert.equal(lab.alive, ['sleep infinity'])
  assert.equal(await call('WAIT_CONTAINER', id('one')), { running: true })
  assert.match(await call('REMOVE_CONTAINER', id('one')), /is still running/)
  await call('KILL_CONTAINER', id('one'))
  assert.is((await call('WAIT_CONTAINER', id('one'))).state, 'TASK_KILLED')
  assert.ok(await lab.exists('/a/containers/one'))
  await call('REMOVE_CONTAINER', id('one'))
  assert.match(await call('WAIT_CONTAINER', id('one')), /no container one/)
  assert.not(await lab.exists('/a/containers/one'))
  assert.equal(
    lab.kept.filter((key) => key.startsWith('container')),
    [],
  )
  await lab.world.stop()
})

test('it survives the agent, but not the host', async () => {
  const { lab, call, launch } = await start()
  await launch(id('one'))
  await lab.restart()
  await lab.world.advance(1000)
  assert.equal(lab.alive, ['sleep infinity'])
  assert.equal(await call('WAIT_CONTAINER', id('one')), { running: true })
  await lab.reboot()
  await lab.world.advance(1000)
  const { state, message } = await call('WAIT_CONTAINER', id('one'))
  assert.equal([state, message], ['TASK_FAILED', 'the host was rebooted'])
  await lab.world.stop()
})

test('one inside the container of a task ends with that, at any depth', async () => {
  const { lab, call, launch } = await start()
  await lab.run([commandTask('t', 'sleep infinity; t')])
  const parent = lab.master.lastStatus('t')?.container_status?.container_id?.value ?? ''
  await launch(id(parent, 'in'), 'sleep infinity; in')
  await launch(id(parent, 'in', 'deep'), 'sleep infinity; deep')
  assert.is(lab.alive.length, 3)
  lab.master.kill(lab.node, 't')
  await lab.world.advance(10_000)
  assert.equal(lab.alive, [])
  assert.match(await call('WAIT_CONTAINER', id(parent, 'in')), /no container/)
  await lab.world.stop()
})

test('those inside an executor that ended while the agent was away end, too', async () => {
  const { lab, launch } = await start()
  const executor = { executor_id: { value: 'pod' }, type: 'DEFAULT' } as const
  await lab.run([commandTask('t', 'sleep infinity; t')], { executor, group: true })
  await lab.world.advance(1)
  const own = lab.master.lastStatus('t')?.container_status?.container_id
  await launch(id(own?.parent?.value ?? '', 'in'), 'sleep infinity; in')
  await lab.restart()
  assert.is(lab.alive.length, 2)
  const { executor_id } = executor
  const framework_id = { value: 'F1' }
  lab.master.send(lab.node, ShutdownExecutor, { epoch: 1, framework_id, executor_id })
  await lab.world.advance(10_000)
  assert.equal(lab.alive, [])
  await lab.world.stop()
})

test('what Mesos does not allow is refused with the name of the invalid field', async () => {
  const { lab, call, launch } = await start()
  const cpus = { name: 'cpus', type: 'SCALAR', scalar: { value: 1 } }
  const reserved = { ...cpus, reservations: [{ type: 'DYNAMIC', role: 'eng' }] }
  const cases: Array<[answer: string, pattern: RegExp]> = [
    [await launch(id('a.b')), /container_id.value: must not contain "."/],
    [await launch(id('a b', 'c')), /container_id.parent.value: must not contain/],
    [await launch(id('none', 'c')), /parent: the container none is not running/],
    [await call('LAUNCH_NESTED_CONTAINER', id('a')), /container_id.parent: is missing/],
    [await call('LAUNCH_CONTAINER', id('a')), /command: is missing/],
    [await launch(id('a'), 'x', { resources: [reserved] }), /'cpus' must not be reserved/],
    [await launch(id('a'), 'x', { container: { type: 'DOCKER' } }), /docker/i],
    [await call('KILL_CONTAINER', id('a'), { signal: 99 }), /signal: must be one of 1 \(SIGHUP\)/],
    [await call('KILL_CONTAINER', id('a')), /no running container a/],
  ]
  for (const [answer, pattern] of cases) assert.match(answer, pattern)
  assert.equal(lab.alive, [])
  await lab.world.stop()
})

test.run()
