/**
 * Starts a nats-server on loopback, for tests and benchmarks. The server
 * ends when this process exits. On Linux the kernel also kills it if this process dies (`setpriv`).
 */
import { spawn, spawnSync } from 'node:child_process'
import { accessSync, constants, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, delimiter, join } from 'node:path'
import type { Readable } from 'node:stream'
import { succeeds } from '../../base/attempt.ts'
import { withTimeout } from '../../base/time.ts'
import { installedData } from '../../installed.ts'
import { cachedBroker } from './broker-cache.mjs'

export interface NatsServerOptions {
  /** Address to listen on. Default: 127.0.0.1. */
  readonly host?: string
  /** Port to listen on. Default: any free one. */
  readonly port?: number
  /** Maximum payload in bytes. Default: the server's default, 1 MiB. */
  readonly maxPayload?: number
  /**
   * Makes it part of a cluster with the servers that listen for routes at the addresses in `to`.
   * `advertise` is the address for routes that it gives the others. Default: the real one.
   */
  readonly routes?: {
    readonly port?: number
    readonly to: readonly string[]
    readonly advertise?: string
    /** Shared by all servers. Default: anybody may join them. */
    readonly password?: string
  }
  /** Additional lines of the configuration file, such as permissions. */
  readonly config?: string
  /** Path of the program. Default: see `findNatsServer`. */
  readonly binary?: string
  /** Where it makes a directory for its configuration. Default: the system's temporary one. */
  readonly directory?: string
}

/** A running server. */
export interface NatsServer {
  /** `nats://127.0.0.1:<port>` */
  readonly url: string
  readonly port: number
  /** Address for the other servers of its cluster, if it has one. */
  readonly routePort: number | undefined
  readonly pid: number
  /**
   * Stops it in order, or kills it after 5 s. Resolves when it is gone. Idempotent, also after
   * `kill`.
   */
  stop(): Promise<void>
  /** Kills it, like a crash of the broker. Resolves when it is gone. */
  kill(): Promise<void>
  /**
   * Replaces the `config` lines while it runs. Resolves when the server has accepted or refused
   * them.
   */
  reload(config: string): Promise<void>
  /** Resolves with the end of its log when it has ended, for whatever reason. */
  readonly exited: Promise<string>
}

export class NatsServerError extends Error {
  readonly code: 'NOT_FOUND' | 'START_FAILED'
  constructor(code: 'NOT_FOUND' | 'START_FAILED', message: string) {
    super(message)
    this.name = 'NatsServerError'
    this.code = code
  }
}

export const noNatsServer =
  'there is no nats-server: install it (Debian: apt-get install nats-server; without root: meseta up --install-broker), or set NATS_SERVER_BIN to its path'

const startTimeoutMs = 10_000
const stopTimeoutMs = 5_000
const loopback = '127.0.0.1'
/** For the server: any free port. */
const anyPort = -1
/** Name of the servers' cluster, which all members must share. */
const clusterName = 'meseta'
/** Number of characters kept from the end of the server's log, for error messages. */
const logKept = 16_384

/**
 * Path of the nats-server program: `NATS_SERVER_BIN`, else on `PATH`, else in `/usr/sbin`, in Meseta's archive,
 * or in the user's cache. Undefined if there is none.
 */
export function findNatsServer(): string | undefined {
  const { NATS_SERVER_BIN, PATH = '' } = process.env
  if (NATS_SERVER_BIN) return isExecutable(NATS_SERVER_BIN) ? NATS_SERVER_BIN : undefined
  const directories = [...PATH.split(delimiter), '/usr/sbin'].filter(Boolean)
  // Only the archive has Meseta in a folder `lib`. Around a user's bundle, that path could be anybody's.
  const own = installedData('..')
  if (basename(own) === 'lib') directories.push(own)
  return (
    directories.map((directory) => join(directory, 'nats-server')).find(isExecutable) ??
    cachedBroker()
  )
}

/**
 * Starts a server. Resolves when it accepts connections, after about 20 ms. To restart one on its
 * port, call `startNatsServer({ port: server.port })` after `stop` or `kill`.
 * @throws NatsServerError `NOT_FOUND` without a program, `START_FAILED` with the end of its log
 */
export async function startNatsServer(options: NatsServerOptions = {}): Promise<NatsServer> {
  const binary = options.binary ?? findNatsServer()
  if (!binary) throw new NatsServerError('NOT_FOUND', noNatsServer)
  const directory = mkdtempSync(join(options.directory ?? tmpdir(), 'meseta-nats-'))
  const config = join(directory, 'nats-server.conf')
  writeFileSync(config, configuration(options))
  const [program = '', ...args] = [...endingWithUs(), binary, '-c', config]
  // A session of its own, so that Ctrl-C in the terminal does not end it before its clients.
  const child = spawn(program, args, { stdio: ['ignore', 'ignore', 'pipe'], detached: true })
  let log = ''
  child.stderr?.setEncoding('utf8').on('data', (chunk: string) => {
    log = (log + chunk).slice(-logKept)
  })
  const endWithUs = () => child.kill('SIGKILL')
  process.on('exit', endWithUs)

  let problem: string | undefined
  const exited = new Promise<string>((resolve) => {
    const end = () => {
      process.off('exit', endWithUs)
      rmSync(directory, { recursive: true, force: true })
      resolve(log)
    }
    child.once('close', end)
    child.once('error', (error) => {
      problem = error.message
      end()
    })
  })

  const listening = findInLog(child.stderr, exited, (text) =>
    portsIn(text, options.routes !== undefined),
  )
  const ports = await withTimeout(listening, globalThis, startTimeoutMs)
  if (ports === undefined || child.pid === undefined) {
    child.kill('SIGKILL')
    const reason = problem ?? (await exited).trim()
    throw new NatsServerError('START_FAILED', `${binary} did not start: ${reason}`)
  }
  const end = async (signal: 'SIGTERM' | 'SIGKILL') => {
    child.kill(signal)
    const timer = setTimeout(() => child.kill('SIGKILL'), stopTimeoutMs)
    await exited
    clearTimeout(timer)
  }
  const reload = async (lines: string) => {
    const { routes } = options
    const kept = {
      ...options,
      port: ports.client,
      ...(routes && ports.route !== undefined && { routes: { ...routes, port: ports.route } }),
    }
    writeFileSync(config, configuration({ ...kept, config: lines }))
    const reloaded = findInLog(child.stderr, exited, (text) =>
      /Reloaded server|Failed to reload/.exec(text),
    )
    child.kill('SIGHUP')
    await reloaded
  }
  return {
    url: `nats://${options.host ?? loopback}:${ports.client}`,
    port: ports.client,
    routePort: ports.route,
    pid: child.pid,
    stop: () => end('SIGTERM'),
    kill: () => end('SIGKILL'),
    reload,
    exited,
  }
}

export function configuration(options: NatsServerOptions): string {
  const { host = loopback, port = anyPort, maxPayload, routes, config } = options
  const lines = [`listen: "${host}:${port}"`]
  if (maxPayload !== undefined) lines.push(`max_payload: ${maxPayload}`)
  if (routes !== undefined) {
    const listen = `${host}:${routes.port ?? anyPort}`
    const { password } = routes
    const login = password === undefined ? '' : `route:${password}@`
    const to = JSON.stringify(routes.to.map((url) => url.replace('//', `//${login}`)))
    const guard = login && `, authorization { user: route, password: "${password}", timeout: 10 }`
    const advertise = routes.advertise ? `, advertise: "${routes.advertise}"` : ''
    lines.push(
      `cluster { name: ${clusterName}, listen: "${listen}", routes: ${to}${advertise}${guard} }`,
    )
  }
  if (config !== undefined) lines.push(config)
  return `${lines.join('\n')}\n`
}

/** What stands before a command so that the kernel kills it if this process dies. Empty without `setpriv`. */
export function endingWithUs(): string[] {
  const option = '--pdeathsig=KILL'
  const works = spawnSync('setpriv', [option, 'true'], { stdio: 'ignore' }).status === 0
  return works ? ['setpriv', option] : []
}

export interface ServerPorts {
  readonly client: number
  readonly route: number | undefined
}

/** The ports that a server has chosen, once its log says that clients (and routes) can connect. */
export function portsIn(log: string, withRoutes: boolean): ServerPorts | undefined {
  const [client, route] = ['client', 'route'].map((kind) => {
    const found = new RegExp(`Listening for ${kind} connections on \\S+:(\\d+)\\n`).exec(log)
    return found ? Number(found[1]) : undefined
  })
  const isReady = log.includes('Server is ready') && (!withRoutes || route !== undefined)
  return isReady && client !== undefined ? { client, route } : undefined
}

/** Resolves when `find` finds something in what the server logs from now on; undefined if it ends first. */
function findInLog<Found>(
  log: Readable | undefined,
  exited: Promise<unknown>,
  find: (text: string) => Found | null | undefined,
): Promise<Found | undefined> {
  return new Promise((resolve) => {
    let text = ''
    const settle = (found?: Found) => {
      log?.off('data', look)
      resolve(found)
    }
    const look = (chunk: string) => {
      text += chunk
      const found = find(text)
      if (found) settle(found)
    }
    log?.on('data', look)
    void exited.then(() => settle())
  })
}

function isExecutable(path: string): boolean {
  return succeeds(() => accessSync(path, constants.X_OK))
}
