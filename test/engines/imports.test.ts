/**
 * examples/imports on a secure cluster of three hosts, with the login of a team. A fourth host has the
 * member, her clients and the archive, which sees every task of every run.
 */
import { type Host, Hosts, hostsProblem, type Started } from '../support/hosts/index.ts'
import { assert, suite } from '../support/suite.ts'
import { until } from '../support/wait.ts'
import { type Instance, soon } from './support/cluster.ts'

const IMPORTS = Number(process.env.MESETA_TEST_IMPORTS ?? 200)
const AT_ONCE = Math.ceil(IMPORTS / 10)
const ARCHIVE_PORT = 9000
const settings = `[master]
lease_ms = 8000
[scheduler]
lease_ms = 8000
[agent]
resources = "cpus:4;mem:4096;disk:100000;ports:[20000-32000]"
`

interface Request {
  readonly method: string
  readonly url: string
  readonly body: string
  /** The job, the number and due time of the run, the index, and the attempt. */
  readonly task: string
}

interface End {
  readonly id: string
  readonly status: string
  readonly problem?: string
}

const test = suite('the import of documents')
const hosts = new Hosts()
let servers: Host[]
let laptop: Host
let clients: Started
let hasFailed = false

test.after(() => hosts.close())
// The hosts end with this process, so a test that is stopped from outside would leave no trace.
process.removeAllListeners('SIGTERM').once('SIGTERM', async () => {
  process.stderr.write(await report().catch(String))
  process.exit(143)
})

const say = (text: string) => process.stderr.write(`[${process.uptime().toFixed()} s] ${text}\n`)
const ann = async (line: string) => JSON.parse(await laptop.run(`meseta ${line} -o json`))

/** What the clients and the archive have printed. */
function lines<Line>(type: 'request' | 'end'): Line[] {
  const whole = clients.stdout.split('\n').slice(0, -1)
  return whole.map((line) => JSON.parse(line)).filter((line) => line.type === type)
}

/** Adds a test that needs the earlier ones. If it fails, it prints the logs. */
function step(name: string, body: () => Promise<unknown>): void {
  test.skipIf(hostsProblem())(name, { timeoutMs: 1_200_000 }, async () => {
    if (hasFailed) throw new Error('an earlier test has failed')
    try {
      await body()
      say(`${name}; ${clients ? lines('end').length : 0} imports have ended`)
    } catch (error) {
      hasFailed = true
      process.stderr.write(await report().catch(String))
      throw error
    }
  })
}

async function report(): Promise<string> {
  const state = await laptop.try(
    'meseta service info imports; meseta job ls; meseta entity stuck --service imports',
  )
  const logs = await Promise.all(
    servers.map(async (host) => {
      const journal = await host.journal('--output', 'cat', '--unit', 'meseta*', '--lines', '40')
      const find = "find /var/lib/meseta -path '*imports-[0-9]-*' -name 'std[oe][ur][tr]' -size +0"
      const nodes = host.isOn ? (await host.try(`${find} | xargs -r tail -v -n 40`)).stdout : ''
      return `\n===== ${host.name}\n${journal}${nodes}`
    }),
  )
  return `${logs.join('')}\n===== work\n${state.stdout}${state.stderr}`
}

/** Waits until another tenth of the imports has ended, so that each fault meets work. */
async function progress(): Promise<void> {
  const wanted = Math.min(IMPORTS, lines('end').length + AT_ONCE)
  const options = { what: `${wanted} imports to end`, timeoutMs: 300_000, intervalMs: 200 }
  const hasGone = () => clients.child.exitCode !== null
  await until(() => lines('end').length >= wanted || hasGone(), options)
  assert.not.ok(clients.child.exitCode, 'the clients have failed')
}

function serving(): Promise<unknown> {
  return soon('all servers and nodes', async () => {
    const members: Array<{ status: string }> = JSON.parse(
      await servers[0]!.run('meseta server ls -o json'),
    )
    const [service] = await ann('service ls')
    if (members.every(({ status }) => status === 'ready') && service.available === 3) return true
    throw new Error(JSON.stringify({ members, service }))
  })
}

async function hostOf(index: number): Promise<Host> {
  const instances: Instance[] = (await ann('service info imports')).instances
  const { hostname } = instances.find((each) => each.index === index)!
  return servers.find(({ name }) => name === hostname)!
}

/** Each test host has its own processes. */
async function kill(host: Host, pattern: string): Promise<void> {
  const pids = (await host.run(['pgrep', '-f', pattern])).trim().split('\n')
  await host.try(['kill', '-KILL', ...pids])
}

function expectedOf(number: number): 'missing' | 'rejected' | 'approved' {
  return number % 10 === 3 ? 'missing' : number % 10 === 7 ? 'rejected' : 'approved'
}

step('a member of a team runs the example on three hosts', async () => {
  const all = await hosts.add(4)
  servers = all.slice(0, 3)
  laptop = all[3]!
  await Promise.all(servers.map((host) => host.write('/etc/meseta/config.toml', settings)))
  const [first, ...others] = servers as [Host, ...Host[]]
  const token = /meseta2\.server\.\S+/.exec(await first.run('meseta init'))![0]
  await Promise.all(others.map((host) => host.run(`meseta join ${token} ${first.address}`)))
  await first.run('meseta team add library')
  const [login] = /meseta1\.\S+/.exec(await first.run('meseta team member add library ann'))!
  await laptop.run('meseta join -', login)
  await laptop.allow(ARCHIVE_PORT)
  await laptop.run(`cp -r /opt/meseta/examples/imports . && cd imports
    echo 'args = ["--archive", "http://${laptop.address}:${ARCHIVE_PORT}"]' >>imports.toml
    meseta apply -f imports.toml`)
  await serving()
  await Promise.all(servers.map((host) => host.run('sync -f /')))
})

step('imports end', async () => {
  const program = ['/opt/node', '/opt/meseta/test/engines/clients/imports.mjs']
  clients = laptop.start([...program, `${IMPORTS}`, `${AT_ONCE}`, `${ARCHIVE_PORT}`])
  clients.child.stderr.pipe(process.stderr, { end: false })
  await progress()
})

// Instance 0 is the first voter by name, so all writes pass through it.
step('they go on after the kill of a node', async () => {
  await kill(await hostOf(0), '[i]mports.mts')
  await progress()
})

step('they go on after the kill of every scheduler', async () => {
  await Promise.all(servers.map((host) => kill(host, '[-]-name=scheduler-')))
  await progress()
})

step('they go on after a host has lost power', async () => {
  await serving()
  const host = await hostOf(0)
  await host.powerOff()
  const seen = lines('request').length
  const options = { what: 'tasks on the other hosts', timeoutMs: 120_000, intervalMs: 200 }
  // The runs that have a task on that host wait for it, and they may be all.
  await until(() => lines('request').length > seen + AT_ONCE, options).catch(() => {})
  await host.powerOn()
  await progress()
})

step('each import ends as its documents and its approval demand', async () => {
  const { code, stderr } = await clients.ended
  assert.is(code, 0, stderr)
  const ends = new Map(lines<End>('end').map((end) => [end.id, end]))
  for (let number = 0; number < IMPORTS; number++) {
    const { status, problem } = ends.get(`i${number}`) ?? {}
    const expected = expectedOf(number)
    assert.is(status, expected === 'approved' ? 'published' : 'discarded', `i${number}: ${problem}`)
    if (expected === 'missing') assert.match(problem ?? '', /-missing\.txt.*\n.*404/s)
    else assert.is(problem, undefined)
  }
})

step('each job was submitted exactly once', async () => {
  const requests = lines<Request>('request')
  const steps = { GET: 'convert', PUT: 'convert', POST: 'publish', DELETE: 'discard' }
  const runs = Map.groupBy(requests, ({ method, url }) => `${/\bi\d+/.exec(url)} ${steps[method]}`)
  const runsOf = (name: string) =>
    new Set(runs.get(name)?.map(({ task }) => task.split(' ').slice(0, 3).join(' '))).size
  for (let number = 0; number < IMPORTS; number++) {
    const isApproved = expectedOf(number) === 'approved'
    assert.equal(
      ['convert', 'publish', 'discard'].map((name) => runsOf(`i${number} ${name}`)),
      isApproved ? [1, 1, 0] : [1, 0, 1],
      `the runs of i${number}`,
    )
  }
  const uploads = requests.filter(({ method }) => method === 'PUT')
  assert.equal([...new Set(uploads.map(({ body }) => body))], ['text'])
  const distinct = new Set(requests.map(({ method, task }) => `${method} ${task}`))
  assert.is(distinct.size, requests.length, 'no attempt of a task has run twice')
  const again = requests.filter(({ url, task }) => !url.includes('missing') && !task.endsWith(' 1'))
  say(`${runs.size} runs; ${again.length} requests came from tasks that a fault had interrupted`)
})

step('every run is released', async () => {
  await soon('the release of all runs', async () => {
    const jobs: Array<{ last?: { released?: boolean } }> = await ann('job ls')
    return jobs.every(({ last }) => last?.released)
  })
})

step('a task with this login runs jobs with the library and with the command', async () => {
  const program = `import { connectJobs } from '/opt/meseta/dist/src/jobs/index.js'
    await using jobs = await connectJobs()
    const run = await jobs.submit({ name: 'inner', command: 'echo library' }, { key: 'a' })
    await run.wait()
    process.stdout.write(await run.output())`
  const script = `/opt/node inner.mjs &&
    id=$(meseta job run --key b --wait --print-id inner -- echo command) && meseta job logs "$id"`
  await laptop.write('/root/inner.mjs', program)
  await laptop.write('/root/outer.sh', script)
  const options = '--login jobs --mem 512 --retries 0 --send inner.mjs --send outer.sh'
  const { code } = await laptop.try(`meseta job run ${options} --wait outer -- sh outer.sh`)
  assert.is(code, 0, await laptop.run('meseta job logs outer --all'))
  assert.is(await laptop.run('meseta job logs outer'), 'library\ncommand\n')
})

test.run()
