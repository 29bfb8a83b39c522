/** Commands beside tasks, as people run them. */
import { type ChildProcessWithoutNullStreams, execFileSync, spawn } from 'node:child_process'
import { createHash, randomBytes } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { OpenSession, ReadSession } from '../../protocol/agent/sessions.ts'
import { containerOf, findTask } from '../../src/cluster/tasks.ts'
import { clusterFor, mesetaCommand, userEnvironment } from '../support/cluster.ts'
import { dockerArchive } from '../support/image.ts'
import { allGone, type Ended, Running } from '../support/meseta.ts'
import { imagesProblem } from '../support/needs.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'

const test = suite('sessions')
const slow = { timeoutMs: 180_000 }
const withImages = test.skipIf(imagesProblem())
const cluster = clusterFor(test)
const environment = () => ({ MESETA_NATS_URL: cluster().natsUrl })
let task: Running

test.before(async () => {
  task = new Running(
    ['run', '--name', 'web', '--env', 'COLOUR=red', '--shell', 'echo up; sleep 600'],
    environment(),
  )
  await task.says(/up/)
})

test.after(async () => {
  task.child.kill('SIGINT')
  await task.ended
})

const exec = (...args: string[]): Promise<Ended> =>
  new Running(['task', 'exec', ...args], environment()).ended

test('a command gets the sandbox, the variables and the user of its task', slow, async () => {
  const script = 'cat stdout; echo $COLOUR; echo oops >&2; exit 7'
  const ended = await exec('web', '--', 'sh', '-c', script)
  assert.equal(ended, { code: 7, stdout: 'up\nred\n', stderr: 'oops\n' })
})

test('more data than the buffers hold passes unchanged in both directions', slow, async () => {
  const data = randomBytes(9_000_000)
  const args = ['task', 'exec', '-i', 'web', '--', 'sh', '-c', 'tee copy | sha256sum; wc -c < copy']
  const { code, stdout } = await new Running(args, environment(), data).ended
  assert.is(code, 0)
  assert.is(stdout, `${createHash('sha256').update(data).digest('hex')}  -\n9000000\n`)
  const back = await exec('web', '--', 'sh', '-c', 'cat copy copy | sha256sum >&2; cat copy copy')
  assert.is(back.code, 0)
  assert.is(back.stdout.length, Buffer.concat([data, data]).toString().length)
})

test('a task reads everything piped into its run', slow, async () => {
  const sorting = new Running(['run', '-i', '--', 'sort'], environment(), Buffer.from('b\na\n'))
  assert.equal(await sorting.ended, { code: 0, stdout: 'a\nb\n', stderr: '' })
})

test('a missing program gives 127, a missing task 3', slow, async () => {
  const [missing, stranger] = await Promise.all([
    exec('web', '--', 'nix'),
    exec('nix', '--', 'true'),
  ])
  assert.match(missing.stderr, /^nix: No such file or directory$/m)
  assert.is(missing.code, 127)
  assert.is(stranger.code, 3)
})

test('a command runs once if its client repeats the call while it starts', slow, async () => {
  const { client } = cluster()
  const web = await findTask(client, 'web')
  const container_id = { value: 'once', parent: containerOf(web) }
  const command = { shell: true, value: 'echo started >> starts' }
  const open_session = { container_id, command }
  const open = () => client.agent(web.agent_id.value, OpenSession, { open_session })
  await Promise.all([open(), open(), open()])
  const read_session = { container_id, stdout: 0, stderr: 0, wait_ms: 10_000 }
  const ended = await client.agent(web.agent_id.value, ReadSession, { read_session })
  assert.is(ended.read_session.exit_code, 0)
  assert.is((await exec('web', '--', 'cat', 'starts')).stdout, 'started\n')
})

/** A terminal of 33 rows and 77 columns with a command in it. */
class Screen {
  readonly #child: ChildProcessWithoutNullStreams
  readonly #place = join(temporaryDirectory('screen'), 'tty')
  #shown = ''

  constructor(...args: readonly string[]) {
    const line = [process.execPath, ...mesetaCommand(), ...args].join(' ')
    const script = `stty rows 33 cols 77; tty > ${this.#place}; ${line}`
    this.#child = spawn('script', ['-qec', script, '/dev/null'], {
      env: { ...userEnvironment(), ...environment() },
    })
    this.#child.stdout.setEncoding('utf8').on('data', (text: string) => {
      this.#shown += text
    })
  }

  /** Types, after this was shown. */
  async type(text: string, after: RegExp): Promise<void> {
    await new Promise<void>((resolve) => {
      const look = () => after.test(this.#shown) && resolve()
      this.#child.stdout.on('data', look)
      look()
    })
    this.#child.stdin.write(text)
  }

  resize(rows: number, columns: number): void {
    const place = readFileSync(this.#place, 'utf8').trim()
    execFileSync('stty', ['-F', place, 'rows', String(rows), 'cols', String(columns)])
  }

  ended(): Promise<number | null> {
    return new Promise((resolve) => this.#child.once('exit', resolve))
  }
}

test(
  'a terminal gives a shell with its window size, and Ctrl-C reaches the program in it',
  slow,
  async () => {
    const screen = new Screen('task', 'exec', '-it', 'web', '--', 'sh')
    await screen.type("stty size; sh -c 'echo $((6 * 7)); read x'\r", /[#$] $/)
    await screen.type('\u0003', /33 77\s+42\s+$/)
    await screen.type('exit 4\r', /\^C\s+[#$] $/)
    assert.is(await screen.ended(), 4)
  },
)

withImages('a shell in an image has the same terminal', slow, async () => {
  const image = dockerArchive({ Env: ['PATH=/bin'] })
  const screen = new Screen('run', '--name', 'shell', '-it', '--image', image, '--', 'sh')
  await screen.type('stty size; trap "stty size" WINCH; echo $((6 * 7))\r', /[#$] $/)
  await screen.type('', /33 77\s+42\s+[#$] $/)
  screen.resize(20, 60)
  const second = new Screen('task', 'attach', 'shell')
  await second.type('echo $((7 * 7))\r', /^/)
  // People press Ctrl-P and Ctrl-Q one after the other.
  await second.type('\u0010', /49\s+[#$] $/)
  setTimeout(() => second.type('\u0011', /^/), 100)
  assert.is(await second.ended(), 0)
  await screen.type("sh -c 'echo $((8 * 8)); read x'\r", /49\s+[#$] $/)
  await screen.type('\u0003', /64\s+$/)
  await screen.type('exit 4\r', /\^C\s+[#$] $/)
  assert.is(await screen.ended(), 4)
})

withImages('a command in an image reads exactly what is piped into its run', slow, async () => {
  const data = Buffer.from('\0\u0003\u0004\r\n\u007fü'.repeat(50_000))
  const args = ['run', '-i', '--image', dockerArchive({ Env: ['PATH=/bin'] }), '--', 'cat']
  const { code, stdout } = await new Running(args, environment(), data).ended
  assert.equal([code, stdout], [0, data.toString()])
})

test('a command ends with its client, even if the client is killed', slow, async () => {
  const args = ['task', 'exec', 'web', '--', 'sh', '-c', 'echo $$; exec sleep 600']
  const interrupted = new Running(args, environment())
  const killed = new Running(args, environment())
  await Promise.all([interrupted.says(/\d\n/), killed.says(/\d\n/)])
  interrupted.child.kill('SIGINT')
  killed.child.kill('SIGKILL')
  assert.is((await interrupted.ended).code, 130)
  await allGone([Number(interrupted.stdout), Number(killed.stdout)])
})

test.run()
