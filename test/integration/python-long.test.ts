/** The Python package, as pip installs it, on a secure cluster. */
import { execFile, execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { chmodSync, cpSync, readdirSync, readFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { promisify } from 'node:util'
import { killProcessesIn } from '../../src/host/up/leftovers.ts'
import { builtFile } from '../../src/installed.ts'
import { version } from '../../src/version.ts'
import { meseta, Running } from '../support/meseta.ts'
import { programProblem } from '../support/needs.ts'
import { python, pythonCommand, pythonPackage } from '../support/python.ts'
import { brokerAddress, Secured } from '../support/secured.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite('the Python package')
const problem = programProblem(python)
const withPython = test.skipIf(problem)
const slow = { timeoutMs: 300_000 }
const root = resolve(import.meta.dirname, '..', '..')
const read = (path: string) => readFileSync(join(root, path), 'utf8')

const secured = new Secured()
const address = await brokerAddress()
const workDir = temporaryDirectory('python')
const installed = temporaryDirectory('site')
const nodes = new Map<string, Running>()
const programs: Program[] = []

class Program {
  readonly child
  readonly exitCode: Promise<number | null>
  output = ''

  constructor(login: string, ...args: string[]) {
    const [command, ...first] = pythonCommand(installed)
    const env = {
      PATH: process.env.PATH,
      MESETA_NATS_URL: `tls://${address}`,
      MESETA_NATS_CREDENTIALS: secured.credentials(login),
    }
    this.child = spawn(command!, [...first, ...args], { env, cwd: root })
    for (const stream of [this.child.stdout, this.child.stderr])
      stream.setEncoding('utf8').on('data', (text: string) => {
        this.output += text
      })
    this.exitCode = once(this.child, 'close').then(([code]) => code)
    programs.push(this)
  }

  /** The ids of the tasks that it has reported in this state. */
  tasks(state: string): string[] {
    return (this.output.match(new RegExp(`\\S+(?= TASK_${state}$)`, 'gm')) ?? []).sort()
  }

  async reaches(condition: () => boolean): Promise<void> {
    const how = { what: `${condition}`, timeoutMs: 90_000, intervalMs: 50 }
    await until(() => condition() || this.child.exitCode !== null, how).catch(() => {})
    assert.ok(condition(), `it did not reach ${condition}:\n${this.output}`)
  }

  async ends(code: number, pattern: RegExp): Promise<void> {
    assert.is(await this.exitCode, code, this.output)
    assert.match(this.output, pattern, this.output)
  }
}

async function install(source: string, target: string): Promise<void> {
  const offline = ['--no-deps', '--no-build-isolation', '--no-index', '--no-cache-dir']
  await promisify(execFile)(python, [
    '-m',
    'pip',
    'install',
    ...offline,
    '--target',
    target,
    source,
  ])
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

const startMaster = () => startNode('m1', 'master', '--allocation-interval-ms', '50')

test.before(async () => {
  if (problem) return
  // Tasks run as nobody.
  chmodSync(workDir, 0o777)
  await secured.security('init', '--brokers', address, '--masters', 'm1', '--agents', 'a1')
  for (const name of ['shop', 'workers']) await secured.security('issue', 'framework', name)
  await secured.start(address)
  startMaster()
  startNode('a1', 'agent', '--resources', 'cpus:4;mem:1024;ports:[31000-31009]')
  await install(builtFile('src/python'), installed)
  await asAdmin('wait', '--timeout', '170s', ...nodes.keys())
})

test.after.each(async () => {
  for (const { child, exitCode } of programs.splice(0)) {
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

test("it has Meseta's version, and its guide shows the tested examples", () => {
  assert.match(read('src/python/pyproject.toml'), `\nversion = "${version}"\n`)
  const names = ['hello-framework', 'workers-framework', 'pool']
  const examples = names.map((name) => read(`examples/${name}.py`))
  const blocks = read('docs/develop/python.md').match(/(?<=^```python\n).*?(?=^```)/gms) ?? []
  for (const text of blocks)
    assert.ok(
      examples.some((each) => each.includes(text)),
      text,
    )
  assert.ok(blocks[0]!.trimEnd().split('\n').length < 25)
})

withPython(
  'pip installs the same files from a git URL as from the built folder',
  slow,
  async () => {
    const [clone, target] = ['clone', 'site'].map((name) => temporaryDirectory(name))
    cpSync(pythonPackage, join(clone!, 'src', 'python'), { recursive: true })
    const commit = 'git -c user.name=test -c user.email=test@localhost commit -qm first'
    execFileSync('sh', ['-c', `git init -q && git add . && ${commit}`], {
      cwd: clone,
      stdio: 'pipe',
    })
    await install(`git+file://${clone}#subdirectory=src/python`, target!)
    const [fromGit, fromFolder] = [target!, installed].map((at) => readdirSync(join(at, 'meseta')))
    assert.ok(fromGit?.includes('py.typed'))
    assert.equal(fromGit, fromFolder)
    const licence = join(installed, `meseta-${version}.dist-info`, 'licenses', 'LICENSE')
    assert.is(readFileSync(licence, 'utf8'), read('LICENSE'))
  },
)

withPython('its own tests pass', slow, async () => {
  const tests = new Program('admin', '-m', 'unittest', 'discover', join(pythonPackage, 'tests'))
  await tests.ends(0, /^Ran \d\d+ tests .*\n\nOK\n$/m)
})

withPython("the manual's framework sends its executor, and reads the results", slow, async () => {
  const scores = new Program('shop', 'examples/model-framework.py')
  await scores.ends(0, /^bad food and awful wine \{'score': -3\}$/m)
})

withPython("the guide's framework runs twice under a login of another name", slow, async () => {
  for (const _ of ['first', 'second']) {
    const hello = new Program('shop', 'examples/hello-framework.py')
    await hello.ends(0, /TASK_FINISHED\n$/)
    assert.is(hello.tasks('FINISHED').length, 3)
  }
})

withPython("another framework's login ends a framework with its cause", slow, async () => {
  const workers = new Program('shop', 'examples/workers-framework.py')
  await workers.ends(1, /^error: DENIED: the login is not for the framework workers of/)
})

withPython('tasks outlive the master, the broker and the first instance', slow, async () => {
  const first = new Program('workers', 'examples/workers-framework.py')
  const subscriptions = () => first.output.match(/^subscribed$/gm)?.length ?? 0
  await first.reaches(() => first.tasks('RUNNING').length === 3)
  nodes.get('m1')!.child.kill('SIGKILL')
  await nodes.get('m1')!.ended
  startMaster()
  await first.reaches(() => subscriptions() >= 2)
  await asAdmin('wait', '--timeout', '170s', ...nodes.keys())
  const before = subscriptions()
  await secured.stop(address)
  await secured.start(address)
  await first.reaches(() => subscriptions() > before)

  // After the restart of its broker, the master may ask the first instance to subscribe once more.
  await asAdmin('wait', '--timeout', '170s', ...nodes.keys())
  const second = new Program('workers', 'examples/workers-framework.py')
  await first.ends(1, /^error: FRAMEWORK_FAILED_OVER/m)
  await second.reaches(() => second.tasks('RUNNING').length === 3)
  assert.equal(second.tasks('RUNNING'), first.tasks('RUNNING'))
  second.child.kill('SIGTERM')
  await second.ends(143, /^subscribed\n/)
  assert.equal(second.tasks('STARTING'), [])
})

test.run()
