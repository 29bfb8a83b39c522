/** The server of a host: its processes, and its copy of the authority, which follows the others. */

import { chmodSync, existsSync, mkdirSync, renameSync, rmSync } from 'node:fs'
import { isAbsolute, join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { type ServerList, serverPaths } from '../../../protocol/servers.ts'
import type { TaskLogin } from '../../../protocol/task-logins.ts'
import { withCluster } from '../../cluster/connection.ts'
import { installedFile } from '../../installed.ts'
import type { Log } from '../../runtime/ports.ts'
import { issuerOf } from '../../security/broker/accounts.ts'
import { httpCredentialsFile } from '../../security/http/token-file.ts'
import { keysOf, writeBrokerFiles } from '../../security/servers/broker-files.ts'
import {
  clientPort,
  loginsOf,
  nodeName,
  type Part,
  routePort,
} from '../../security/servers/server.ts'
import {
  certificateOf,
  parseShared,
  type SharedAuthority,
  untaggedMembers,
  writeFiles,
} from '../../security/servers/shared-authority.ts'
import { Broker } from '../processes/broker.ts'
import { SupervisedChild } from '../processes/child.ts'
import { serverListOf } from './admission.ts'
import type { Host, ServerFile } from './host.ts'
import { type Copy, Listener } from './listener.ts'
import { healthOf, joinLogs, replicatedParts } from './membership.ts'
import {
  asUser,
  configured,
  giveDirectory,
  type NodeCommand,
  nodeCommand,
  serviceUser,
  shareDirectory,
} from './programs.ts'
import { finishReplacement } from './replacement.ts'
import { callServer, listOf, trustOfServer } from './requests.ts'
import { pauseUnless, type Service, type Waiting, waitingFor } from './service.ts'
import { followTaskLogins, type LoginsFollower } from './task-logins.ts'

const followMs = 5000
/** The files are written this often even without a change, which renews the certificate. */
const rewriteMs = 3_600_000
const retryMs = 500
const stopMs = 20_000
/**
 * How long a new leader waits for agents. The former leader's host often has one, whose tasks should
 * be replaced about as soon as those of any silent agent, and not after ten minutes.
 */
const agentReturnMs = 90_000
/** The same after the keys were replaced, when someone has to run a command on each agent. */
const agentRejoinMs = 1_800_000
/** Between the restarts of two masters. */
const staggerMs = 60_000

export class RunningServer implements Service, Copy {
  shared: SharedAuthority
  list: ServerList
  readonly #host: Host
  readonly #log: Log
  readonly #onRemoved: () => void
  readonly #user = serviceUser()
  readonly #stopping = new AbortController()
  readonly #broker: Broker
  readonly #nodes: readonly SupervisedChild[]
  #server: ServerFile
  #listener: Listener | undefined
  #joining = 'its replicas do not vote yet'
  /** Versions are applied one at a time. */
  #applying: Promise<unknown> = Promise.resolve()
  #mustReload = false
  /** Not stored: after a restart, the broker accepts none until the scheduler has listed them. */
  #taskLogins: readonly TaskLogin[] = []
  /** When the files were last written and loaded; undefined if that is still to do. */
  #appliedMs: number | undefined
  #appliedLogins: readonly TaskLogin[] = []

  /** @param onRemoved called when it learns that it no longer belongs to the cluster */
  constructor(host: Host, log: Log, onRemoved: () => void) {
    this.#host = host
    this.#log = log
    this.#onRemoved = onRemoved
    this.#server = host.requireServer()
    this.shared = host.shared
    this.list = serverListOf(this.shared)
    const onChange = (line: string) => log.write('warn', line)
    this.#broker = new Broker({
      name: 'nats-server',
      configPath: this.#path('broker', 'nats.conf'),
      // The kernel ends it if this process dies.
      wrapper: ['setpriv', ...asUser(this.#user), '--pdeathsig=KILL'],
      isPersistent: true,
      onChange,
      onOutput: (text) => process.stderr.write(text),
    })
    this.#nodes = (['authority', 'master', 'scheduler', 'gateway'] as const).map(
      (part) =>
        new SupervisedChild({
          name: nodeName(part, this.#server),
          command: () => this.#command(part),
          ...{ isPersistent: true, stopMs, onChange },
        }),
    )
  }

  get waiting(): Waiting | undefined {
    const isMember = this.#server.stage === 'member'
    const joining = isMember ? undefined : { reason: this.#joining }
    return waitingFor([this.#broker.child, ...this.#nodes]) ?? joining
  }

  /** Resolves when its processes are launched, or when it has turned out to be removed. */
  async start(): Promise<void> {
    const { signal } = this.#stopping
    // Other users must pass through it to their own directories.
    chmodSync(this.#path(), 0o711)
    for (const part of ['master', 'scheduler']) giveDirectory(this.#path(part), this.#user)
    giveDirectory(this.#path('authority'), undefined)
    const backups = configured(this.#host, 'master', 'backup_dir')
    if (typeof backups === 'string' && isAbsolute(backups) && !existsSync(backups))
      giveDirectory(backups, this.#user)
    await this.accept(this.shared)
    // Before the broker runs, so that it does not admit logins that were revoked meanwhile.
    await this.#catchUp()
    if (signal.aborted) return
    this.#listener = new Listener(this.#host, this, (line) => this.#log.write('info', line))
    await this.#listener.listen()
    void this.#broker.child.start().then(() => {
      if (signal.aborted) return
      for (const node of this.#nodes) void node.start()
      void finishReplacement(this.#host, this.#log, signal)
      void this.#endRejoining()
      void followTaskLogins(this.#host, this.#loginsFollower(), signal)
      return this.#becomeMember()
    })
    void this.#follow()
  }

  async stop(): Promise<void> {
    this.#stopping.abort()
    this.#listener?.close()
    await Promise.all(this.#nodes.map((node) => node.stop()))
    await this.#broker.child.stop()
  }

  /** After its removal: deletes its keys, and keeps its logs under another name. */
  erase(): string {
    // The host is not a server from here on, even if the rest is interrupted.
    const kept = this.#host.path(`removed-server-${this.#server.id}`)
    rmSync(kept, { recursive: true, force: true })
    renameSync(this.#path(), kept)
    const keys = ['security', 'authority', 'broker', 'credentials', 'scheduler/keys']
    for (const name of [...keys, 'server.json'])
      rmSync(join(kept, name), { recursive: true, force: true })
    return kept
  }

  accept(shared: SharedAuthority): Promise<void> {
    const applied = this.#applying.then(() => this.#apply(shared))
    this.#applying = applied.catch(() => undefined)
    return applied
  }

  #loginsFollower(): LoginsFollower {
    return {
      describe: () => ({
        server: this.#server.id,
        issuer: issuerOf(keysOf(this.shared)),
        certificate: certificateOf(this.shared),
      }),
      load: async (logins) => {
        this.#taskLogins = logins
        await this.accept(this.shared)
      },
    }
  }

  async #apply(shared: SharedAuthority): Promise<void> {
    if (this.#stopping.signal.aborted || this.#isRemovedIn(shared)) return
    if (shared.version > this.shared.version) {
      this.#host.saveShared(shared)
      this.shared = shared
      this.list = serverListOf(shared)
      this.#appliedMs = undefined
    }
    const logins = this.#taskLogins
    const isFresh = this.#appliedMs !== undefined && performance.now() - this.#appliedMs < rewriteMs
    if (isFresh && isDeepStrictEqual(logins, this.#appliedLogins)) return
    this.#mustReload = this.#writeFiles() || this.#mustReload
    if (this.#mustReload) {
      this.#listener?.reloadCertificate()
      await this.#broker.reload()
      this.#mustReload = false
    }
    this.#appliedMs = performance.now()
    this.#appliedLogins = logins
  }

  /** Returns whether the broker's files have changed. */
  #writeFiles(): boolean {
    const { shared } = this
    const { keys } = this.#host
    writeFiles(keys, shared.files)
    this.#host.saveAgentLogin(shared)
    const logins = loginsOf(this.#server).filter(({ role }) => role !== 'admin')
    writeFiles(this.#path('credentials'), {
      [httpCredentialsFile]: shared.files[httpCredentialsFile] ?? '',
      ...Object.fromEntries(
        logins.map(({ name }) => [
          `${name}.creds`,
          shared.files[`credentials/${name}.creds`] ?? '',
        ]),
      ),
    })
    mkdirSync(this.#path('broker'), { recursive: true, mode: 0o700 })
    const [broker, now] = [this.#path('broker'), new Date()]
    const changed = writeBrokerFiles(broker, this.#server, shared, keys, now, this.#taskLogins)
    for (const name of ['credentials', 'broker']) shareDirectory(this.#path(name), this.#user)
    return changed
  }

  #isRemovedIn({ version, servers }: Pick<ServerList, 'version' | 'servers'>): boolean {
    if (version <= this.shared.version || servers.some(({ id }) => id === this.#server.id))
      return false
    if (!this.#stopping.signal.aborted) {
      this.#stopping.abort()
      // Later, so that whoever sent the news gets an answer.
      setImmediate(this.#onRemoved)
    }
    return true
  }

  async #follow(): Promise<void> {
    let reported = ''
    while (await pauseUnless(this.#stopping.signal, followMs)) {
      try {
        await this.#catchUp()
        await this.accept(this.shared)
        reported = ''
      } catch (error) {
        const { message } = error as Error
        if (message !== reported) this.#log.write('error', message)
        reported = message
      }
    }
  }

  /** Fetches a later version from any server that has one. */
  async #catchUp(): Promise<void> {
    const trust = trustOfServer(this.#host)
    const others = this.shared.servers.filter(({ id }) => id !== this.#server.id)
    await Promise.all(
      others.map(async (other) => {
        const list = await listOf(other, trust, { isRepeated: true })
        if (!list || list.version <= this.shared.version || this.#isRemovedIn(list)) return
        const call = { path: serverPaths.authority }
        const fetched = await callServer(other, trust, call).catch(() => undefined)
        if (fetched !== undefined) await this.accept(parseShared(JSON.stringify(fetched)))
      }),
    )
  }

  /** Goes on after a restart, so a host can lose power while it joins. */
  async #becomeMember(): Promise<void> {
    const progress = (line: string) => {
      if (line !== this.#joining) this.#log.write('info', line)
      this.#joining = line
    }
    while (this.#server.stage !== 'member' && (await pauseUnless(this.#stopping.signal, retryMs))) {
      const replicated = this.#nodes.filter(({ name }) => !name.startsWith('gateway-'))
      if (waitingFor(replicated) !== undefined) continue
      try {
        if (this.#server.stage === 'joining') await joinLogs(this.#host, progress)
        const { problems } = await withCluster(this.#host.connection, (client) =>
          healthOf(client, this.#server, replicatedParts),
        )
        if (problems[0] !== undefined) progress(problems[0])
        else if (!this.#stopping.signal.aborted) {
          this.#host.saveServer({ ...this.#server, stage: 'member' })
          this.#server = this.#host.requireServer()
        }
      } catch (error) {
        progress((error as Error).message)
      }
    }
  }

  get #isRejoining(): boolean {
    return Date.now() < Date.parse(this.shared.replacement?.at ?? '') + agentRejoinMs
  }

  /** Restarts the master, which would otherwise wait that long after every later election. */
  async #endRejoining(): Promise<void> {
    if (!this.#isRejoining) return
    const turn = this.shared.servers.findIndex(({ id }) => id === this.#server.id)
    if (!(await pauseUnless(this.#stopping.signal, agentRejoinMs + turn * staggerMs))) return
    this.#log.write('info', 'the time for agents to join again is over, so the master restarts')
    this.#nodes.find(({ name }) => name === nodeName('master', this.#server))?.signal('SIGTERM')
  }

  #command(part: Part): string[] {
    const name = nodeName(part, this.#server)
    const { nats_url: natsUrl, nats_credentials: admin } = this.#host.connection
    const replica = [`--work-dir=${this.#path(part)}`, '--replicas=', ...this.#membership()]
    const credentials = this.#path('credentials', `${name}.creds`)
    // Agents may have to join it by hand, so they get the usual time.
    const isRestoring = this.#server.stage === 'founding' && this.shared.removed.length > 0
    const returnMs = this.#isRejoining ? agentRejoinMs : agentReturnMs
    const members = untaggedMembers(this.shared).map((login) => `--member-logins=${login}`)
    const parts: Record<Part, Partial<NodeCommand>> = {
      authority: { module: installedFile('actors/authority/index'), credentials: admin },
      master: {
        flags: [...replica, '--log-dir=', '--authenticate', ...members],
        defaults: isRestoring ? {} : { agent_reregister_timeout_ms: String(returnMs) },
      },
      // Tasks must not run as the user that can read the server's logins.
      scheduler: {
        flags: [
          ...replica,
          '--task-logins',
          ...this.#reservedPorts().map((port) => `--reserved-ports=${port}`),
        ],
        defaults: this.#user ? { user: 'root' } : {},
      },
      gateway: {
        flags: [],
        defaults: { http_credentials: this.#path('credentials', httpCredentialsFile) },
      },
    }
    const node = { module: part, name, natsUrl, credentials, flags: replica, ...parts[part] }
    // With the broker of another host, the loss of that host would silence two replicas.
    const command = nodeCommand(this.#host, {
      ...node,
      flags: [...node.flags, '--no-nats-discovery'],
    })
    const isUnprivileged = this.#user !== undefined && part !== 'authority'
    return isUnprivileged ? ['setpriv', ...asUser(this.#user), ...command] : command
  }

  /** Those of all servers and of this gateway, which may not be the usual ones, and the operator's. */
  #reservedPorts(): string[] {
    const own = this.shared.servers.flatMap((one) => [one.port, clientPort(one), routePort(one)])
    const gateway =
      /(?<=:)[1-9]\d*$/.exec(String(configured(this.#host, 'gateway', 'listen'))) ?? []
    const more = String(configured(this.#host, 'scheduler', 'reserved_ports') ?? '').match(/\d+/g)
    return [...new Set([...own.map(String), ...gateway, ...(more ?? [])])]
  }

  /** Only a founding server starts new logs: a replica that has lost its disk must not. */
  #membership(): string[] {
    const { stage, id } = this.#server
    if (stage === 'founding') return ['--no-join']
    // A log stores its members only once they have changed. Until then, they are the first server.
    const isFirst = stage === 'member' && this.shared.servers[0]?.id === id
    return isFirst ? ['--no-join', '--no-log-auto-initialize'] : ['--join']
  }

  #path(...parts: string[]): string {
    return this.#host.path('server', ...parts)
  }
}
