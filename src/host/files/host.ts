/**
 * The directory of a host that `meseta init` or `meseta join` has set up. docs/reference/hosts.md lists
 * its contents.
 */
import { homedir } from 'node:os'
import { dirname, join, resolve } from 'node:path'
import Type from 'typebox'
import type { ServerList } from '../../../protocol/hosts/servers.ts'
import { CommandError, codeOf } from '../../base/command-error.ts'
import type { ConnectionOptions } from '../../cluster/connection.ts'
import { Authority } from '../../security/broker/authority.ts'
import { readConfiguration, withSettings } from '../../security/broker/configuration.ts'
import {
  type Address,
  adminName,
  agentName,
  brokerUrl,
  isLoopback,
  proxyName,
  type Server,
} from '../../security/servers/server.ts'
import {
  agentLoginFile,
  parseShared,
  type SharedAuthority,
} from '../../security/servers/shared-authority.ts'
import {
  type Environment,
  systemConfigDirectory,
  userConfigDirectory,
} from '../../settings/config-file.ts'
import type { MachineRecord } from '../machine/record.ts'
import { bindToMachine, readRecord } from '../machine/record.ts'
import type { HostPorts } from '../ports/index.ts'
import { systemHostPorts } from '../ports/index.ts'
import { retiredError, retirementOf } from './retirement.ts'

export const systemHostDirectory = '/var/lib/meseta'

export const hostDirectorySetting = {
  dir: Type.String({
    description: `directory of this host's data (default: ${systemHostDirectory} for root, else ~/.local/state/meseta)`,
    default: '',
    placeholder: 'DIR',
  }),
}

/** The content of `host.json`. */
export interface HostFile {
  readonly name: string
  readonly cluster: string
  /** Of the authority, in PEM. */
  readonly certificate: string
  /** Whether it runs an agent. */
  readonly agent: boolean
  /** Whether it runs a proxy. */
  readonly proxy?: boolean
  /** The default of its agent's option, in MB. The oldest files lack it. */
  readonly task_output_max?: number
}

/** The content of `server/server.json`. */
export interface ServerFile extends Server {
  /** Only a founding server may start new logs. */
  readonly stage: 'founding' | 'joining' | 'member'
}

export const isRoot = (): boolean => process.getuid?.() === 0

export class Host {
  readonly directory: string
  /** The configuration file of its nodes and commands. */
  readonly config: string
  /** Whether commands find it without `--dir`. */
  readonly isDefault: boolean
  readonly ports: HostPorts

  /** @param given the value of `--dir` */
  constructor(given: string, env: Environment, ports: HostPorts = systemHostPorts()) {
    this.ports = ports
    const state = env.XDG_STATE_HOME || join(env.HOME || homedir(), '.local', 'state')
    const usual = isRoot() ? systemHostDirectory : join(state, 'meseta')
    const settings = isRoot() ? systemConfigDirectory : userConfigDirectory(env)
    this.directory = resolve(given || usual)
    this.isDefault = this.directory === usual
    this.config = join(this.isDefault ? settings : this.directory, 'config.toml')
  }

  path(...parts: string[]): string {
    return join(this.directory, ...parts)
  }

  now(): Date {
    return new Date(this.ports.clock.now())
  }

  /** Empty if it has no configuration file. */
  get configText(): string {
    return readConfiguration(this.config, this.ports.files)
  }

  /** Says which machine the directory belongs to. The oldest directories lack it. */
  get record(): MachineRecord | undefined {
    return readRecord(this.directory, this.ports)
  }

  bindToMachine(changes: Partial<MachineRecord>): void {
    bindToMachine(this.directory, changes, this.ports)
  }

  /** The logins in the server's copy; undefined until its daemon has written them. */
  get authority(): Authority | undefined {
    return Authority.open(this.keys, this.ports)
  }

  /** The server's copy of the authority. */
  get keys(): string {
    return this.path('server', 'security')
  }

  get agentCredentials(): string {
    return this.path('agent.creds')
  }

  get proxyCredentials(): string {
    return this.path('proxy', 'proxy.creds')
  }

  /** After a copy was wiped, this file has the name of the original. */
  get takenName(): string {
    return this.path('copy-of')
  }

  /** The login that speaks for the whole host: the one with the most rights. */
  get login(): { readonly name: string; readonly file: string } | undefined {
    const { server, file } = this
    if (server !== undefined)
      return { name: adminName(server), file: this.connection.nats_credentials }
    if (file?.agent) return { name: agentName(file.name), file: this.agentCredentials }
    return file?.proxy ? { name: proxyName(file.name), file: this.proxyCredentials } : undefined
  }

  /** Where it reaches the servers that it knows. */
  get servers(): readonly Address[] {
    const { server } = this
    if (server === undefined || !this.hasKeys) return this.list?.servers ?? []
    return this.shared.servers.map((each) => (each.id === server.id ? locally(server) : each))
  }

  /** Undefined if the host has not joined a cluster. */
  get file(): HostFile | undefined {
    return this.#readJson(this.path('host.json'))
  }

  /** Undefined if the host is not a server. */
  get server(): ServerFile | undefined {
    return this.#readJson(this.path('server', 'server.json'))
  }

  /** The servers that its agent knows. */
  get list(): ServerList | undefined {
    return this.#readJson(this.path('servers.json'))
  }

  get shared(): SharedAuthority {
    const shared = this.#readShared()
    if (shared === undefined) throw this.lostFileError()
    return shared
  }

  /** Whether its copy of the authority is intact. */
  get hasKeys(): boolean {
    return this.#readShared() !== undefined
  }

  #readShared(): SharedAuthority | undefined {
    try {
      return parseShared(this.ports.files.read(join(this.keys, 'shared.json')))
    } catch (error) {
      if (error instanceof SyntaxError || codeOf(error) === 'ENOENT') return undefined
      throw error
    }
  }

  /** For a server that cannot run without this file. */
  lostFileError(path = join(this.keys, 'shared.json')): CommandError {
    const name = this.server?.name ?? this.file?.name ?? 'NAME'
    const dir = dirFlag(this)
    return new CommandError(
      'NEEDS_OPERATOR',
      `${path} is missing or damaged, so this server cannot run`,
      `If most other servers run, run "meseta join-token create server" on one, and the line that it prints here, with "--replace ${name}${dir}". The tasks of this host go on.\n` +
        `  Otherwise, restore a backup of the cluster: meseta init --from-backup FILE --yes${dir}`,
    )
  }

  /** An authority with new keys, which the daemon has not taken yet. */
  get next(): SharedAuthority | undefined {
    return this.#readJson(join(this.keys, 'next.json'))
  }

  saveNext(next: SharedAuthority): void {
    this.#writeJson(join(this.keys, 'next.json'), next)
  }

  adoptNext(): void {
    this.ports.files.rename(join(this.keys, 'next.json'), join(this.keys, 'shared.json'))
    this.ports.files.sync(this.keys)
  }

  /** Does nothing unless this server has an agent, and the authority has its login. */
  saveAgentLogin({ files }: SharedAuthority): void {
    const login = files[agentLoginFile(this.requireServer())]
    if (login !== undefined && this.file?.agent)
      this.ports.files.rewrite(this.agentCredentials, login, 0o600)
  }

  saveFile(file: HostFile): void {
    this.#writeJson(this.path('host.json'), file)
  }

  saveServer(server: ServerFile): void {
    this.#writeJson(this.path('server', 'server.json'), server)
  }

  saveList(list: ServerList): void {
    this.#writeJson(this.path('servers.json'), list)
  }

  saveShared(shared: SharedAuthority): void {
    this.ports.files.makeDirectory(dirname(this.keys))
    this.ports.files.makeDirectory(this.keys, 0o700)
    this.#writeJson(join(this.keys, 'shared.json'), shared)
  }

  /** @throws CommandError NOT_FOUND */
  requireServer(): ServerFile {
    const { server } = this
    if (server !== undefined) return server
    const retirement = retirementOf(this)
    if (retirement !== undefined) throw retiredError(retirement)
    throw new CommandError(
      'NOT_FOUND',
      `this host is not a server: ${this.directory} has no server's data`,
      `Run the command on a server${isRoot() ? '' : ', as root'}. "meseta init" sets up the first one.`,
    )
  }

  /** A server's commands use its own broker and its admin; others use the login of the agent. */
  get connection(): ConnectionOptions {
    return this.#connectionAs(this.server, this.list)
  }

  #connectionAs(server: Server | undefined, list: ServerList | undefined): ConnectionOptions {
    const { file } = this
    const common = { cluster: file?.cluster ?? '', request_timeout_ms: 5000 }
    if (server === undefined) {
      const nats_url = (list?.servers ?? []).map(brokerUrl).join(',')
      return { ...common, nats_url, nats_credentials: this.agentCredentials }
    }
    const nats_credentials = join(this.keys, 'credentials', `${adminName(server)}.creds`)
    return { ...common, nats_url: brokerUrl(locally(server)), nats_credentials }
  }

  /**
   * Lets the commands on this host find the cluster. Other settings stay.
   * A change passes the server or the list that it is about to save.
   */
  writeConfig(server: Server | undefined = this.server, list = this.list): void {
    const { nats_url, nats_credentials, cluster } = this.#connectionAs(server, list)
    const present = this.configText
    this.ports.files.makeDirectory(dirname(this.config))
    this.ports.files.rewrite(
      this.config,
      withSettings(present, { cluster, nats_credentials, nats_url }),
    )
  }

  /** Stores options of its master. Returns whether that has changed any. */
  configureMaster(settings: Readonly<Record<string, string | number>>): boolean {
    const present = this.configText
    const next = withSettings(present, settings, 'master')
    if (next !== present) this.ports.files.rewrite(this.config, next)
    return next !== present
  }

  /** An empty file counts as missing. A file system may fill one with zeros after a crash. */
  #readJson<T>(path: string): T | undefined {
    try {
      const text = this.ports.files.read(path)
      return text.replaceAll('\0', '').trim() === '' ? undefined : (JSON.parse(text) as T)
    } catch (error) {
      if (codeOf(error) === 'ENOENT') return undefined
      const repair =
        error instanceof SyntaxError ? `Correct it, or run "rm ${path}" and try again.` : ''
      throw new CommandError(
        'NEEDS_OPERATOR',
        `cannot read ${path}: ${(error as Error).message}`,
        repair,
      )
    }
  }

  #writeJson(path: string, content: object): void {
    this.ports.files.makeDirectory(dirname(path))
    this.ports.files.write(path, `${JSON.stringify(content, undefined, 2)}\n`, 0o600)
  }
}

export function dirFlag(host: Host): string {
  return host.isDefault ? '' : ` --dir ${host.directory}`
}

/** A host behind NAT may not reach itself by its public address. */
export function locally(server: Server): Server {
  return isLoopback(server.address) ? server : { ...server, address: '127.0.0.1' }
}
