import { existsSync, writeFileSync } from 'node:fs'
import { userInfo } from 'node:os'
import { join } from 'node:path'
import { GetFrameworks } from '../../../protocol/operator/index.ts'
import { operations } from '../../../src/framework/index.ts'
import type { TestCluster } from '../../support/cluster.ts'
import { scalar } from '../../support/master-world.ts'
import { assert } from '../../support/suite.ts'
import { until } from '../../support/wait.ts'
import { commandOf, type Fields, type Program, type Start } from '../program.ts'
import { plainCluster, type Sdk, sharedCluster, Topic } from '../scenario.ts'

export const topic = new Topic('Tasks and their results')

/** Marks a silent agent as unreachable within seconds. */
const impatientCluster = sharedCluster({
  secured: false,
  masterFlags: { 'agent-ping-timeout-ms': 1000, 'max-agent-ping-timeouts': 3 },
})

const env = { MESETA_FRAMEWORK_USER: userInfo().username }
const resources = [scalar('cpus', 0.1), scalar('mem', 128)]
const need = { cpus: 0.5, mem: 512, disk: 8 }

const task = (id: string, fields: Fields = {}) => ({
  name: id,
  task_id: { value: id },
  agent_id: { value: 'AGENT' },
  resources,
  command: { value: 'exec sleep 600' },
  ...fields,
})
const launchOf = (...task_infos: object[]) => ({ type: 'LAUNCH', launch: { task_infos } })
const accept = (program: Program, ...all: object[]) =>
  program.do('tasks.accept', { need, operations: all })

const updatesOf = ({ events }: Program, id: string) =>
  events.filter((each) => each.event === 'update' && each.task === id)
const statesOf = (program: Program, id: string) => updatesOf(program, id).map(({ state }) => state)

const restart = (sdk: Sdk, cluster: TestCluster, name: string) =>
  sdk.together(async () => {
    await cluster.kill(name)
    await cluster.start(name)
  })

async function frameworkOf({ client }: TestCluster, id: string): Promise<Fields> {
  const { frameworks = [] } = (await client.master(GetFrameworks, {})).get_frameworks
  return frameworks.find(({ framework_info }) => framework_info.id?.value === id)!
}

topic.scenario(
  'a program sets no option, and it and the agent restart',
  'its tasks keep running, and the new instance with its id learns of them',
  async (sdk) => {
    const cluster = await plainCluster()
    const id = `defaults-${sdk.language}`
    const first = await sdk.framework(cluster, { id })
    await first.launch({ id: 'worker', command: 'exec sleep 600' })
    await first.status('worker', 'TASK_RUNNING')
    const { user, failover_timeout, capabilities } = (await frameworkOf(cluster, id)).framework_info
    assert.equal([user, failover_timeout], ['nobody', 60])
    assert.equal(capabilities, [{ type: 'GPU_RESOURCES' }, { type: 'PARTITION_AWARE' }])
    await first.do('framework.close')
    await restart(sdk, cluster, 'agent-1')
    const second = await sdk.framework(cluster, { id })
    await second.status('worker', 'TASK_RUNNING')
    await second.do('framework.kill', { task: 'worker' })
    assert.is((await second.status('worker', 'TASK_KILLED')).source, 'SOURCE_EXECUTOR')
  },
)

topic.scenario(
  'a program that runs as a service sets no `failover_timeout`',
  'its tasks outlive it by ten minutes, which covers the loss of its host',
  async (sdk) => {
    const cluster = await plainCluster()
    const id = `service-${sdk.language}`
    const program = await sdk.framework(cluster, { id, env: { MESETA_SERVICE: 'workers' } })
    assert.is((await frameworkOf(cluster, id)).framework_info.failover_timeout, 600)
    await program.do('framework.teardown')
  },
)

topic.scenario(
  'a framework without `checkpoint` subscribes again with it',
  'it keeps its tasks, and has `checkpoint` from then on',
  async (sdk) => {
    const cluster = await plainCluster()
    const id = `upgraded-${sdk.language}`
    const info = { checkpoint: false }
    const former = { id, javascript: { framework: info }, python: { info } }
    const first = await sdk.framework(cluster, former)
    await first.launch({ id: 'old', command: 'exec sleep 600' })
    await first.status('old', 'TASK_RUNNING')
    const second = await sdk.framework(cluster, { id })
    await second.status('old', 'TASK_RUNNING')
    const { framework_info, dropped_calls } = await frameworkOf(cluster, id)
    assert.equal([framework_info.checkpoint, dropped_calls?.count ?? 0], [true, 0])
  },
)

topic.scenario(
  'a program fails before it has stored a final status, and the agent restarts',
  'the next instance gets that status with its `data`, once, and before its first offer',
  async (sdk) => {
    const cluster = await plainCluster()
    const start = { id: `results-${sdk.language}`, env }
    const first = await sdk.framework(cluster, start)
    await first.do('tasks.fail')
    const [value, ...rest] = commandOf('javascript', 'answering-executor')
    const command = { shell: false, value, arguments: [value, ...rest] }
    const executor = { executor_id: { value: 'answering' }, resources, command }
    await accept(first, launchOf(task('question', { command: undefined, executor })))
    await first.next('failing')
    await first.next('ended')
    // Without its agent, only the master can answer, and its copy has no data.
    await sdk.together(() => cluster.kill('agent-1'))
    const second = await sdk.framework(cluster, start)
    await until(async () => 'question' in (await second.do('tasks.states')), { what: 'the copy' })
    await sdk.together(() => cluster.start('agent-1'))
    await second.launch({ id: 'next', command: 'true' })
    assert.equal(await second.do('tasks.states').then(({ question }) => question), undefined)
    await second.status('next', 'TASK_FINISHED')
    const ends = updatesOf(second, 'question').map(({ state, data }) => [state, data])
    assert.equal(ends, [['TASK_FINISHED', '42']])
  },
)

topic.scenario(
  'an agent stays unreachable for 30 s, or for the time that you choose',
  'its tasks without a persistent volume end as `TASK_LOST`. If it returns, the SDK kills those that still run, and reports each real end with `was_lost`',
  async (sdk) => {
    const cluster = await impatientCluster()
    const role = `role-${sdk.language}`
    const options: Start = {
      ...{ id: `losses-${sdk.language}`, role, env },
      javascript: { lostAfterMs: 500 },
      python: { lost_after_seconds: 0.5 },
    }
    const [go, done] = ['go', 'done'].map((name) => join(cluster.directory, `${role}-${name}`))
    const waiting = { value: `until [ -e ${go} ]; do sleep 0.1; done; touch ${done}` }
    // Without RESERVATION_REFINEMENT, a reservation has this form.
    const reserved = { ...scalar('disk', 1), role, reservation: {} }
    const volume = { ...reserved, disk: operations.volume(role, 1, role, 'data').disk }
    const first = await sdk.framework(cluster, options)
    await accept(
      first,
      operations.reserve([reserved]),
      operations.create([volume]),
      launchOf(
        task('stays'),
        task('ends', { command: waiting }),
        task('database', { resources: [...resources, volume] }),
      ),
    )
    const all = ['stays', 'ends', 'database']
    for (const id of all) await first.status(id, 'TASK_RUNNING')
    // This instance has not launched them, so the master must say which has a volume.
    const program = await sdk.framework(cluster, options)
    for (const id of all) await program.status(id, 'TASK_RUNNING')

    await sdk.together(() => cluster.kill('agent-1'))
    for (const id of ['stays', 'ends']) await program.status(id, 'TASK_LOST')
    writeFileSync(go!, '')
    await until(() => existsSync(done!), { what: 'the end of the task' })
    await sdk.together(() => cluster.start('agent-1'))

    assert.is((await program.status('stays', 'TASK_KILLED')).was_lost, true)
    assert.is((await program.status('ends', 'TASK_FINISHED')).was_lost, true)
    const unreachable = sdk.language === 'python' ? ['TASK_UNREACHABLE'] : []
    const expected = ['TASK_RUNNING', ...unreachable, 'TASK_LOST', 'TASK_KILLED']
    assert.equal(statesOf(program, 'stays'), expected)
    await program.status('database', 'TASK_RUNNING')
    // The JavaScript program does not name PARTITION_AWARE.
    const away = sdk.language === 'python' ? 'TASK_UNREACHABLE' : 'TASK_LOST'
    assert.equal(statesOf(program, 'database'), ['TASK_RUNNING', away, 'TASK_RUNNING'])
    assert.equal(await program.do('tasks.states'), { database: 'TASK_RUNNING' })
  },
)

topic.scenario(
  'a task is malformed, or has the id of one that may still run',
  'it ends as `TASK_ERROR` with the cause, as does the rest of its group. The other tasks start',
  async (sdk) => {
    const program = await sdk.framework(await plainCluster())
    const variables = [{ name: 'PAGE', value: 2 }]
    const odd = task('odd', { command: { value: 'true', environment: { variables } } })
    const numbered = task('numbered', { task_id: { value: 7 } })
    const executor = { type: 'DEFAULT', executor_id: { value: 'pod' }, resources }
    const task_group = { tasks: [task('main'), task('helper', { labels: 'wrong' })] }
    await accept(
      program,
      launchOf(task('first'), odd, task('first'), numbered, task('last')),
      { type: 'LAUNCH_GROUP', launch_group: { executor, task_group } },
      { ...launchOf(task('untyped')), type: undefined },
    )
    const causes = {
      odd: 'task.command.environment.variables.0.value',
      first: 'choose a new id',
      7: 'task.task_id.value',
      untyped: 'operation.type: must be LAUNCH',
      main: 'tasks.1.labels',
      helper: 'tasks.1.labels',
    }
    for (const [id, cause] of Object.entries(causes))
      assert.match((await program.status(id, 'TASK_ERROR')).message, cause)
    for (const id of ['first', 'last']) await program.status(id, 'TASK_RUNNING')
    assert.equal(await program.do('tasks.states'), { first: 'TASK_RUNNING', last: 'TASK_RUNNING' })
  },
)

topic.scenario(
  'no agent could start a command: it is empty, has a NUL, a wrong name of a variable, or a part of 128 KiB',
  'its task ends as `TASK_ERROR` with the cause',
  async (sdk) => {
    const program = await sdk.framework(await plainCluster())
    const long = 'é'.repeat(65_536)
    const withVariable = (name: string, value: string) => ({
      value: 'true',
      environment: { variables: [{ name, value }] },
    })
    const wrong: Array<[command: Fields, cause: string]> = [
      [{ value: '' }, 'command.value: must not be empty'],
      [{ shell: false, value: '', arguments: [] }, 'command.value: must not be empty'],
      [{ value: 'echo \0' }, 'must not contain a NUL byte'],
      [withVariable('A=B', ''), '"A=B" is not a variable name'],
      [{ value: long }, 'the command has 131072 bytes'],
      [{ shell: false, value: 'echo', arguments: ['echo', long] }, 'an argument has 131072 bytes'],
      [withVariable('A', long), 'the variable A has 131074 bytes'],
    ]
    await accept(program, launchOf(...wrong.map(([command], at) => task(`t${at}`, { command }))))
    for (const [at, [, cause]] of wrong.entries())
      assert.match((await program.status(`t${at}`, 'TASK_ERROR')).message, cause)
  },
)

topic.scenario(
  "a launch exceeds the broker's limit for a message",
  'the tasks that fit start. One that is too large by itself ends as `TASK_ERROR`, and the others are dropped, so launch them again',
  async (sdk) => {
    const cluster = await plainCluster()
    const aware = { framework: { capabilities: [{ type: 'PARTITION_AWARE' }] } }
    const program = await sdk.framework(cluster, { javascript: aware })
    const limit = cluster.client.connection.maxPayload
    const sized = (id: string, share: number) =>
      task(id, { labels: { labels: [{ key: 'filler', value: 'x'.repeat(share * limit) }] } })
    const tasks = [sized('huge', 1), sized('large', 0.5), sized('surplus', 0.5), task('small')]
    await accept(program, launchOf(...tasks))
    assert.match((await program.status('huge', 'TASK_ERROR')).message, `limit of ${limit} bytes`)
    assert.match((await program.status('surplus', 'TASK_DROPPED')).message, 'launch this one again')
    for (const id of ['large', 'small']) await program.status(id, 'TASK_RUNNING')
  },
)
