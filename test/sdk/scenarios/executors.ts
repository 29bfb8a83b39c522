import { chmodSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { TestCluster } from '../../support/cluster.ts'
import { isRunning } from '../../support/process.ts'
import { python } from '../../support/python.ts'
import { assert } from '../../support/suite.ts'
import { temporaryDirectory } from '../../support/temp.ts'
import { until } from '../../support/wait.ts'
import type { Fields, Language } from '../program.ts'
import { type Sdk, secureCluster, sharedCluster, Topic, variablesFor } from '../scenario.ts'

export const topic = new Topic('Executors')

const files = { javascript: 'obedient.mjs', python: 'obedient.py' }
const briefGrace = { kill_policy: { grace_period: { nanoseconds: 0 } } }
/** Its executors give up a silent agent soon. */
const impatientCluster = sharedCluster({
  secured: true,
  agentFlags: { 'recovery-timeout-ms': 2000 },
})

interface Options {
  readonly cluster?: TestCluster
  readonly env?: Record<string, string>
  /** Of the executor. Default: that of the scheduler. */
  readonly language?: Language
  /** Of the framework. */
  readonly id?: string
  /** Whether the program fails at its first final status. */
  readonly fails?: boolean
  /** Further options of the executor. */
  readonly more?: Fields
}

/** A framework whose tasks go to an executor of `../executors`. */
async function framework(sdk: Sdk, options: Options = {}) {
  const { env, language = sdk.language, more } = options
  const program = sdk.program()
  const id = await program.do<string>('executors.define', {
    program: join(import.meta.dirname, '..', 'executors', files[language]),
    mem: 128,
    env: { PATH: `${dirname(python)}:/usr/bin:/bin`, PYTHONDONTWRITEBYTECODE: '1', ...env },
    ...more,
  })
  if (options.fails) await program.do('tasks.fail')
  const cluster = options.cluster ?? (await secureCluster())
  chmodSync(cluster.directory, 0o755)
  await program.start({ env: variablesFor(cluster), ...(options.id && { id: options.id }) })
  await program.next('subscribed')
  const launch = (...tasks: Fields[]) => program.do<number>('executors.launch', { tasks })
  return {
    program,
    launch,
    exited: () => program.next('exited', { executorId: id }),
    async run(id: string, input: unknown, state = 'TASK_FINISHED') {
      await launch({ id, input })
      return program.status(id, state)
    },
  }
}

/** A file for which the action `block` waits. */
function latch() {
  const folder = temporaryDirectory('latch')
  chmodSync(folder, 0o755)
  const path = join(folder, 'open')
  return { input: { do: 'block', until: path }, open: () => writeFileSync(path, '') }
}

topic.scenario(
  'several tasks name an executor',
  'they share one process on the agent, whose resources count once',
  async (sdk) => {
    const { program, launch } = await framework(sdk)
    const input = { do: 'count' }
    assert.is(await launch({ id: 'a', input }, { id: 'b', input }), 128 + 2 * 16)
    const { pid } = (await program.status('a', 'TASK_FINISHED')).result
    await program.status('b', 'TASK_FINISHED')
    assert.is(await launch({ id: 'c', input }), 16)
    assert.equal((await program.status('c', 'TASK_FINISHED')).result, { count: 3, pid })
  },
)

topic.scenario(
  'an offer has room for a task, but not for its executor',
  '`fits` is false if you give it the executor, and `task` fails with that advice',
  async (sdk) => {
    const { program } = await framework(sdk)
    const [alone, both, lacking, error] = await program.do<unknown[]>('executors.crowd')
    assert.equal([alone, both], [true, false])
    assert.match(String(lacking), /\bmem$/)
    assert.match(String(error), /mem\. The executor needs room too: ask fits\(need, .*executor/)
  },
)

topic.scenario(
  "an executor's function returns a value, also to a scheduler in the other language",
  'it is the result of `TASK_FINISHED`: JSON in `data`, or bytes. Numbers stay exact, also integers from 2^53 up',
  async (sdk) => {
    const language = sdk.language === 'python' ? 'javascript' : 'python'
    const { program, launch, run } = await framework(sdk, { language })
    const value = { text: 'größer 😀', numbers: [0, -1.5, 2 ** 40], none: null, yes: true }
    const { result, data } = await run('value', value)
    assert.equal([result, JSON.parse(data)], [value, value])
    assert.is((await run('zero', 0)).result, 0)
    assert.is((await run('nothing', null)).data, undefined)
    await launch({ id: 'bytes', special: 'bytes' }, { id: 'numbers', special: 'numbers' })
    const numbers = await program.status('numbers', 'TASK_FINISHED')
    assert.ok(numbers.isExact, numbers.data)
    const bytes = await program.status('bytes', 'TASK_FINISHED')
    assert.equal([bytes.result, bytes.isBytes], ['1', true])
  },
)

topic.scenario(
  'the function throws, or its value, input or message is too large, or JSON would change it',
  'only that task fails, with the stack or the cause',
  async (sdk) => {
    const { program, launch } = await framework(sdk)
    const failures = {
      throw: /Error: no such model\n.*\bexplode\b/s,
      large: /^the result has 5000000 bytes; the limit is \d+$/,
      set: /^the result cannot be encoded: JSON cannot hold a set$/i,
      nan: /^the result cannot be encoded: .*nan/i,
      date: /^the result cannot be encoded: JSON cannot hold a date$/i,
      changed: /^the result cannot be encoded: JSON cannot hold (the key 1|undefined in an array)/,
      endless: /^the result cannot be encoded: .*4300 digits/,
      shout: /^(Range|Value)Error: the message has 5000000 bytes; the limit is \d+/,
    }
    const wrong = Object.keys(failures).map((id) => ({ id, input: { do: id } }))
    await launch({ id: 'input', special: 'set' }, ...wrong, { id: 'good', input: 1 })
    const { message } = await program.status('input', 'TASK_ERROR')
    assert.match(message, /^the input cannot be encoded: JSON cannot hold a set$/i)
    for (const [id, cause] of Object.entries(failures))
      assert.match((await program.status(id, 'TASK_FAILED')).message, cause)
    await program.status('good', 'TASK_FINISHED')
  },
)

topic.scenario(
  'a plain function returns a promise or a coroutine, or uses a child process',
  "its task has the final value, and can be killed meanwhile. Python's `multiprocessing` needs no guard around `serve_tasks`",
  async (sdk) => {
    const { program, run } = await framework(sdk)
    assert.is((await run('later', { do: 'later' })).result, 'done')
    assert.is((await run('fork', { do: 'fork' })).result, 49)
    await run('killed', { do: 'much later' }, 'TASK_RUNNING')
    await program.do('framework.kill', { task: 'killed' })
    assert.is((await program.status('killed', 'TASK_KILLED')).message, 'the task was killed')
  },
)

topic.scenario(
  'a promise or a thread that no function waits for fails',
  'the output has the error, and the tasks go on',
  async (sdk) => {
    const { program, run } = await framework(sdk)
    await run('one', { do: 'stray' })
    const output = await program.do<string>('files.read', { task: 'one', path: 'stderr' })
    assert.match(output, /Error: (stray|no such model)/)
  },
)

topic.scenario(
  'a function prints, also in an executor with a `command` of your own',
  'the output is complete when its task has ended',
  async (sdk) => {
    const command = [sdk.language === 'python' ? python : process.execPath, files[sdk.language]]
    const { program, run } = await framework(sdk, { more: { command } })
    await run('one', { do: 'print' })
    assert.is(await program.do('files.read', { task: 'one', path: 'stdout' }), 'a line\nand a half')
  },
)

topic.scenario(
  "an executor's `setup` throws",
  'its tasks fail with that stack, and it exits',
  async (sdk) => {
    const { run, exited } = await framework(sdk, { env: { FAILS: '1' } })
    const { message } = await run('one', 1, 'TASK_FAILED')
    assert.match(message, /^the setup has failed: .*no such model\n.*\bexplode\b/s)
    await exited()
  },
)

topic.scenario(
  'the task of an executor is killed, or exceeds `max_completion_time`',
  'its function is interrupted, and the executor goes on',
  async (sdk) => {
    const { program, launch, run } = await framework(sdk)
    const { pid } = (await run('before', { do: 'count' })).result
    await run('killed', { do: 'wait' }, 'TASK_RUNNING')
    await program.do('framework.kill', { task: 'killed' })
    assert.is((await program.status('killed', 'TASK_KILLED')).message, 'the task was killed')
    await program.next('message', { data: 'cleaned up' })
    const fields = { max_completion_time: { nanoseconds: 1e6 } }
    await launch({ id: 'late', input: { do: 'wait' }, fields })
    const { reason } = await program.status('late', 'TASK_FAILED')
    assert.is(reason, 'REASON_MAX_COMPLETION_TIME_REACHED')
    assert.equal((await run('after', { do: 'count' })).result, { count: 2, pid })
  },
)

topic.scenario(
  'a function ignores its kill',
  'its task ends after the grace period, and the executor as soon as no other task runs',
  async (sdk) => {
    const { program, launch, exited } = await framework(sdk)
    const { input, open } = latch()
    await launch(
      { id: 'deaf', input: { do: 'ignore' }, fields: briefGrace },
      { id: 'other', input },
    )
    await program.status('deaf', 'TASK_RUNNING')
    await program.status('other', 'TASK_RUNNING')
    await program.do('framework.kill', { task: 'deaf' })
    assert.match((await program.status('deaf', 'TASK_KILLED')).message, 'function has not ended')
    open()
    await program.status('other', 'TASK_FINISHED')
    await exited()
  },
)

topic.scenario(
  'a scheduler sends its executor a message, and then shuts it down',
  'the executor can answer, kills its tasks and exits with 0',
  async (sdk) => {
    const { program, run, exited } = await framework(sdk, { env: { ASYNC: '1' } })
    const agent = (await run('one', { do: 'wait' }, 'TASK_RUNNING')).agent_id.value
    await program.do('executors.message', { agent, text: 'ping' })
    await program.next('message', { data: 'ping pong' })
    await program.do('executors.shutdown', { agent })
    await program.next('message', { data: 'cleaned up' })
    assert.is((await program.status('one', 'TASK_KILLED')).message, 'the executor was shut down')
    assert.is((await exited()).status, 0)
  },
)

topic.scenario(
  'an executor has had no task for 60 s',
  'it exits and frees its resources. The next task starts another',
  async (sdk) => {
    const { program, launch, run, exited } = await framework(sdk, { env: { IDLE: '0.1' } })
    await run('first', { do: 'count' })
    assert.is((await exited()).status, 0)
    assert.is(await launch({ id: 'second', input: { do: 'count' } }), 128 + 16)
    assert.is((await program.status('second', 'TASK_FINISHED')).result.count, 1)
  },
)

topic.scenario(
  "an executor's agent or broker restarts, even while a function blocks",
  'its tasks go on, and results from the meantime arrive',
  async (sdk) => {
    const cluster = await secureCluster()
    const { program, run } = await framework(sdk)
    const { pid } = (await run('before', { do: 'count' })).result
    const restart =
      (name: string, meanwhile = () => {}) =>
      async () => {
        await sdk.together(() => cluster.kill(name))
        meanwhile()
        await sdk.together(() => cluster.start(name).then(() => cluster.agentsActive(1)))
      }
    for (const member of ['agent-1', 'nats-server']) {
      const { input, open } = latch()
      await run(member, input, 'TASK_RUNNING')
      if (member === 'agent-1') await restart(member)()
      await restart(member, open)()
      assert.is((await program.status(member, 'TASK_FINISHED')).result, 'released')
    }
    assert.equal((await run('after', { do: 'count' })).result, { count: 2, pid })
  },
)

topic.scenario(
  'the master or the broker restarts before a final status is acknowledged',
  'the program gets it with its result: one that arises meanwhile, and one that a former instance has failed to store',
  async (sdk) => {
    const cluster = await secureCluster()
    for (const member of ['master', 'nats-server']) {
      const id = `kept-${member}-${sdk.language}`
      const { input, open } = latch()
      const steady = await framework(sdk)
      await steady.run('meanwhile', input, 'TASK_RUNNING')
      const failing = await framework(sdk, { id, fails: true })
      await failing.launch({ id: 'before', input: { answer: 42 } })
      await failing.program.next('ended')
      await sdk.together(() => cluster.kill(member))
      open()
      await sdk.together(() => cluster.start(member))
      const { program } = await framework(sdk, { id })
      assert.equal((await program.status('before', 'TASK_FINISHED')).result, { answer: 42 })
      assert.is((await steady.program.status('meanwhile', 'TASK_FINISHED')).result, 'released')
    }
  },
)

topic.scenario(
  "an executor's agent stays away for `--recovery-timeout-ms`",
  'the executor exits, even while a function blocks',
  async (sdk) => {
    const cluster = await impatientCluster()
    const { run } = await framework(sdk, { cluster })
    const { pid } = (await run('before', { do: 'count' })).result
    await run('blocked', latch().input, 'TASK_RUNNING')
    // This agent sends no heartbeat so soon, so the executor has to ask for its signs of life.
    const witness = await framework(sdk, { cluster, env: { IDLE: '2.5' } })
    await witness.run('one', 1)
    assert.is((await witness.exited()).status, 0)
    assert.ok(isRunning(pid))
    await sdk.together(() => cluster.kill('agent-1'))
    await until(() => !isRunning(pid), { what: 'the end of the executor' })
  },
)
