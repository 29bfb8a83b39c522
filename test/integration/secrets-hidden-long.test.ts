/** No store, log, event, answer or archive of a cluster holds the secrets of its tasks. */
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { GetExecutors, GetState, GetTasks } from '../../protocol/operator/index.ts'
import type { Offer } from '../../protocol/v1/offer.ts'
import type { TaskInfo } from '../../protocol/v1/task.ts'
import { entriesBelow } from '../../src/adapters/storage/tree.ts'
import { connectScheduler } from '../../src/framework/index.ts'
import { clusterFor } from '../support/cluster.ts'
import { meseta } from '../support/meseta.ts'
import { assert, suite } from '../support/suite.ts'
import { until } from '../support/wait.ts'

const test = suite('secrets hidden')
const cluster = clusterFor(test, { logLevel: 'trace' })

/** In the text of a JSON answer, bytes are Base64. */
const content = 'Tr0ub4dor&3 '
const forms = [content, Buffer.from(content).toString('base64')]

const secret = { type: 'VALUE', value: { data: new TextEncoder().encode(content) } } as const
const environment = { variables: [{ name: 'TOKEN', type: 'SECRET', secret }] } as const
const container = {
  type: 'MESOS',
  volumes: [{ mode: 'RO', container_path: 'token', source: { type: 'SECRET', secret } }],
} as const

/** One for a task without an executor, and one with an executor that only begins. */
function tasksFor({ agent_id }: Offer): TaskInfo[] {
  const resources = [{ name: 'cpus', type: 'SCALAR', scalar: { value: 0.1 } } as const]
  const value = 'test "$TOKEN" = "$(cat token)" && echo same; exec sleep 600'
  const command = { value, environment }
  const task = (id: string) => ({ name: id, task_id: { value: id }, agent_id, resources })
  return [
    { ...task('plain'), command, container },
    {
      ...task('custom'),
      executor: { executor_id: { value: 'custom' }, command, container, resources },
      health_check: { type: 'COMMAND', command },
    },
  ]
}

/** Regular files only: reading a task's pipe would take its output and block until it ends. */
function filesIn(directory: string): string[] {
  return entriesBelow(directory)
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name))
}

const holds = (text: string) => forms.some((form) => text.includes(form))

test('a search finds them nowhere', { timeoutMs: 120_000 }, async () => {
  const { natsUrl, directory, client, login } = cluster()
  let events = ''
  client.connection.subscribe('meseta.events.>', ({ data }) => {
    events += Buffer.from(data).toString('latin1')
  })
  await client.connection.flush()
  const { driver, close } = await connectScheduler({
    servers: natsUrl.split(','),
    ...login,
    framework: { name: 'secretive', user: 'root' },
    callbacks: {
      offers([offer], scheduler) {
        if (offer !== undefined) scheduler.launch([offer], tasksFor(offer))
      },
    },
  })
  const outputs = () =>
    filesIn(directory)
      .filter((path) => path.endsWith('/stdout') && !path.includes('latest'))
      .map((path) => readFileSync(path, 'utf8'))
  const areBoth = () => outputs().filter((text) => text === 'same\n').length === 2
  await until(areBoth, { what: 'both tasks to read their secrets' })

  const [agent] = (await client.master(GetState)).get_state.get_agents.agents
  const id = agent?.agent_info.id?.value ?? ''
  const answers = [
    ...(await Promise.all([GetState, GetTasks, GetExecutors].map((call) => client.master(call)))),
    ...(await Promise.all(
      [GetState, GetTasks, GetExecutors].map((call) => client.agent(id, call)),
    )),
  ]
  for (const answer of answers) assert.not(holds(JSON.stringify(answer, bytesAsText)))
  const archive = join(directory, 'debug.tar.gz')
  const { code, stderr } = await meseta(['debug', archive], { MESETA_NATS_URL: natsUrl })
  assert.is(code, 0, stderr)
  assert.not(holds(execFileSync('tar', ['xzOf', archive], { encoding: 'latin1' })))
  assert.match(events, 'plain')
  assert.not(holds(events))
  // Again if a file is renamed meanwhile.
  const leaks = () => filesIn(directory).filter((path) => holds(readFileSync(path, 'latin1')))
  assert.equal(await until(leaks, { what: 'a search of all files' }), [])
  driver.teardown()
  await close()
})

function bytesAsText(_: string, value: unknown): unknown {
  return ArrayBuffer.isView(value) ? Buffer.from(value as Uint8Array).toString() : value
}

test.run()
