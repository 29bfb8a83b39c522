/** Frameworks read their own tasks' output, and no other, under each kind of login. */
import { execFile } from 'node:child_process'
import { cpSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import type { TaskStatus } from '../../protocol/v1/status.ts'
import {
  connectScheduler,
  type SchedulerConnectOptions,
  TaskRun,
} from '../../src/framework/index.ts'
import { commandOf } from '../sdk/program.ts'
import { languages } from '../sdk/scenario.ts'
import { mesetaCommand, startCluster, userEnvironment } from '../support/cluster.ts'
import { meseta } from '../support/meseta.ts'
import { programProblem, rootProblem } from '../support/needs.ts'
import { python, pythonPackage } from '../support/python.ts'
import { freePorts, patientCommands, patiently, Server } from '../support/servers.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite('the files of tasks, with logins')
/** Only root can run a task as the user of a team. */
const asRoot = test.skipIf(rootProblem() ?? programProblem(python))
const slow = { timeoutMs: 400_000 }
const server = new Server('one', await freePorts())
const home = temporaryDirectory('ann')
const ann = { MESETA_CONFIG: join(home, 'config.toml'), ...patientCommands }
/** The status of a task of another framework, as an argument. */
let foreign = ''

test.after(() => server.stop())

async function variablesOfLogin(name: string): Promise<Record<string, string>> {
  const { stdout, stderr } = await server.try(`security issue framework ${name}`)
  const printed = [...(stdout + stderr).matchAll(/(MESETA_NATS_\w+)=(\S+)/g)]
  return Object.fromEntries(printed.map((each) => each.slice(1)))
}

async function outputOf([command, ...args]: string[], env: object): Promise<string> {
  const options = { env: { ...userEnvironment(), ...env }, timeout: 120_000 }
  return (await promisify(execFile)(command!, [...args, foreign], options)).stdout
}

/** Runs one task, and tries to read its output. */
async function runTask(where: Pick<SchedulerConnectOptions, 'servers' | 'credentialsFile'>) {
  const done = Promise.withResolvers<TaskStatus>()
  const tasks = [{ name: 'secret', command: 'echo secret', cpus: 0.1, mem: 32 }]
  const { callbacks } = new TaskRun({ tasks, onDone: ([task]) => done.resolve(task!.status!) })
  const framework = { name: 'owner', user: 'nobody' }
  const { driver, ended } = await connectScheduler({ ...where, framework, callbacks })
  const status = await done.promise
  const output = await driver.files.read(status).then(String, ({ code }) => code)
  driver.teardown()
  await ended
  return { status, output }
}

asRoot("a framework's login reads the output of its own tasks only", slow, async () => {
  await server.start('init')
  const { MESETA_NATS_URL = '', MESETA_NATS_CREDENTIALS = '' } = await variablesOfLogin('owner')
  const where = { servers: MESETA_NATS_URL.split(','), credentialsFile: MESETA_NATS_CREDENTIALS }
  const { status, output } = await runTask(where)
  assert.is(output, 'secret\n')
  const { task_id, agent_id, container_status } = status
  foreign = JSON.stringify({ task_id, agent_id, container_status })
  const login = await variablesOfLogin('reader')
  for (const language of languages)
    assert.is(
      await outputOf(commandOf(language, 'reader'), login),
      'output nobody\nother NO_SANDBOX\n',
    )
})

asRoot("so does a member's framework, on her machine and as a service", slow, async () => {
  await server.run('team add lab')
  const line = await server.run('team member add lab ann')
  assert.is((await meseta([...line.split(' ').slice(1), '--dir', home])).code, 0)
  const expected = /^output \S*lab\nother NO_SANDBOX$/m
  for (const language of languages) {
    const run = [process.execPath, ...mesetaCommand(), 'framework', 'run', language, '--']
    assert.match(await outputOf([...run, ...commandOf(language, 'reader')], ann), expected)
  }

  cpSync(join(pythonPackage, 'meseta'), join(home, 'code', 'meseta'), { recursive: true })
  cpSync(commandOf('python', 'reader').at(-1)!, join(home, 'code', 'reader.py'))
  const command = JSON.stringify(`${python} code/reader.py '${foreign}'; exec sleep infinity`)
  const document = `[service.reader]\ncommand = ${command}\nfiles = { code = "code" }\nmem = "128MB"\nlogin = "framework"\n`
  writeFileSync(join(home, 'reader.toml'), document)
  const { code, stderr } = await meseta(['apply', '-f', join(home, 'reader.toml')], ann)
  assert.is(code, 0, stderr)
  const logs = async () => (await meseta(['service', 'logs', 'reader'], ann)).stdout
  await until(async () => /other /.test(await logs()), { what: 'its output', ...patiently })
  assert.match(await logs(), expected)
})

test("an operator's login, which may take any id, needs access to sandboxes", slow, async () => {
  const acls = join(temporaryDirectory('rules'), 'acls.json')
  const rule = { principals: { values: ['operator'] }, users: { type: 'NONE' } }
  writeFileSync(acls, JSON.stringify({ access_sandboxes: [rule] }))
  const flags = { masterFlags: { acls }, agentFlags: { acls } }
  const cluster = await startCluster({ secured: true, ...flags })
  try {
    assert.is((await runTask({ servers: cluster.servers, ...cluster.login })).output, 'DENIED')
  } finally {
    await cluster.stop()
  }
})

test.run()
