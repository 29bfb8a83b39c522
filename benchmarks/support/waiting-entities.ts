/**
 * What a cluster costs while entities wait for their jobs. It counts the CPU time of all processes of a
 * `meseta up`: broker, master, scheduler, agent, and the node of the entities. Some of the jobs run, and
 * the others wait in the queue.
 */
import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { chmodSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { createMachine } from 'xstate'
import { connectEntities, entity } from '../../actors/entities/index.ts'
import { poll, realTime } from '../../src/base/time.ts'
import { environmentFor, usageOf } from '../../src/bench/processes.ts'
import { forEachAtOnce } from '../../src/cluster/at-once.ts'
import { installedFile } from '../../src/installed.ts'

const node = `import { entities, entity, fromJob } from 'meseta/entities'
import { nodeModule, Type } from 'meseta/runtime'
import { setup } from 'meseta/xstate'

const work = fromJob(() => ({ command: 'exec sleep 3600' }))
const machine = setup({ actors: { work } }).createMachine({
  initial: 'working',
  states: { working: { invoke: { src: 'work', onDone: 'done' } }, done: {} },
})

export default nodeModule({
  name: 'waiting',
  summary: 'Hosts entities that wait for jobs.',
  options: Type.Object({}),
  children: () => [entities([entity(machine, { label: 'waiting' })])],
})
`

const document = `[service.waiting]
module = "./waiting.mjs"
login = "jobs"
mem = "1GB"
storage = "1GB"
state_replicas = 1
update = { healthy_after = "1s" }
`

export interface Waiting {
  readonly entities: number
  /** Of their jobs. */
  readonly running: number
  /** Cores in use while they wait, and before there were any. */
  readonly cores: number
  readonly idleCores: number
}

export interface WaitingOptions {
  readonly entities: number
  /** Before each measurement. */
  readonly settleMs: number
  readonly windowMs: number
}

export async function measureWaiting(options: WaitingOptions): Promise<Waiting> {
  const directory = mkdtempSync(join(tmpdir(), 'meseta-bench-'))
  chmodSync(directory, 0o755)
  const main = installedFile('src/cli/main')
  const args = ['--temporary', '--agents=1', '--port=0', '--http-port=0']
  const up = spawn(
    process.execPath,
    [main, 'up', ...args, '--resources=cpus:4;mem:8192;disk:10000'],
    {
      env: {
        ...environmentFor(''),
        MESETA_NATS_URL: undefined,
        XDG_STATE_HOME: directory,
        // Names would load rules into this machine's firewall.
        MESETA_AGENT_NAMES: 'false',
      },
      stdio: ['ignore', 'pipe', 'inherit'],
    },
  )
  const ended = once(up, 'exit')
  try {
    const servers = await addressIn(up.stdout)
    up.stdout.resume()
    const meseta = async (...words: string[]) => {
      const how = { cwd: directory, env: environmentFor(servers), maxBuffer: 2 ** 28 }
      return (await promisify(execFile)(process.execPath, [main, ...words], how)).stdout
    }
    writeFileSync(join(directory, 'waiting.mjs'), node)
    writeFileSync(join(directory, 'waiting.toml'), document)
    await meseta('apply', '-f', 'waiting.toml')
    const serves = async () => JSON.parse(await meseta('service', 'ls', '-o', 'json'))[0].available
    if (!(await poll(realTime, { everyMs: 1000, forMs: 120_000 }, serves)))
      throw new Error('the node of the entities has not started')
    const idleCores = await coresOf(up.pid!, options)

    await createEntities(servers, options.entities)
    const list = async (): Promise<Array<{ running?: number }>> =>
      JSON.parse(await meseta('job', 'ls', '-o', 'json'))
    const hasAll = (jobs: unknown[]) => jobs.length === options.entities
    if (!hasAll(await poll(realTime, { everyMs: 1000, forMs: 120_000, until: hasAll }, list)))
      throw new Error('not every entity has submitted its job')
    const cores = await coresOf(up.pid!, options)
    const running = (await list()).filter((job) => job.running).length
    return { entities: options.entities, running, cores, idleCores }
  } finally {
    up.kill()
    await ended
    rmSync(directory, { recursive: true, force: true })
  }
}

async function addressIn(output: NodeJS.ReadableStream): Promise<string> {
  for await (const line of createInterface(output)) {
    const [, address] = /\bMESETA_NATS_URL='?([^\s']+)/.exec(line) ?? []
    if (address !== undefined) return address
  }
  throw new Error('meseta up has ended')
}

async function createEntities(servers: string, count: number): Promise<void> {
  // A client needs only the label of a type.
  const type = entity(createMachine({}), { label: 'waiting' })
  const all = await connectEntities(type, { servers, service: 'waiting' })
  const ids = Array.from({ length: count }, (_, index) => `w${index}`)
  try {
    await forEachAtOnce(ids, 50, (id) => all.get(id).create(undefined, { timeoutMs: 60_000 }))
  } finally {
    await all.close()
  }
}

async function coresOf(pid: number, { settleMs, windowMs }: WaitingOptions): Promise<number> {
  await sleep(settleMs)
  const before = new Map(family(pid).map((each) => [each, usageOf(each).cpuMs]))
  const isNode = (each: number) => readFileSync(`/proc/${each}/cmdline`).includes('waiting.mjs')
  if (!before.keys().some(isNode)) throw new Error('the node of the entities would not be counted')
  await sleep(windowMs)
  const used = family(pid).map((each) => usageOf(each).cpuMs - (before.get(each) ?? 0))
  return used.reduce((sum, cpuMs) => sum + cpuMs, 0) / windowMs
}

/** The process and its descendants. */
function family(pid: number): number[] {
  const children = readdirSync(`/proc/${pid}/task`).flatMap(
    (thread) => readFileSync(`/proc/${pid}/task/${thread}/children`, 'utf8').match(/\d+/g) ?? [],
  )
  return [pid, ...children.map(Number).flatMap(family)]
}
