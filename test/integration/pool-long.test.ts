/** Python's `Pool`, with real processes. Most scenarios are in Python, in `pool/scenarios.py`. */
import { execFile } from 'node:child_process'
import { chmodSync, existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { promisify } from 'node:util'
import { clusterFor, mesetaCommand } from '../support/cluster.ts'
import { Running } from '../support/meseta.ts'
import { programProblem, rootProblem } from '../support/needs.ts'
import { pathWithCommand, python, pythonCommand } from '../support/python.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite("Python's pool")
const withPython = test.skipIf(programProblem(python))
const withLimits = test.skipIf(programProblem(python) ?? rootProblem())
const root = resolve(import.meta.dirname, '..', '..')
const directory = temporaryDirectory('pool')
const cluster = clusterFor(test, { agents: 1 })
const slow = { timeoutMs: 400_000 }
const variables = () => ({ MESETA_NATS_URL: cluster().natsUrl })
const PATH = pathWithCommand(directory, [process.execPath, ...mesetaCommand()])
const read = (path: string) => readFileSync(resolve(root, path), 'utf8')
let scheduler: Running

async function startScheduler(): Promise<void> {
  const args = ['--work-dir', join(directory, 'scheduler'), '--lease-ms', '10000']
  scheduler = new Running(['start', 'scheduler', ...args], variables())
  await scheduler.says(/became the leading scheduler/)
}

function runPython(...args: string[]) {
  const [program = '', ...first] = pythonCommand()
  const env = { PATH, ...variables() }
  return promisify(execFile)(program, [...first, ...args], { env, cwd: root })
}

async function passes(scenarios: string): Promise<void> {
  const { stderr } = await runPython('test/integration/pool/scenarios.py', scenarios)
  assert.match(stderr, /^Ran [1-9]\d* tests? .*\n\nOK\n$/m)
}

/** Starts a call that waits for a file, and resolves when it runs. */
async function heldCall(name: string) {
  const starts = join(directory, name)
  const go = join(directory, `${name}.go`)
  const ended = runPython(
    '-c',
    `import os, time, meseta
def work():
    with open("${starts}", "a") as starts: starts.write("x")
    while not os.path.exists("${go}"): time.sleep(0.05)
    return "done"
with meseta.Pool() as pool: print(pool.submit(work).result())`,
  )
  const started = (count: number) =>
    until(() => existsSync(starts) && read(starts).length >= count, {
      what: `start ${count} of the call`,
      timeoutMs: 200_000,
      intervalMs: 50,
    })
  await Promise.race([started(1), ended])
  return {
    started,
    /** Resolves with how often it has started. */
    async finish(): Promise<number> {
      writeFileSync(go, '')
      assert.is((await ended).stdout, 'done\n')
      return read(starts).length
    },
  }
}

test.before(async () => {
  // Calls run as a user without rights, and signal through files here.
  chmodSync(directory, 0o777)
  await startScheduler()
})
test.after(async () => {
  scheduler?.child.kill('SIGTERM')
  await scheduler?.ended
})

withPython("the manual's example runs", slow, async () => {
  const [, block = ''] = /```python\n(.*?)```/s.exec(read('docs/develop/pool.md')) ?? []
  assert.match(block, 'meseta.Pool(')
  assert.ok(read('examples/pool.py').includes(block))
  assert.is((await runPython('examples/pool.py')).stdout, "[('task', 400), ('wait', 400)]\n")
})

withPython('functions, values, modules and output travel', slow, () => passes('Calls'))
withPython('each failure reaches its own call, and says why', slow, () => passes('Failures'))
withLimits('a kill for memory says so', slow, () => passes('Memory'))
withPython('calls wait, time out and can be cancelled', slow, () => passes('Waiting'))
withPython('runs end with their program, unless the pool has a name', slow, () =>
  passes('Programs'),
)

withPython('a call runs once although the scheduler is killed', slow, async () => {
  const call = await heldCall('failover')
  scheduler.child.kill('SIGKILL')
  await scheduler.ended
  const [starts] = await Promise.all([call.finish(), startScheduler()])
  assert.is(starts, 1)
})

withPython('a call on a lost host starts again on another', slow, async () => {
  const call = await heldCall('lost')
  await cluster().kill('agent-1')
  const args = ['--work-dir', join(directory, 'agent'), '--resources', 'cpus:1;mem:1024']
  const other = new Running(['start', 'agent', ...args, '--kill-tasks-on-stop'], variables())
  try {
    await call.started(2)
    assert.is(await call.finish(), 2)
  } finally {
    other.child.kill('SIGTERM')
    await other.ended
    await cluster().start('agent-1')
  }
})

test.run()
