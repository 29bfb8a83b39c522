/**
 * A web service under constant load from wrk, through the proxy, during updates, reverts,
 * maintenance and failures. Everything is real: masters, schedulers, agents, the proxy, and
 * instances as separate programs.
 */
import { spawn, spawnSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { killProcessesIn } from '../../src/host/up/leftovers.ts'
import { freePort } from '../../src/host/up/occupied.ts'
import { installedFile } from '../../src/installed.ts'
import { type BenchCluster, type BenchNode, startBenchCluster } from './bench-cluster.ts'

/** The results of wrk during one step. */
export interface StepLoad {
  readonly step: string
  readonly seconds: number
  readonly requests: number
  /** Broken connections, time-outs, and unsuccessful responses. */
  readonly failed: number
  readonly p50Ms: number
  readonly p99Ms: number
}

export interface WebOptions {
  readonly instances: number
  /** Number of wrk's connections. */
  readonly connections: number
  /** Names of the steps to run; all others are left out. */
  readonly steps?: readonly string[]
  readonly onStep?: (load: StepLoad) => void
}

const command = installedFile('src/cli/main')
const lookMs = 100
const limitMs = 180_000

export function hasWrk(): boolean {
  return spawnSync('wrk', ['-v'], { stdio: 'ignore' }).error === undefined
}

/** Runs all steps one after the other, each under its own load. */
export async function webUnderLoad({
  instances,
  connections,
  steps: wanted,
  onStep,
}: WebOptions): Promise<StepLoad[]> {
  const bench = await startBenchCluster({ cluster: 'traffic' })
  try {
    const world = await start(bench, instances)
    const all: StepLoad[] = []
    for (const [name, run] of Object.entries(steps)) {
      if (wanted?.includes(name) === false) continue
      const load = await underLoad(name, world, connections, () => run(world))
      onStep?.(load)
      all.push(load)
    }
    return all
  } finally {
    await bench.stop()
  }
}

interface World {
  readonly bench: BenchCluster
  readonly instances: number
  readonly port: number
  readonly masters: readonly BenchNode[]
  readonly schedulers: readonly BenchNode[]
  readonly agents: ReadonlyArray<{ readonly node: BenchNode; readonly directory: string }>
  /** Runs the command. Resolves with its output. */
  readonly meseta: (...args: string[]) => Promise<string>
  /** Creates a document whose instances return this text. */
  readonly document: (text: string) => string
}

const steps: Readonly<Record<string, (world: World) => Promise<void>>> = {
  'nothing happens': () => new Promise((resolve) => setTimeout(resolve, 5000)),

  async 'update to a new version'({ meseta, document }) {
    await meseta('service', 'update', document('two'))
  },

  async 'update to a broken version, which reverts itself'(world) {
    const said = await world.meseta('service', 'update', world.document('broken'))
    if (!/failed 2 times/.test(said)) throw new Error(`the broken version was kept: ${said}`)
    await whole(world)
  },

  async 'all instances leave a host'(world) {
    await world.meseta('maintenance', 'schedule', 'host-1', '--in', '30m', '--for', '1h')
    await until(async () => (await hosts(world)).every((host) => host !== 'host-1'))
    await whole(world)
    await world.meseta('maintenance', 'cancel', 'host-1')
  },

  async 'the leading scheduler is killed'(world) {
    await (await leaderOf(world, 'scheduler', world.schedulers)).kill()
    await whole(world)
  },

  async 'the leading master is killed'(world) {
    const leader = await leaderOf(world, 'master', world.masters)
    await leader.kill()
    await until(async () => (await leaderOf(world, 'master', world.masters)) !== leader)
    await world.meseta('service', 'scale', 'web', String(world.instances + 1))
    await whole(world, world.instances + 1)
  },

  /** Kills an agent and all of its instances at once. Requests in progress may fail. */
  async 'a host is lost'(world) {
    const [host] = await hosts(world)
    const agent = world.agents.find(({ node }) => node.name === host)
    if (agent === undefined) throw new Error(`no agent is called ${host}`)
    await agent.node.kill()
    killProcessesIn(agent.directory)
    await until(async () => !(await hosts(world)).includes(agent.node.name))
    await whole(world)
  },
}

async function start(bench: BenchCluster, instances: number): Promise<World> {
  const three = (name: string) => [1, 2, 3].map((index) => `${name}-${index}`)
  const masterNames = three('master')
  const schedulerNames = three('scheduler')
  const node = (
    name: string,
    module: string,
    flags: readonly string[],
    directory = bench.directory(),
  ) => bench.start(module, ['--work-dir', directory, ...flags], { name })
  const replicated = ['--lease-ms', '3000', '--replicas']
  const masters = await Promise.all(
    masterNames.map((name) =>
      node(name, 'master', [
        ...replicated,
        masterNames.join(','),
        '--agent-ping-timeout-ms',
        '2000',
      ]),
    ),
  )
  const agents = await Promise.all(
    three('host').map(async (name, index) => {
      const ports = `[${32_000 + index * 100}-${32_099 + index * 100}]`
      const resources = `cpus:8;mem:8192;disk:1024;ports:${ports}`
      const flags = ['--hostname', name, '--resources', resources, '--kill-tasks-on-stop']
      const directory = bench.directory()
      const agent = await node(name, 'agent', [...flags, '--ip', '127.0.0.1'], directory)
      return { node: agent, directory }
    }),
  )
  const schedulers = await Promise.all(
    schedulerNames.map((name) =>
      node(name, 'scheduler', [...replicated, schedulerNames.join(',')]),
    ),
  )
  await bench.start('proxy', ['--listen', `127.0.0.1:${await freePort(0)}`])
  const port = await freePort(0)
  const directory = bench.directory()
  const document = (text: string) => {
    const path = join(directory, `${text}.json`)
    writeFileSync(path, JSON.stringify({ service: { web: service(text, instances, port) } }))
    return path
  }
  const world = { bench, instances, port, masters, schedulers, agents, document }
  const meseta = (...args: string[]) => run(bench, args)
  await meseta('service', 'update', document('one'))
  await until(async () => (await fetch(`http://127.0.0.1:${port}/`).catch(() => undefined))?.ok)
  return { ...world, meseta }
}

/** Each response takes some milliseconds, so that there are always pending requests. */
const web = `
import { createServer } from 'node:http'
const [text] = process.argv.slice(2)
if (text === 'broken') process.exit(7)
createServer((_, answer) => setTimeout(() => answer.end(text), 5)).listen(Number(process.env.PORT), '127.0.0.1')
`

const service = (text: string, count: number, listen: number) => ({
  command: [process.execPath, 'web.mjs', text],
  files: { 'web.mjs': { content: web } },
  count,
  cpus: 0.1,
  mem: 64,
  ports: ['http'],
  health: { http: '/', interval: '1s' },
  update: { healthy_after: '1s', surge: 2, failures: 2 },
  route: { listen, drain: '1s' },
})

async function run({ url, cluster }: BenchCluster, args: readonly string[]): Promise<string> {
  const env = { ...process.env, MESETA_NATS_URL: url, MESETA_CLUSTER: cluster }
  const child = spawn(process.execPath, [...process.execArgv, command, ...args], { env })
  let text = ''
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (data) => {
      text += data
    })
  await new Promise((resolve) => child.once('close', resolve))
  return text
}

async function until(condition: () => Promise<unknown>): Promise<void> {
  const endMs = performance.now() + limitMs
  while (!(await condition().catch(() => false))) {
    if (performance.now() > endMs) throw new Error(`not within ${limitMs} ms: ${condition}`)
    await new Promise((resolve) => setTimeout(resolve, lookMs))
  }
}

/** Resolves when this many instances are available, and no change is in progress. */
function whole({ meseta }: World, count?: number): Promise<void> {
  return until(async () => {
    const [service] = JSON.parse(await meseta('service', 'ls', '-o', 'json'))
    return service.state === 'running' && service.available === (count ?? service.count)
  })
}

/** For running instances, as far as the master knows. */
async function hosts({ meseta }: World): Promise<string[]> {
  const { instances } = JSON.parse(await meseta('service', 'info', 'web', '-o', 'json'))
  return instances
    .filter(({ state }: { readonly state: string }) => ['running', 'available'].includes(state))
    .map(({ hostname }: { readonly hostname: string }) => hostname)
}

/** The node with the leading actor, the only one that is subscribed. */
async function leaderOf(
  { meseta }: World,
  kind: 'master' | 'scheduler',
  nodes: readonly BenchNode[],
): Promise<BenchNode> {
  const pid =
    kind === 'master'
      ? JSON.parse(await meseta('leader', '-o', 'json')).master_info.pid
      : JSON.parse(await meseta('actor', 'info', 'scheduler', '-o', 'json')).pid
  const leader = nodes.find(({ name }) => name === /@([^~.]+)/.exec(pid)?.[1])
  if (leader === undefined) throw new Error(`no node has the actor ${pid}`)
  return leader
}

/** Runs wrk for the duration of the step. */
async function underLoad(
  step: string,
  { port }: World,
  connections: number,
  run: () => Promise<void>,
): Promise<StepLoad> {
  const args = ['-t1', `-c${connections}`, '-d3600s', '--timeout', '10s', '--latency']
  const child = spawn('wrk', [...args, `http://127.0.0.1:${port}/`])
  let text = ''
  child.stdout.on('data', (data) => {
    text += data
  })
  const ended = new Promise((resolve) => child.once('close', resolve))
  try {
    await run()
  } finally {
    // wrk then prints its results.
    child.kill('SIGINT')
    await ended
  }
  return { step, ...figuresIn(text) }
}

/** Reads the output of wrk. */
export function figuresIn(text: string): Omit<StepLoad, 'step'> {
  const number = (pattern: RegExp) => Number(pattern.exec(text)?.[1] ?? 0)
  const errors = /Socket errors: connect (\d+), read (\d+), write (\d+), timeout (\d+)/.exec(text)
  const broken = (errors?.slice(1) ?? []).reduce((sum, each) => sum + Number(each), 0)
  const time = (share: string) => {
    const [, value = '0', unit] = new RegExp(`${share}%\\s+([\\d.]+)(us|ms|s)`).exec(text) ?? []
    return Number(value) * (unit === 's' ? 1000 : unit === 'us' ? 0.001 : 1)
  }
  const [, minutes = '0', seconds = '0'] = /requests in (?:([\d.]+)m|([\d.]+)s)/.exec(text) ?? []
  return {
    seconds: Number(minutes) * 60 + Number(seconds),
    requests: number(/(\d+) requests in/),
    failed: broken + number(/Non-2xx or 3xx responses: (\d+)/),
    p50Ms: time('50'),
    p99Ms: time('99'),
  }
}
