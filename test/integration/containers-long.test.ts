/** What a container keeps its task to, and what it brings, on real processes. */
import { createHash } from 'node:crypto'
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { createServer, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { processesIn } from '../../src/host/up/leftovers.ts'
import { ContainerLab } from '../support/container-lab.ts'
import { rootProblem } from '../support/needs.ts'
import { assert, suite } from '../support/suite.ts'
import { until } from '../support/wait.ts'

const test = suite('containers')
const slow = { timeoutMs: 120_000 }

const read = (path: string) => (existsSync(path) ? readFileSync(path, 'utf8') : '')
const asRoot = test.skipIf(rootProblem())

const labs: ContainerLab[] = []
async function start(
  options: Parameters<typeof ContainerLab.start>[0] = {},
): Promise<ContainerLab> {
  const lab = await ContainerLab.start(options)
  labs.push(lab)
  return lab
}
test.after.each(async () => {
  for (const lab of labs.splice(0)) await lab.stop()
})

const scalar = (name: string, value: number) =>
  ({ name, type: 'SCALAR', scalar: { value } }) as const
/** What stands beside a sandbox: the record of its process alone, if nothing was forgotten. */
const beside = (sandbox: string) =>
  readdirSync(join(sandbox, '..'))
    .filter((name) => name.startsWith(`${sandbox.split('/').at(-1)}.`))
    .sort()

test('a task that exceeds its disk limit is ended with the numbers', slow, async () => {
  const lab = await start({ container_disk_watch_interval_ms: 100 })
  const limits = { disk: { value: 5 } }
  // The file enters the sandbox whole, or a measurement might find only a part of it.
  const script = 'head -c 9000000 /dev/zero > ../file; mv ../file .; exec sleep 600'
  const hog = await lab.run('hog', script, { limits })
  const { state, reason, message = '' } = await hog.ended()
  assert.equal([state, reason], ['TASK_FAILED', 'REASON_CONTAINER_LIMITATION_DISK'])
  assert.match(message, /^Disk limit exceeded: limit 5 MB, used 9 MB$/)
  assert.equal(beside(hog.sandbox), ['hog.exit', 'hog.pid', 'hog.shim', 'hog.usage'])
})

test('output written while the agent is down is not lost', slow, async () => {
  const lab = await start()
  const task = await lab.run('t', 'i=0; while [ ! -e go ]; do i=$((i+1)); echo $i; done')
  await task.running()
  // A task runs before its shell has written anything.
  await until(() => read(join(task.sandbox, 'stdout')), { what: 'its first line' })
  await lab.restart()
  writeFileSync(join(task.sandbox, 'go'), '')
  await task.ended()
  const lines = read(join(task.sandbox, 'stdout')).trim().split('\n').map(Number)
  assert.ok(lines.length > 0 && lines.every((line, index) => line === index + 1))
})

test('a task keeps its latest output within the limit while its agent is down', slow, async () => {
  const lab = await start()
  lab.outputBytesMax = 100_000
  const script = 'until [ -e go ]; do sleep 0.05; done; seq 1 100000; touch done'
  const task = await lab.run('t', script)
  await task.running()
  await lab.restart(async () => {
    writeFileSync(join(task.sandbox, 'go'), '')
    await until(() => existsSync(join(task.sandbox, 'done')), { what: 'its whole output' })
  })
  assert.is((await task.ended()).state, 'TASK_FINISHED')
  const files = ['stdout.1', 'stdout'].map((name) => read(join(task.sandbox, name)))
  for (const { length } of files) assert.ok(length > 0 && length <= lab.outputBytesMax)
  const whole = Array.from({ length: 100_000 }, (_, index) => `${index + 1}\n`).join('')
  assert.ok(whole.endsWith(files.join('')), 'the two files hold the end of the output')
})

test('a GPU belongs to one task at a time', slow, async () => {
  const lab = await start({ gpu_devices: '/dev/zero,/dev/null' })
  const gpus = (value: number) => ({ resources: [scalar('gpus', value)] })
  const script = 'echo $CUDA_VISIBLE_DEVICES; exec sleep 600'
  const first = await lab.run('first', script, gpus(1))
  await until(() => read(join(first.sandbox, 'stdout')) === '0\n', { what: 'its GPU' })
  const both = await lab.run('both', 'true', gpus(2))
  assert.is((await both.ended()).message, 'only 1 of 2 GPUs are free')
  first.kill()
  await first.ended()
  const all = await lab.run('all', 'echo $CUDA_VISIBLE_DEVICES', gpus(2))
  await all.ended()
  assert.is(read(join(all.sandbox, 'stdout')), '0,1\n')
  assert.equal(readdirSync(join(lab.directory, 'gpus')), [])
})

test('GPUs that the operator has named without devices are only counted', slow, async () => {
  const lab = await start()
  const task = await lab.run('t', 'true', { resources: [scalar('gpus', 1)] })
  assert.is((await task.ended()).state, 'TASK_FINISHED')
})

// ---- volumes

asRoot('a read-only volume is read-only even for root, and for this task alone', slow, async () => {
  const lab = await start()
  const source = join(lab.directory, 'data')
  mkdirSync(source)
  writeFileSync(join(source, 'file'), 'seen\n')
  const volumes = [
    { mode: 'RO', container_path: 'in/here', host_path: source },
    { mode: 'RW', container_path: 'out', host_path: source },
  ] as const
  const script = 'cat in/here/file; touch in/here/no && exit 9; touch out/yes'
  const task = await lab.run('t', script, { container: { type: 'MESOS', volumes: [...volumes] } })
  assert.is((await task.ended()).state, 'TASK_FINISHED', read(join(task.sandbox, 'stderr')))
  assert.is(read(join(task.sandbox, 'stdout')), 'seen\n')
  assert.equal(readdirSync(source).sort(), ['file', 'yes'])
  assert.equal(readdirSync(join(task.sandbox, 'in/here')), [])
})

test(
  'a missing volume, or one outside the sandbox, fails its task with the reason',
  slow,
  async () => {
    const lab = await start()
    const container = (container_path: string, host_path: string) =>
      ({
        container: { type: 'MESOS', volumes: [{ mode: 'RW', container_path, host_path }] },
      }) as const
    const cases = {
      missing: [container('data', '/no/such/place'), /there is no \/no\/such\/place on this host/],
      outside: [container('../data', '/tmp'), /'\.\.\/data' must be inside the sandbox/],
      relative: [container('data', 'tmp'), /needs the full path on the host/],
    } as const
    for (const [id, [more, pattern]] of Object.entries(cases)) {
      const { state, reason, message } = await (await lab.run(id, 'true', more)).ended()
      assert.equal([state, reason], ['TASK_FAILED', 'REASON_CONTAINER_LAUNCH_FAILED'])
      assert.match(message ?? '', pattern)
    }
  },
)

asRoot('no volume is made behind a link that leads out of the sandbox', slow, async () => {
  const lab = await start()
  const [outside, data] = ['outside', 'data'].map((name) => join(lab.directory, name))
  for (const path of [outside!, data!]) mkdirSync(path)
  const source = { type: 'SANDBOX_PATH', sandbox_path: { type: 'SELF', path: 'out/new' } } as const
  const volumes = {
    below: { mode: 'RW', container_path: 'out/new/data', host_path: data! },
    at: { mode: 'RO', container_path: 'out', host_path: data! },
    from: { mode: 'RW', container_path: '/mnt', source },
  } as const
  for (const [id, volume] of Object.entries(volumes)) {
    mkdirSync(join(lab.directory, 'runs', id), { recursive: true })
    symlinkSync(outside!, join(lab.directory, 'runs', id, 'out'))
    const task = await lab.run(id, 'true', { container: { type: 'MESOS', volumes: [volume] } })
    const { reason, message = '' } = await task.ended()
    assert.is(reason, 'REASON_CONTAINER_LAUNCH_FAILED', id)
    assert.match(message, /out is a link, which may lead out of the sandbox$/)
  }
  assert.equal(readdirSync(outside!), [])
})

// ---- processes

test('tasks live on when their launcher is killed, even while they start', slow, async () => {
  const lab = await start()
  const first = await lab.run('first', 'until [ -e go ]; do sleep 0.05; done')
  const record = () => read(`${first.sandbox}.pid`)
  await until(() => record() !== '', { what: 'its process' })
  const parentOf = (pid: string) => read(`/proc/${pid}/stat`).replace(/.*\) /, '').split(' ')[1]
  const launcher = Number(parentOf(record().split(' ')[0]!))
  const others = await Promise.all(
    Array.from({ length: 20 }, (_, index) => lab.run(`t${index}`, 'sleep 600')),
  )
  process.kill(launcher, 'SIGKILL')
  for (const task of others) await task.running()
  writeFileSync(join(first.sandbox, 'go'), '')
  const { state, message } = await first.ended()
  assert.equal([state, message], ['TASK_FAILED', 'Command exited with an unknown status'])
  for (const task of others) task.kill()
  for (const task of others) assert.is((await task.ended()).state, 'TASK_KILLED')
  await until(() => processesIn(lab.directory).length === 0, { what: 'the end of all processes' })
})

// ---- files

/** Serves what the test says, on loopback, and counts the requests. */
class Files {
  readonly seen: string[] = []
  readonly #server: Server
  readonly #answers: Record<string, readonly (Buffer | number)[]>

  private constructor(answers: Record<string, readonly (Buffer | number)[]>) {
    this.#answers = answers
    this.#server = createServer(({ url = '' }, response) => {
      const path = url.replace(/\?.*/, '')
      const all = this.#answers[path] ?? [404]
      const answer = all[Math.min(this.seen.filter((each) => each === path).length, all.length - 1)]
      this.seen.push(path)
      if (typeof answer === 'number') response.writeHead(answer).end()
      // Nothing comes after the header.
      else if (answer?.length === 0)
        response.writeHead(200, { 'content-length': '10' }).flushHeaders()
      else response.end(answer)
    })
  }

  static async serve(answers: Record<string, readonly (Buffer | number)[]>): Promise<Files> {
    const files = new Files(answers)
    await new Promise<void>((resolve) => files.#server.listen(0, '127.0.0.1', resolve))
    servers.push(files)
    return files
  }

  url(path: string): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}${path}`
  }

  close(): void {
    this.#server.closeAllConnections()
    this.#server.close()
  }
}
const servers: Files[] = []
test.after.each(() => {
  for (const server of servers.splice(0)) server.close()
})

const hello = Buffer.from('#!/bin/sh\necho hello\n')
const sha256 = createHash('sha256').update(hello).digest('hex')

test(
  'files are in the sandbox before the command starts, unpacked and executable',
  slow,
  async () => {
    const lab = await start()
    const local = join(lab.directory, 'local.txt')
    writeFileSync(local, 'local\n')
    const tar = await lab.run('tar', 'mkdir d; echo packed > d/f; tar -czf a.tgz d')
    await tar.ended()
    const files = await Files.serve({
      '/hello': [503, hello],
      '/a.tgz': [readFileSync(join(tar.sandbox, 'a.tgz'))],
    })
    const uris = [
      { value: `${files.url('/hello')}?token=1#sha256=${sha256}`, executable: true },
      { value: files.url('/a.tgz'), output_file: 'archives/a.tgz' },
      { value: local, output_file: 'sub/renamed' },
    ]
    const command = { value: './hello; cat d/f sub/renamed', uris }
    const task = await lab.run('t', '', { command })
    const last = await task.ended()
    assert.is(last.state, 'TASK_FINISHED', last.message)
    assert.is(read(join(task.sandbox, 'stdout')), 'hello\npacked\nlocal\n')
    assert.equal(files.seen, ['/hello', '/hello', '/a.tgz'])
    assert.equal(beside(task.sandbox), ['t.exit', 't.pid', 't.shim', 't.usage'])
  },
)

test('a failed download fails the task with the reason, and shows no secret', slow, async () => {
  const patient = await start()
  const hasty = await start({ fetcher_stall_timeout_ms: 200 })
  const files = await Files.serve({ '/hello': [hello], '/silent': [Buffer.alloc(0)] })
  const cases: Record<string, readonly [string, RegExp]> = {
    missing: [files.url('/missing?key=secret'), /\/missing: the server answered 404/],
    changed: [
      `${files.url('/hello')}#sha256=${'0'.repeat(64)}`,
      /has the SHA-256 [0-9a-f]{64}, not 0/,
    ],
    silent: [files.url('/silent'), /\/silent: no data for 0.2 s/],
    nowhere: ['/no/such/file', /\/no\/such\/file/],
    strange: ['gopher://x/y', /begins with http/],
  }
  for (const [id, [value, pattern]] of Object.entries(cases)) {
    const lab = id === 'silent' ? hasty : patient
    const task = await lab.run(id, '', { command: { value: 'true', uris: [{ value }] } })
    const { state, reason, message = '' } = await task.ended()
    assert.equal([state, reason], ['TASK_FAILED', 'REASON_CONTAINER_LAUNCH_FAILED'], id)
    assert.match(message, pattern)
    assert.not.match(message, /secret/)
  }
})

test('cached files are downloaded once, and the cache stays within its bound', slow, async () => {
  const lab = await start({ fetcher_cache_size: 0.001 })
  const files = await Files.serve({
    '/a': [Buffer.alloc(700, 'a')],
    '/b': [Buffer.alloc(700, 'b')],
  })
  const run = async (id: string, path: string) => {
    const uris = [{ value: files.url(path), cache: true }]
    const task = await lab.run(id, '', { command: { value: `wc -c < ${path.slice(1)}`, uris } })
    await task.ended()
    assert.is(read(join(task.sandbox, 'stdout')).trim(), '700')
  }
  await Promise.all(['a1', 'a2', 'a3'].map((id) => run(id, '/a')))
  assert.equal(files.seen, ['/a'])
  await run('b', '/b')
  assert.is(readdirSync(join(lab.directory, 'fetch')).length, 1)
  await run('a4', '/a')
  assert.equal(files.seen, ['/a', '/b', '/a'])
})

test('a new checksum replaces a cached file, and a wrong one does not', slow, async () => {
  const lab = await start()
  const files = await Files.serve({ '/tool': [Buffer.from('old'), hello] })
  const run = async (id: string, fragment: string) => {
    const uris = [{ value: files.url(`/tool${fragment}`), cache: true }]
    const task = await lab.run(id, '', { command: { value: 'cat tool', uris } })
    await task.ended()
    return read(join(task.sandbox, 'stdout'))
  }
  assert.is(await run('old', ''), 'old')
  assert.is(await run('new', `#sha256=${sha256}`), String(hello))
  assert.is(await run('wrong', `#sha256=${'0'.repeat(64)}`), '')
  assert.is(await run('again', `#sha256=${sha256}`), String(hello))
  assert.is(files.seen.length, 3)
  assert.is(readdirSync(join(lab.directory, 'fetch')).length, 1)
})

test('stalled downloads hold up no other download', slow, async () => {
  const lab = await start({ fetcher_stall_timeout_ms: 600_000 })
  const files = await Files.serve({ '/silent': [Buffer.alloc(0)], '/hello': [hello] })
  const run = (id: string, path: string) =>
    lab.run(id, '', { command: { value: 'true', uris: [{ value: files.url(path) }] } })
  const stalled = await Promise.all(Array.from({ length: 8 }, (_, n) => run(`s${n}`, '/silent')))
  await until(() => files.seen.length === 8, { what: 'all downloads', timeoutMs: 100_000 })
  assert.is((await (await run('quick', '/hello')).ended()).state, 'TASK_FINISHED')
  for (const task of stalled) task.kill()
  for (const task of stalled) assert.is((await task.ended()).state, 'TASK_KILLED')
})

test('a task killed during its downloads does not start, and the downloads end', slow, async () => {
  const lab = await start()
  const files = await Files.serve({ '/silent': [Buffer.alloc(0)] })
  const uris = [{ value: files.url('/silent') }]
  const killed = await lab.run('killed', '', { command: { value: 'touch begun', uris } })
  const lost = await lab.run('lost', '', { command: { value: 'touch begun', uris } })
  await until(() => files.seen.length === 2, { what: 'both downloads' })
  killed.kill()
  const { state, message } = await killed.ended()
  assert.equal([state, message], ['TASK_KILLED', 'Command was killed before it was started'])
  await lab.restart()
  assert.is((await lost.ended()).reason, 'REASON_AGENT_RESTARTED')
  for (const { sandbox } of [killed, lost]) {
    assert.not(existsSync(join(sandbox, 'begun')))
    assert.not(existsSync(`${sandbox}.setup`))
  }
})

test.run()
