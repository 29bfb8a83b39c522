/**
 * A real cluster on test hosts, for the engine tests.
 *
 *     h1        broker, master, scheduler and gateway; commands run here
 *     h2, ...   one agent each, with names. They come back by themselves after a power cut
 *
 * @example
 * const test = suite('Kafka')
 * const cluster = new Cluster(test, { agents: 3 })
 * cluster.test('it serves', async () => {
 *   await cluster.link('/opt/kafka/libs', `${program('kafka')}/jars`)
 *   await cluster.apply('kafka')
 *   await cluster.healthy('kafka')
 *   assert.match(await cluster.run('getent hosts kafka'), /kafka/)
 * })
 * test.run()
 */
import { readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { parse } from 'smol-toml'
import type { ServiceState } from '../../../protocol/work/services.ts'
import { Cluster as SecureCluster } from '../../bad-year/cluster.ts'
import { type Host, Hosts, hostsProblem, type Started } from '../../support/hosts/index.ts'
import type { Suite } from '../../support/suite.ts'
import { until } from '../../support/wait.ts'

export interface Options {
  /** Default 3. */
  readonly agents?: number
  /** What each agent offers, whatever the machine has. Default: 8 cpus and 16 GB. */
  readonly cpus?: number
  readonly memMb?: number
  /** The lowest port that agents offer; default 1024. A team can route only the ports below it. */
  readonly firstPort?: number
  /** With TLS and logins, by `meseta init` and `meseta join`. Then only the server has a login for commands. */
  readonly secure?: boolean
  /** Settings of the nodes as in `config.toml`, such as `{ preemption: 'shares' }`. */
  readonly master?: Settings
  readonly scheduler?: Settings
  readonly agent?: Settings
}
type Settings = Readonly<Record<string, string | number | boolean>>

export interface ApplyOptions {
  /** More variables for all its services and jobs. They always get `thriftyJava`. */
  readonly env?: Readonly<Record<string, string>>
  /** Changes the parsed document in place. */
  readonly edit?: (document: Document) => void
  readonly role?: string
}
type Document = Record<'service' | 'job', Record<string, Record<string, unknown>>>

export interface Instance {
  readonly index: number
  readonly task_id: string
  readonly hostname: string
}

/** Makes a JVM start quickly, and leave the processors to the others. */
export const thriftyJava = {
  JAVA_TOOL_OPTIONS: '-XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Xshare:auto',
}

/** Waits long and asks rarely, because each look starts a process. */
export function soon<T>(what: string, condition: () => T | Promise<T>, timeoutMs = 300_000) {
  return until(condition, { what, timeoutMs, intervalMs: 3000 })
}

const examples = join(import.meta.dirname, '../../../examples/engines')
/** A busy machine must not cause elections. */
const patient = { lease_ms: 30_000 }

export class Cluster {
  readonly hosts = new Hosts()
  readonly #suite: Suite | undefined
  readonly #options: Options
  #started: Promise<void> | undefined
  #hasFailed = false

  /** The cluster starts with the first of its tests, and ends with the suite. Without one, use `boot` and `hosts.close`. */
  constructor(suite: Suite | undefined, options: Options = {}) {
    this.#suite = suite
    this.#options = options
    suite?.after(() => this.hosts.close())
  }

  /** Its gateway listens on port 5050: on all addresses, or if it is secure on loopback. */
  get server(): Host {
    return this.hosts.all[0]!
  }

  get agents(): Host[] {
    return this.hosts.all.slice(1)
  }

  /** Adds a test. If it fails, the state and the logs are printed, and the later ones fail at once. */
  test(name: string, body: () => Promise<unknown>): void {
    const add = this.#suite?.skipIf(hostsProblem())
    add?.(name, { timeoutMs: 1_800_000 }, async () => {
      if (this.#hasFailed) throw new Error('an earlier test of this cluster has failed')
      try {
        await this.boot()
        await body()
        this.say(`passed: ${name}`)
      } catch (error) {
        this.#hasFailed = true
        process.stderr.write(await this.report())
        throw error
      }
    })
  }

  /** Starts the cluster, unless it runs. */
  boot(): Promise<void> {
    this.#started ??= this.#start()
    return this.#started
  }

  /** Prints progress, with the time and the processor time that the hosts have used. */
  say(text: string): void {
    const cost = `${process.uptime().toFixed()} s, ${this.hosts.cpuSeconds.toFixed()} CPU-s`
    process.stderr.write(`[${cost}] ${text}\n`)
  }

  /** Runs `meseta` on the server, and resolves with its output. The shell reads the line. */
  meseta(line: string, input?: string): Promise<string> {
    return this.server.run(`meseta ${line}`, input)
  }

  async json<T>(line: string): Promise<T> {
    return JSON.parse(await this.meseta(`${line} -o json`))
  }

  /** Makes `path`, such as `/opt/kafka/libs`, a link to an installed program on every host. */
  async link(path: string, target: string): Promise<void> {
    const script = 'mkdir -p "$0" && ln -sfn "$1" "$2" && sync -f /'
    const command = ['sh', '-c', script, dirname(path), target, path]
    await Promise.all(this.hosts.all.map((host) => host.run(command)))
  }

  /** Links Debian's Java 17 where the recipes look for it. The hosts' default Java may be too new for an engine. */
  linkJava17(): Promise<void> {
    const architecture = process.arch === 'x64' ? 'amd64' : process.arch
    return this.link('/opt/java17', `/usr/lib/jvm/java-17-openjdk-${architecture}`)
  }

  /** Applies `examples/engines/NAME.toml`, with the files beside it. */
  async apply(name: string, { env, edit, role }: ApplyOptions = {}): Promise<void> {
    const document = parse(readFileSync(join(examples, `${name}.toml`), 'utf8')) as Document
    for (const each of Object.values({ ...document.service, ...document.job })) {
      each.env = { ...(each.env as object), ...thriftyJava, ...env }
    }
    edit?.(document)
    const apply = `meseta apply -f - ${role === undefined ? '' : `--role ${role}`}`
    await this.server.run(`cd /opt/meseta/examples/engines && ${apply}`, JSON.stringify(document))
  }

  /**
   * Waits until all instances of these services (`NAME` or `ROLE/NAME`) are available and none is being replaced.
   * Gives up early if instances keep failing.
   */
  async healthy(...names: string[]): Promise<void> {
    const since = Date.now() / 1000
    const failuresOf = async (name: string) => {
      const info = await this.json<{ failures: { ended: number }[] }>(`service info '${name}'`)
      return info.failures.filter(({ ended }) => ended > since).length
    }
    const outcome = await soon(`${names.join(', ')} to be healthy`, async () => {
      const services = await this.json<ServiceState[]>('service ls')
      for (const name of names) {
        const service = services.find((each) => each.name === name)
        if (service?.state === 'running' && service.available === service.count) continue
        if (service?.failing !== undefined && (await failuresOf(name)) > service.count) {
          return new Error(`the instances of ${name} keep failing: ${service.reason}`)
        }
        throw new Error(`${name} is ${JSON.stringify(service)}`)
      }
      return true
    })
    if (outcome instanceof Error) throw outcome
    this.say(`healthy: ${names.join(', ')}`)
  }

  async instances(service: string): Promise<Instance[]> {
    return (await this.json<{ instances: Instance[] }>(`service info '${service}'`)).instances
  }

  /** The host of an instance. Cut its power with `powerOff()`, and restore it with `powerOn()`. */
  async hostOf(service: string, index: number): Promise<Host> {
    const instance = (await this.instances(service)).find((each) => each.index === index)
    const host = this.agents.find(({ name }) => name === instance?.hostname)
    if (host === undefined) throw new Error(`instance ${index} of ${service} is on no host`)
    return host
  }

  /**
   * Starts a line of the shell as a task, where names resolve, with `thriftyJava`. It finds this project in
   * `/opt/meseta`. `options` are those of `meseta run`, such as `--role lab` or `--interactive`.
   */
  start(line: string, { on, options = '' }: { on?: Host; options?: string } = {}): Started {
    const place = on === undefined ? '' : `--attribute test_host:${on.name}`
    const java = `--env 'JAVA_TOOL_OPTIONS=${thriftyJava.JAVA_TOOL_OPTIONS}'`
    const run = `exec meseta run ${place} ${java} ${options} -- bash -c "$0"`
    return this.server.start(['sh', '-c', run, line])
  }

  /** Like `start`, but resolves with the task's output. Rejects if it fails. */
  async run(line: string, where?: { on?: Host; options?: string }): Promise<string> {
    const { code, stdout, stderr } = await this.start(line, where).ended
    if (code !== 0) throw new Error(`"${line}" ended with ${code}:\n${stdout}${stderr}`)
    return stdout
  }

  /** The state of the services, the warnings of the nodes, and the last lines of the newest tasks. */
  async report(): Promise<string> {
    const status = 'for name in $(meseta service ls -o name); do meseta service info "$name"; done'
    const state = await this.server.try(`timeout 60 bash -c 'meseta task ls --all; ${status}'`)
    return `${await this.#logs()}\n===== services\n${state.stdout}${state.stderr}`
  }

  async #logs(): Promise<string> {
    const outputs = `find /var/lib/meseta/agent -name 'std[oe][ur][tr]' -type f -size +0 -printf '%T@ %p\\n' |
      sort -n | tail -n 12 | cut -d ' ' -f 2- | xargs -r tail -v -n 60 | cut -c -400`
    const logsOf = async (host: Host) => {
      const journal = await host.journal('--output', 'cat', '--unit', 'meseta*').catch(String)
      const warnings = journal.split('\n').filter((line) => /warn|error|fatal/i.test(line))
      const tasks = host.isOn ? (await host.try(outputs)).stdout : 'It is off.\n'
      return `\n===== ${host.name}\n${warnings.slice(-15).join('\n')}\n${tasks}`
    }
    return (await Promise.all(this.hosts.all.map(logsOf))).join('')
  }

  async #start(): Promise<void> {
    this.#printLogsOnTimeLimit()
    const { agents = 3, cpus = 8, memMb = 16_384, secure = false, ...nodes } = this.#options
    const { firstPort = 1024 } = this.#options
    const resources = `cpus:${cpus};mem:${memMb};disk:1000000;ports:[${firstPort}-32000]`
    const settings = [
      'request_timeout_ms = 60000',
      ...section('master', { ...patient, ...nodes.master }),
      ...section('scheduler', { ...patient, ...nodes.scheduler }),
      ...section('agent', { resources, ...nodes.agent }),
    ].join('\n')
    const hosts = await this.hosts.add(1 + agents)
    const attribute = (host: Host) => `MESETA_AGENT_ATTRIBUTES=test_host:${host.name}\n`
    const unit = secure ? 'meseta' : 'meseta-agent'
    await Promise.all(hosts.map((host) => host.write(`/etc/default/${unit}`, attribute(host))))
    await (secure ? new SecureCluster(this.hosts, settings).form(1, hosts) : this.#open(settings))
    await soon('the scheduler', () => this.meseta('service ls && echo'))
    await soon('the agents', async () => (await this.json<object[]>('agent ls')).length === agents)
    await Promise.all(hosts.map((host) => host.run('sync -f /')))
    this.say('the cluster is up')
  }

  /** A cluster without logins, as in docs/operate/operating.md. */
  async #open(settings: string): Promise<void> {
    const { server, agents } = this
    const gateway = section('gateway', {
      listen: '0.0.0.0:5050',
      allowed_hosts: server.name,
      open: true,
    })
    const all = [`nats_url = "nats://${server.address}:4222"`, settings, ...gateway].join('\n')
    await Promise.all(this.hosts.all.map((host) => host.write('/etc/meseta/config.toml', all)))
    const broker =
      '[Service]\nExecStart=/usr/bin/env nats-server\n[Install]\nWantedBy=multi-user.target\n'
    await server.write('/etc/systemd/system/broker.service', broker)
    const enable = 'systemctl enable --now --no-block'
    await server.run(`${enable} broker meseta-master meseta@scheduler meseta@gateway`)
    await Promise.all(agents.map((host) => host.run(`${enable} meseta-agent`)))
  }

  /** The hosts end with this process, so a test that is stopped from outside would leave no trace. */
  #printLogsOnTimeLimit(): void {
    process.removeAllListeners('SIGTERM').once('SIGTERM', async () => {
      process.stderr.write(await this.#logs().catch(String))
      process.exit(143)
    })
  }
}

function section(name: string, settings: Settings): string[] {
  const lines = Object.entries(settings).map(([key, value]) => `${key} = ${JSON.stringify(value)}`)
  return [`[${name}]`, ...lines]
}
