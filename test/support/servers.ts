/** Hosts of `meseta init` and `meseta join`, each in a directory of its own, on loopback. */
import { chmodSync, mkdirSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { join } from 'node:path'
import { Host } from '../../src/host/files/host.ts'
import { killProcessesIn } from '../../src/host/up/leftovers.ts'
import { freePort } from '../../src/host/up/occupied.ts'
import { type Ended, meseta, Running } from './meseta.ts'
import { assert } from './suite.ts'
import { temporaryDirectory } from './temp.ts'
import { until } from './wait.ts'

export const patiently = { timeoutMs: 180_000, intervalMs: 200 }
export const patientCommands = { MESETA_REQUEST_TIMEOUT_MS: '60000' }

const settings = (gatewayPort: number) => `[master]
lease_ms = 20000
allocation_interval_ms = 50
[scheduler]
lease_ms = 20000
[agent]
resources = "cpus:4;mem:1024"
ip = "127.0.0.1"
[gateway]
listen = "127.0.0.1:${gatewayPort}"
call_timeout_ms = 60000
`

/** Below the ports of outgoing connections, which could take one while its server restarts. */
let nextPort = 10_000 + (process.pid % 1000) * 20

/** The first of four: three for a server, and one for its gateway. */
export async function freePorts(): Promise<number> {
  for (;;) {
    const ports = [nextPort++, nextPort++, nextPort++, nextPort++] as const
    if (!(await claim(ports[0]))) continue
    const found = []
    for (const port of ports) found.push(await freePort(port))
    if (found.join() === ports.join()) return ports[0]
  }
}

/** Keeps other test files from the ports until this process ends, also while no server listens there. */
function claim(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    createServer()
      .once('error', () => resolve(false))
      .listen(`\0meseta-test-ports-${port}`, () => resolve(true))
      .unref()
  })
}

export class Server {
  readonly name: string
  readonly port: number
  readonly host: Host
  readonly gateway: string
  readonly #variables: NodeJS.ProcessEnv
  #daemon: Running | undefined

  /** @param port from `freePorts` */
  constructor(name: string, port: number, variables: NodeJS.ProcessEnv = {}) {
    this.#variables = { ...patientCommands, ...variables }
    const parent = temporaryDirectory(name)
    chmodSync(parent, 0o755)
    this.name = name
    this.port = port
    this.host = new Host(join(parent, 'host'), {})
    this.gateway = `http://127.0.0.1:${port + 3}`
    mkdirSync(this.host.directory)
    writeFileSync(this.host.config, settings(port + 3))
    // Before the directory is removed.
    process.prependOnceListener('exit', () => {
      this.#daemon?.child.kill('SIGKILL')
      killProcessesIn(parent)
    })
  }

  /** Runs `init` or `join` until the host is ready. Returns what it printed. */
  async start(line: string): Promise<string> {
    const place = `--dir ${this.host.directory} --name ${this.name} --address 127.0.0.1 --port ${this.port}`
    const daemon = new Running(`${line} ${place} --foreground`.split(' '), this.#variables)
    this.#daemon = daemon
    const isReady = () => {
      if (/Next, on this host|has joined the cluster/.test(daemon.stdout)) return true
      throw new Error(daemon.stdout + daemon.stderr.slice(-4000))
    }
    await until(isReady, { what: `the server ${this.name}`, ...patiently })
    return daemon.stdout
  }

  /** Of the daemon that `start` has started, with its broker and nodes. */
  get log(): string {
    return this.#daemon?.stderr ?? ''
  }

  async stop(): Promise<void> {
    this.#daemon?.child.kill('SIGTERM')
    await this.#daemon?.ended
  }

  /** Runs a command as the admin of this server. */
  try(line: string): Promise<Ended> {
    const needsDirectory = /^(server|join|security (?!can))/.test(line)
    const args = [...line.split(' '), ...(needsDirectory ? ['--dir', this.host.directory] : [])]
    return meseta(args, { MESETA_CONFIG: this.host.config, ...this.#variables })
  }

  /** The same, and it must succeed. Returns its output. */
  async run(line: string): Promise<string> {
    const { code, stdout, stderr } = await this.try(line)
    assert.is(code, 0, `${line}\n${stdout}${stderr}`)
    return stdout.trim()
  }

  /** Of a request to its gateway. */
  async statusWith(token: string, path = '/state'): Promise<number> {
    const headers = { authorization: `Bearer ${token}` }
    const status = async () => {
      const response = await fetch(`${this.gateway}${path}`, { headers })
      await response.arrayBuffer()
      // After a few wrong tokens, it checks only one a second.
      return response.status === 429 ? undefined : response.status
    }
    return until(status, { what: 'the gateway', ...patiently })
  }

  /** Waits until its gateway answers a token with this status. */
  async answers(token: string, status: number, path?: string): Promise<void> {
    const isRight = async () => (await this.statusWith(token, path)) === status
    await until(isRight, { what: `the status ${status}`, ...patiently })
  }
}
