/** Containers inside the container of a task, on a real agent: how long they live, and how long it knows their ends. */
import { join } from 'node:path'
import {
  KillContainer,
  LaunchContainer,
  LaunchNestedContainer,
  WaitContainer,
  WaitNestedContainer,
} from '../../protocol/operator/containers.ts'
import { GetAgents } from '../../protocol/operator/index.ts'
import { processesIn } from '../../src/host/up/leftovers.ts'
import { clusterFor } from '../support/cluster.ts'
import { assert, suite } from '../support/suite.ts'
import { until } from '../support/wait.ts'

const test = suite('nested containers')
const cluster = clusterFor(test)

test('an agent ends nested containers with their parent, and tells their ends until then', async () => {
  const { client, directory } = cluster()
  const { get_agents } = await client.master(GetAgents)
  const agent = get_agents.agents[0]?.agent_info.id?.value ?? ''
  const parent = { value: 'parent' }
  const [dead, alive] = ['dead', 'alive'].map((value) => ({ value, parent }))
  const command = (value: string) => ({ command: { value } })
  const forever = command('sleep 600 & sleep 600')
  const wait = async (container_id: typeof dead) => {
    const wait_nested_container = { container_id: container_id!, wait_ms: 20_000 }
    const answer = await client.agent(agent, WaitNestedContainer, { wait_nested_container })
    return answer.wait_nested_container
  }
  await client.agent(agent, LaunchContainer, {
    launch_container: { container_id: parent, ...forever },
  })
  for (const [container_id, own] of [
    [dead!, command('exit 3')],
    [alive!, forever],
  ] as const)
    await client.agent(agent, LaunchNestedContainer, {
      launch_nested_container: { container_id, ...own },
    })
  for (const _ of ['first', 'second']) assert.is((await wait(dead)).exit_status, 3 * 256)
  const sandbox = join(directory, 'agent-1/containers/parent')
  assert.ok(processesIn(join(sandbox, 'containers')).length > 0)

  await client.agent(agent, KillContainer, { kill_container: { container_id: parent } })
  const wait_container = { container_id: parent, wait_ms: 20_000 }
  const ended = await client.agent(agent, WaitContainer, { wait_container })
  assert.is(ended.wait_container.state, 'TASK_KILLED')
  await until(() => processesIn(sandbox).length === 0, { what: 'the end of all processes' })
  for (const id of [dead, alive]) {
    const isForgotten = () =>
      wait(id).then(
        () => false,
        (error: Error) => /no container/.test(error.message),
      )
    await until(isForgotten, { what: `the agent to forget ${id?.value}` })
  }
})

test.run()
