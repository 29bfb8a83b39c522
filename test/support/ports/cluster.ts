/** A server from `meseta init` with a team, a second gateway for HTTPS, and a proxy. */
import { execFileSync, spawn } from 'node:child_process'
import { chmodSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { withCluster } from '../../../src/cluster/connection.ts'
import { Host } from '../../../src/host/files/host.ts'
import { killProcessesIn } from '../../../src/host/up/leftovers.ts'
import { certificateAuthority } from '../certificates.ts'
import { mesetaCommand, userEnvironment } from '../cluster.ts'
import { Started } from '../hosts/host.ts'
import { meseta } from '../meseta.ts'
import { assert } from '../suite.ts'
import { temporaryDirectory } from '../temp.ts'
import { until } from '../wait.ts'

// biome-ignore lint/suspicious/noExplicitAny: answers, looked into by tests
export type Answer = any

/** Not on loopback, for which every server has a certificate. */
export const serverAddress = '10.77.0.1'
/** Of hosts that the tests pretend to be. */
export const otherAddress = '10.77.0.2'
export const siteName = 'shop.example.com'
export const patiently = { timeoutMs: 120_000 }

const settings = `[master]
lease_ms = 20000
[scheduler]
lease_ms = 20000
[agent]
resources = "cpus:4;mem:1024"
hostname = "one"
kill_tasks_on_stop = true
[gateway]
agents = ["one=127.0.0.1:5051"]
call_timeout_ms = 60000
`

const service = `[service.web]
command = "truncate -s 200M large && exec sleep 600"
ports = { http = { service = 80 }, query = { protocol = "udp" } }
routes = [
  { host = "${siteName}", tls = "site" },
  { kind = "tcp", listen = 9000 },
  { kind = "udp", listen = 9000, port = "query" },
]
`

export const pemOf = (files: { readonly certFile: string; readonly keyFile: string }) =>
  readFileSync(files.certFile, 'utf8') + readFileSync(files.keyFile, 'utf8')

export class Cluster {
  readonly directory = temporaryDirectory('ports')
  readonly host = new Host(this.directory, {})
  /** Unknown to the cluster. It has signed the certificate of `site`. */
  readonly otherAuthority = certificateAuthority(temporaryDirectory('authority'))
  readonly site = this.otherAuthority.issue(`DNS:${siteName},IP:127.0.0.1`)
  /** The task of the service `web`. */
  target = { agent: '', framework: '', task: '', container: '', sandbox: '' }
  /** The token of an operator. */
  token = ''
  readonly #started: Started[] = []

  async start(): Promise<void> {
    const { directory, host, site } = this
    execFileSync('ip', ['link', 'set', 'lo', 'up'])
    for (const address of [serverAddress, otherAddress])
      execFileSync('ip', ['address', 'add', address, 'dev', 'lo'])
    chmodSync(directory, 0o755)
    writeFileSync(host.config, settings)
    process.once('exit', () => {
      for (const { child } of this.#started) child.kill('SIGKILL')
      killProcessesIn(directory)
    })
    const place = ['--dir', directory, '--address', serverAddress, '--name', 'one']
    await this.#begin('init', ...place, '--foreground').says(/meseta join /)
    await this.call('ADD_TEAM', { name: 'lab', settings: {} })
    this.token = await this.manage('security token ops --operator')
    await this.setSecret('site', pemOf(site))
    writeFileSync(host.path('web.toml'), service)
    await this.command('apply', '-f', host.path('web.toml'))

    const gateway = this.#begin(
      ...['start', '--config', await this.#joined('node', 'secure'), 'gateway'],
      ...['--listen', '127.0.0.1:5443', '--agents', 'one=127.0.0.1:5444'],
      ...['--tls-cert', site.certFile, '--tls-key', site.keyFile, '--call-timeout-ms', '60000'],
      ...['--http-credentials', host.path('server', 'credentials', 'http.json')],
    )
    const proxy = this.#begin(
      ...['start', '--config', await this.#joined('proxy', 'edge'), 'proxy'],
      ...['--metrics', '127.0.0.1:8001'],
    )
    await Promise.all([gateway.says(/serving the agent/), proxy.says(/is up/), this.#findTarget()])
  }

  async stop(): Promise<void> {
    for (const { child, ended } of this.#started.toReversed()) {
      child.kill('SIGTERM')
      await ended
    }
  }

  /** Runs a command that works on the server's directory. Returns its output. */
  manage(line: string): Promise<string> {
    return this.command(...line.split(' '), '--dir', this.directory)
  }

  async command(...args: string[]): Promise<string> {
    const env = { MESETA_CONFIG: this.host.config, MESETA_REQUEST_TIMEOUT_MS: '60000' }
    const { code, stdout, stderr } = await meseta(args, env)
    assert.is(code, 0, `${args.join(' ')}\n${stdout}${stderr}`)
    return stdout.trim()
  }

  /** Calls the master as an admin. */
  call(type: string, fields?: object): Promise<Answer> {
    return this.request('meseta.master.call', type, fields)
  }

  /** @param login default: an admin */
  request(subject: string, type: string, fields?: object, login?: string): Promise<Answer> {
    const { connection } = this.host
    const nats_credentials = login ? this.credentialsFile(login) : connection.nats_credentials
    const call = { type, ...(fields && { [type.toLowerCase()]: fields }) }
    return withCluster({ ...connection, nats_credentials, request_timeout_ms: 60_000 }, (client) =>
      client.request(subject, call),
    )
  }

  async setSecret(name: string, text: string): Promise<void> {
    const fields = { name, value: Buffer.from(text).toString('base64') }
    await until(() => this.request('meseta.work.call', 'SET_SECRET', fields), {
      what: `the secret ${name}`,
      ...patiently,
    })
  }

  credentialsFile(login: string): string {
    return join(this.host.keys, 'credentials', `${login}.creds`)
  }

  /** Sets a login up as on another host. Returns its configuration file. */
  async #joined(role: string, name: string): Promise<string> {
    const token = await this.manage(`security issue ${role} ${name} --join`)
    await this.command('join', token, '--dir', this.host.path(name))
    return this.host.path(name, 'config.toml')
  }

  #begin(...args: string[]): Started {
    const env = { ...userEnvironment(), MESETA_AGENT_NAMES: 'true' }
    const started = new Started(spawn(process.execPath, [...mesetaCommand(), ...args], { env }))
    this.#started.push(started)
    return started
  }

  async #findTarget(): Promise<void> {
    const running = async () =>
      (await this.call('GET_TASKS')).get_tasks.tasks.find(
        ({ state }: Answer) => state === 'TASK_RUNNING',
      )
    const found = await until(running, { what: 'the task of the service', ...patiently })
    const framework = found.framework_id.value
    const task = found.task_id.value
    this.target = {
      agent: found.agent_id.value,
      framework,
      task,
      container: found.statuses.at(-1).container_status.container_id.value,
      sandbox: `/frameworks/${framework}/executors/${task}/runs/latest`,
    }
  }
}
