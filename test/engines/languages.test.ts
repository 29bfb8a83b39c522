/**
 * The example frameworks in Python, Java, C++ and Go. Each test runs them all at once. CI runs only
 * Python, which needs no compiler. The others are built with the tools on the PATH.
 */
import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { chmodSync, cpSync, readdirSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { promisify } from 'node:util'
import { connect, JSONCodec, type Msg } from 'nats'
import { killProcessesIn } from '../../src/host/up/leftovers.ts'
import type { Document } from '../support/master-world.ts'
import { allGone, meseta, Running } from '../support/meseta.ts'
import { natsServerFor } from '../support/nats.ts'
import { brokerAddress, Secured } from '../support/secured.ts'
import { assert, isPartialRun, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'
import { program } from './programs.ts'

const test = suite('frameworks in other languages')
const limit = { timeoutMs: 300_000 }
const patience = { timeoutMs: 60_000, intervalMs: 50 }
const run = promisify(execFile)
const examples = resolve(import.meta.dirname, '..', '..', 'examples')
const prefix = program(isPartialRun ? 'nats-py' : 'languages')
const built = temporaryDirectory('languages')
const thrifty = ['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-Xshare:auto']

/** The name of each language is also that of its framework and its login. */
const commands = {
  python: [join(prefix, 'bin', 'python'), '-B', join(examples, 'python', 'framework.py')],
  java: ['java', ...thrifty, '-jar', join(built, 'java', 'target', 'framework.jar')],
  cpp: [join(built, 'framework')],
  go: [join(built, 'go-framework')],
}
type Language = keyof typeof commands
const languages = (isPartialRun ? ['python'] : Object.keys(commands)) as Language[]
const inEach = <T>(act: (language: Language) => Promise<T>) => Promise.all(languages.map(act))

const secured = new Secured()
const address = await brokerAddress()
const workDir = sharedDirectory()
const nodes = new Map<string, Running>()
const frameworks: Framework[] = []
const openBroker = natsServerFor(test)

class Framework {
  readonly child: ChildProcess
  readonly exitCode: Promise<number | null>
  output = ''
  #hasEnded = false

  constructor(language: Language, args: readonly string[], env: NodeJS.ProcessEnv = {}) {
    const [command, ...first] = commands[language]
    this.child = spawn(command!, [...first, ...args], {
      env: {
        PATH: process.env.PATH,
        MESETA_NATS_URL: `tls://${address}`,
        MESETA_NATS_CREDENTIALS: secured.credentials(language),
        ...env,
      },
    })
    for (const stream of [this.child.stdout, this.child.stderr]) {
      stream?.setEncoding('utf8').on('data', (text: string) => {
        this.output += text
      })
    }
    this.exitCode = once(this.child, 'close').then(([code]) => {
      this.#hasEnded = true
      return code
    })
    frameworks.push(this)
  }

  /** Fails with its output, and at once if it has ended. */
  async reaches(what: string, condition: () => boolean): Promise<void> {
    await until(() => condition() || this.#hasEnded, { what, ...patience }).catch(() => {})
    assert.ok(condition(), `${this.child.spawnfile} did not reach ${what}:\n${this.output}`)
  }

  async says(pattern: RegExp): Promise<void> {
    await this.reaches(`${pattern}`, () => pattern.test(this.output))
  }

  async ends(code: number, pattern: RegExp): Promise<void> {
    await this.reaches('its end', () => this.#hasEnded)
    await this.says(pattern)
    assert.is(await this.exitCode, code, this.output)
  }
}

async function asAdmin(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await meseta(args, {
    MESETA_CONFIG: join(secured.directory, 'credentials', 'admin.toml'),
    MESETA_REQUEST_TIMEOUT_MS: '60000',
  })
  assert.is(code, 0, stderr)
  return stdout
}

function startNode(name: string, module: string, ...options: string[]): void {
  const config = ['--config', join(secured.directory, 'credentials', `${name}.toml`)]
  const directory = ['--work-dir', join(workDir, name)]
  nodes.set(name, new Running(['start', ...config, module, ...directory, ...options]))
}

/** Tasks run as nobody. */
function sharedDirectory(): string {
  const directory = temporaryDirectory('shared')
  chmodSync(directory, 0o777)
  return directory
}

/** A command that records each of its starts, and runs until the test lets it finish. */
function work() {
  const directory = sharedDirectory()
  const starts = (): string[] => readdirSync(directory).filter((name) => name.includes('.'))
  return {
    command: `f=${directory}/$INDEX; touch $f.$$; while [ -e $f.$$ -a ! -e $f ]; do sleep 0.5; done`,
    finish: (index: number) => writeFileSync(join(directory, `${index}`), ''),
    indexes: () => starts().map((name) => Number.parseInt(name, 10)),
    pids: () => starts().map((name) => Number(name.split('.')[1])),
  }
}

// Before the hooks, whose time is limited: with empty caches, Go and Maven first download much.
if (!isPartialRun) {
  await run('go', ['build', '-o', commands.go[0]!], { cwd: join(examples, 'go') })
  cpSync(join(examples, 'java'), join(built, 'java'), { recursive: true })
  await run('mvn', ['--batch-mode', '--quiet', 'package'], { cwd: join(built, 'java') })
  await run('cmake', ['-S', join(examples, 'cpp'), '-B', built])
  await run('cmake', ['--build', built])
}

test.before(async () => {
  await secured.security('init', '--brokers', address, '--masters', 'm1,m2,m3', '--agents', 'a1')
  for (const language of languages) await secured.security('issue', 'framework', language)
  await secured.start(address)
  // A long lease, so that a busy machine causes no further election.
  for (const name of ['m1', 'm2', 'm3'])
    startNode(name, 'master', '--hostname', name, '--lease-ms', '10000')
  startNode('a1', 'agent', '--resources', 'cpus:4;mem:1024')
  await asAdmin('wait', '--timeout', '170s', ...nodes.keys())
})

test.after.each(async () => {
  for (const { child, exitCode } of frameworks.splice(0)) {
    child.kill('SIGKILL')
    await exitCode
  }
})

test.after(async () => {
  for (const { child } of nodes.values()) child.kill('SIGKILL')
  await Promise.all([...nodes.values()].map(({ ended }) => ended))
  killProcessesIn(workDir)
  await secured.end()
})

test('each task runs exactly once, although the leader is killed', limit, async () => {
  const runs = await inEach(async (language) => {
    const tasks = work()
    const framework = new Framework(language, [language, '3', tasks.command])
    for (const index of [0, 1, 2]) await framework.says(new RegExp(`task ${index}: TASK_RUNNING`))
    await framework.reaches('three starts', () => tasks.pids().length === 3)
    return { tasks, framework }
  })
  const { leader } = JSON.parse(await asAdmin('status', '-o', 'json'))
  nodes.get(leader.hostname)!.child.kill('SIGKILL')
  // One task ends while no master leads, the others under the next leader.
  for (const { tasks } of runs) tasks.finish(0)
  for (const { tasks, framework } of runs) {
    await framework.says(/subscribing again[\s\S]*task 0: TASK_FINISHED/)
    tasks.finish(1)
    tasks.finish(2)
  }
  for (const { tasks, framework } of runs) {
    await framework.ends(0, /torn down/)
    assert.equal(tasks.indexes().sort(), [0, 1, 2])
  }
})

test('a login serves a second run, and Ctrl-C leaves nothing behind', limit, async () => {
  await inEach(async (language) => {
    const tasks = work()
    // As under "meseta framework run", the id comes from the environment.
    const env = { MESETA_FRAMEWORK_ID: language, MESETA_FRAMEWORK_ROLE: language }
    const framework = new Framework(language, ['second', '2', tasks.command], env)
    await framework.reaches('two starts', () => tasks.pids().length === 2)
    framework.child.kill('SIGINT')
    await framework.ends(130, /torn down/)
    await allGone(tasks.pids())
  })
  assert.equal(JSON.parse(await asAdmin('framework', 'ls', '-o', 'json')), [])
})

test('a bad login ends with its cause', limit, async () => {
  await secured.security('issue', 'framework', 'revoked')
  await secured.security('revoke', 'revoked', '--yes')
  assert.ok(await secured.reload(address))
  const cases = [
    ['other', {}, /the login is not for the framework other of meseta/],
    // The broker hangs up at once, so a client that is still writing does not get its reason.
    ['revoked', secured.credentials('revoked'), /cannot log in at .*MESETA_NATS_CREDENTIALS/s],
    ['wrong', join(secured.directory, 'ca.pem'), /ca\.pem is not a credentials file/],
  ] as const
  await inEach(async (language) => {
    for (const [name, file, cause] of cases) {
      const env = typeof file === 'string' ? { MESETA_NATS_CREDENTIALS: file } : {}
      await new Framework(language, [name, '1', 'true'], env).ends(1, cause)
    }
  })
})

test('lost launches, events and heartbeats are noticed', limit, async () => {
  // The test plays the master, because a real one loses no message on request.
  const json = JSONCodec<Document>()
  const connection = await connect({ servers: openBroker().url })
  const play = async (language: Language) => {
    const subject = `meseta.framework.${language}`
    const calls: Array<{ call: Document; message: Msg }> = []
    connection.subscribe(`${subject}.call`, {
      callback(_, message) {
        const call = json.decode(message.data)
        calls.push({ call, message })
        if (call.type === 'TEARDOWN') message.respond(json.encode({}))
      },
    })
    await connection.flush()
    const env = { MESETA_NATS_URL: openBroker().url, MESETA_NATS_CREDENTIALS: '' }
    const framework = new Framework(language, [language, '1', 'true'], env)
    const at = (type: string) => calls.findIndex(({ call }) => call.type === type)
    const next = async (type: string) => {
      await framework.reaches(type, () => at(type) >= 0)
      return calls.splice(0, at(type) + 1).at(-1)!
    }
    let streams = 0
    const tell = (type: string, body?: object, stream_id = `s${streams}`) => {
      const event = { type, stream_id, epoch: 1, [type.toLowerCase()]: body }
      connection.publish(`${subject}.event`, json.encode(event))
    }
    const admit = async (heartbeat_interval_seconds: number) => {
      const subscribed = { heartbeat_interval_seconds }
      const stream_id = `s${++streams}`
      const isAdmitted = () => framework.output.match(/subscribed in epoch/g)?.length === streams
      // A framework asks again if the answer comes late.
      while (!isAdmitted()) {
        const { call, message } = await next('SUBSCRIBE')
        assert.is(call.subscribe.reuse_id, streams === 1)
        message.respond(json.encode({ stream_id, epoch: 1, subscribed }))
        await framework.reaches('a subscription', () => isAdmitted() || at('SUBSCRIBE') >= 0)
      }
      tell('SUBSCRIBED', subscribed)
    }
    const agent_id = { value: 'a1' }
    const launch = async () => {
      const resources = ['cpus', 'mem'].map((name) => ({ name, scalar: { value: 64 } }))
      tell('OFFERS', { offers: [{ id: { value: 'o1' }, agent_id, resources }] })
      return (await next('ACCEPT')).call.accept.operations[0].launch.task_infos[0].task_id
    }

    await admit(0.1)
    await framework.says(/subscribing again: the master is silent/)
    await admit(600)
    tell('ERROR', { message: 'Framework failed over' }, 's1')
    const lost = await launch()
    tell('SUBSCRIBED', {})
    await admit(600)
    await next('RECONCILE')
    tell('HEARTBEAT')
    assert.equal((await next('RECONCILE')).call.reconcile.tasks, [{ task_id: lost, agent_id }])
    tell('UPDATE', { status: { task_id: lost, agent_id, state: 'TASK_GONE' } })
    await next('REVIVE')
    const task_id = await launch()
    assert.not.equal(task_id, lost)
    tell('UPDATE', { status: { task_id: lost, agent_id, state: 'TASK_RUNNING' } })
    assert.equal((await next('KILL')).call.kill, { task_id: lost })
    const acknowledge = { task_id, agent_id, uuid: 'AAEC' }
    tell('UPDATE', { status: { ...acknowledge, state: 'TASK_FAILED', message: 'exit code 3' } })
    assert.equal((await next('ACKNOWLEDGE')).call.acknowledge, acknowledge)
    await next('TEARDOWN')
    await framework.ends(1, /task 0: TASK_FAILED exit code 3\ntorn down/)
  }
  await inEach(play).finally(() => connection.close())
})

test.run()
