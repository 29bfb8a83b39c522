/** `connectJobs` and `job run --key`, with real processes, files and a real broker. */
import { execFile } from 'node:child_process'
import { chmodSync, mkdirSync, readFileSync, symlinkSync, utimesSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { CallError, connectJobs, type JobsClient, RunError } from '../../src/jobs/index.ts'
import { clusterFor } from '../support/cluster.ts'
import { Running, meseta as runCommand } from '../support/meseta.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'

const test = suite('jobs from a program')
const root = join(import.meta.dirname, '..', '..')
const directory = temporaryDirectory('jobs-library')
const cluster = clusterFor(test, { agents: 1 })
const slow = { timeoutMs: 180_000 }
const variables = () => ({ MESETA_NATS_URL: cluster().natsUrl })
const meseta = (...args: string[]) => runCommand(args, variables())
const at = (...names: string[]) => join(directory, ...names)
let scheduler: Running
let jobs: JobsClient

function startScheduler(): void {
  const args = ['start', 'scheduler', '--work-dir', at('scheduler'), '--lease-ms', '5000']
  scheduler = new Running(args, variables())
}

test.before(async () => {
  // Jobs run as a user without rights, and signal through files here.
  chmodSync(directory, 0o777)
  startScheduler()
  jobs = await connectJobs({ servers: cluster().natsUrl })
})
test.after(async () => {
  await jobs?.close()
  scheduler?.child.kill('SIGTERM')
  await scheduler?.ended
})

async function failureOf(work: Promise<unknown>): Promise<RunError & CallError> {
  const error = await work.then(assert.unreachable as () => never, (error) => error)
  assert.ok(error instanceof RunError || error instanceof CallError, String(error))
  return error as RunError & CallError
}

const untilFile = (name: string) => `until test -e ${at(name)}; do sleep 0.1; done`

test("the manual's program runs once, however often it is started", slow, async () => {
  const page = readFileSync(join(root, 'docs/develop/jobs.md'), 'utf8')
  mkdirSync(at('node_modules'))
  symlinkSync(root, at('node_modules', 'meseta'))
  const start = () => {
    // A fresh copy has another time.
    writeFileSync(at('count.mjs'), /```js\n(.*?)```/s.exec(page)![1]!)
    utimesSync(at('count.mjs'), 1e9, 1e9 + Math.floor(performance.now()))
    const env = { PATH: process.env.PATH, ...variables() }
    return promisify(execFile)(process.execPath, ['count.mjs'], { cwd: directory, env })
  }
  const first = await start()
  const second = await start()
  assert.match(first.stdout, /^jobs \d\n\nrun \d\n\n$/)
  assert.match(first.stderr, /2 of 2\n$/)
  assert.is(second.stdout, first.stdout)
  assert.is((await (await jobs.find('count-1'))!.status()).number, 1)
  assert.is(JSON.parse((await meseta('job', 'info', 'count', '-o', 'json')).stdout).runs.length, 1)
})

test('a failed run tells why, can be retried, and has results', slow, async () => {
  const script = `test "$1" != bad || test -e ${at('mended')} || { echo "no $1" >&2; exit 7; }; echo "$1" >out`
  const files = { 'fit.sh': { content: script } }
  const job = { name: 'fit', command: 'sh fit.sh {}', each: ["it's one", 'bad'], files, retries: 0 }
  const run = await jobs.submit(job)
  const error = await failureOf(run.wait())
  assert.equal(
    [error.code, error.run.id, error.task?.item, error.task?.exit_code, error.stderr],
    ['RUN_FAILED', run.id, 'bad', 7, ['no bad']],
  )
  assert.match(error.message, /task 1 \(bad\) on .*\n {2}no bad$/)

  writeFileSync(at('mended'), '')
  await jobs.get(run.id).retry({ mem: '64MB' })
  assert.is((await run.wait()).progress?.finished, 2)
  assert.is(new TextDecoder().decode(await run.read(1, 'out')), 'bad\n')
  assert.equal(await run.results(at('results')), [])
  assert.is(readFileSync(at('results', '0', 'out'), 'utf8'), "it's one\n")
  assert.is((await failureOf(run.read(0, 'missing'))).code, 'NOT_FOUND')
  assert.is((await failureOf(run.output(2))).code, 'NOT_FOUND')
})

test('a signal ends the wait, and only stop ends the run', slow, async () => {
  const run = await jobs.submit({ name: 'long', command: untilFile('never') })
  const running = new AbortController()
  const onProgress = ({ progress }) => progress.running > 0 && running.abort('seen')
  assert.is(await run.wait({ signal: running.signal, onProgress }).catch(String), 'seen')
  assert.is((await failureOf(run.results(at('early')))).code, 'CONFLICT')
  await run.stop()
  assert.is((await failureOf(run.wait())).code, 'RUN_STOPPED')
  await run.stop()
})

test('closing the client ends its waits', slow, async () => {
  const other = await connectJobs({ servers: cluster().natsUrl })
  const run = await other.submit({ name: 'left', command: untilFile('left') })
  const waiting = failureOf(run.wait())
  await other.close()
  assert.is((await waiting).code, 'CONNECTION_CLOSED')
  writeFileSync(at('left'), '')
  assert.is((await jobs.get(run.id).wait()).state, 'finished')
})

test('a key has one run through a crash of the scheduler, and after its job', slow, async () => {
  const job = { name: 'bill', command: `echo >>${at('billed')}; ${untilFile('paid')}` }
  const submit = () => jobs.submit(job, { key: 'march' })
  const first = await Promise.all([submit(), submit(), submit()])
  assert.equal(first.map(({ isRepeated }) => isRepeated).sort(), [false, true, true])
  const waiting = first[0].wait()
  scheduler.child.kill('SIGKILL')
  await scheduler.ended
  const again = submit()
  startScheduler()
  assert.is((await again).id, first[0].id)
  writeFileSync(at('paid'), '')
  assert.is((await waiting).state, 'finished')

  const other = await failureOf(jobs.submit({ ...job, mem: 64 }, { key: 'march' }))
  assert.is(other.code, 'CONFLICT')
  assert.is((await meseta('job', 'rm', 'bill')).code, 0)
  assert.equal(await (await submit()).wait(), { id: first[0].id, number: 1, state: 'finished' })
  assert.is(readFileSync(at('billed'), 'utf8'), '\n')
  assert.is(await jobs.find('april'), undefined)
})

test('mistakes are refused before anything is stored', slow, async () => {
  const job = { name: 'wrong', command: 'true' }
  for (const work of [
    jobs.submit({ command: 'true' } as never),
    jobs.submit({ ...job, memory: 1 } as never),
    jobs.submit({ ...job, send: [at('missing')] }),
    jobs.submit(job, { key: '' }),
  ].map(failureOf))
    assert.is((await work).code, 'USAGE')
  assert.throws(() => jobs.get('wrong'), /is not the id of a run/)
  assert.is((await meseta('job', 'info', 'wrong')).code, 3)
})

test('the command repeats a key with the same id and the same exit code', slow, async () => {
  const options = ['--key', 'k1', '--generate-name', '--retries', '0', '--wait', '--print-id']
  const submit = (code: number) =>
    meseta('job', 'run', ...options, 'k', '--', 'sh', '-c', `exit ${code}`)
  const first = await submit(9)
  const second = await submit(9)
  assert.equal([first.code, second.code, second.stdout], [9, 9, first.stdout], second.stderr)
  assert.match(second.stderr, 'this key was already submitted')
  assert.match((await submit(8)).stderr, 'error: CONFLICT')

  assert.is((await meseta('job', 'rm', first.stdout.trim())).code, 0)
  const late = await submit(9)
  assert.equal([late.code, late.stdout], [1, first.stdout], late.stderr)
  for (const wrong of [
    ['--key', ''],
    ['--key', 'k2', '--schedule', 'every 1h'],
  ])
    assert.match((await meseta('job', 'run', ...wrong, 'k', '--', 'true')).stderr, 'USAGE: --key')
})

test.run()
