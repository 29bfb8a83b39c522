/** The cluster of a bad year. Its methods type the commands of the manual, and nothing else. */
import type { Host, Hosts } from '../support/hosts/index.ts'
import { until } from '../support/wait.ts'

export interface Server {
  readonly name: string
  readonly address: string
  readonly status: string
  readonly leads: boolean
}

export class Cluster {
  servers: Host[] = []
  agents: Host[] = []
  /** Hosts that were declared lost, and can be reached again. */
  returned: Host[] = []
  #tokens = { server: '', agent: '' }
  readonly #hosts: Hosts
  readonly #settings: string
  readonly #twoCards: boolean

  /** @param settings for `/etc/meseta/config.toml` of each host */
  constructor(hosts: Hosts, settings: string, { twoCards = false } = {}) {
    this.#hosts = hosts
    this.#settings = settings
    this.#twoCards = twoCards
  }

  /** Runs a command on the first server. */
  meseta(line: string, input?: string): Promise<string> {
    return this.servers[0]!.run(`meseta ${line}`, input)
  }

  async json<T>(line: string): Promise<T> {
    return JSON.parse(await this.meseta(`${line} -o json`))
  }

  addHosts(count: number, { empty = false } = {}): Promise<Host[]> {
    return this.#hosts.add(count, { empty, twoCards: this.#twoCards })
  }

  async create(servers: number, agents: number): Promise<void> {
    await this.form(servers, await this.addHosts(servers + agents))
  }

  /** Makes servers of the first hosts, and agents of the others. */
  async form(servers: number, [first, ...others]: readonly Host[]): Promise<void> {
    await this.#init(first!)
    // All at once, as a tool that provisions hosts would do.
    const roleOf = (index: number) => (index < servers - 1 ? 'server' : 'agent')
    await Promise.all(others.map((host, index) => this.join(host, roleOf(index))))
  }

  async leader(): Promise<Host> {
    const name = (await this.json<Server[]>('server ls')).find(({ leads }) => leads)?.name
    const leader = this.servers.find((host) => host.name === name)
    if (leader === undefined) throw new Error('no server leads')
    return leader
  }

  /** Rejects with what is missing, unless all servers vote and all agents are active. */
  async checkMembers(): Promise<void> {
    const servers = await this.json<Server[]>('server ls')
    const found = servers.map(({ name, status }) => `${name} ${status}`).sort()
    const wanted = this.servers.map(({ name }) => `${name} ready`).sort()
    if (`${found}` !== `${wanted}`) throw new Error(`the servers are ${found.join(', ')}`)
    const agents = await this.json<{ active: boolean }[]>('agent ls')
    const active = agents.filter(({ active }) => active).length
    if (active !== this.agents.length) throw new Error(`${active} agents are active`)
  }

  async addServer(): Promise<void> {
    const [host] = await this.addHosts(1)
    await this.join(host!, 'server')
  }

  async removeServer(host: Host): Promise<void> {
    this.servers = this.servers.filter((each) => each !== host)
    await this.meseta(`server rm ${host.name} --yes`)
  }

  /** Puts a new host in the place of a server that is lost. */
  async replaceServer(lost: Host): Promise<void> {
    this.servers = this.servers.filter((each) => each !== lost)
    const [host] = await this.addHosts(1)
    await this.join(host!, 'server', `--replace ${lost.name}`)
  }

  /** Resolves with the file, in base64. */
  async backUp(): Promise<string> {
    await this.servers[0]!.write('/root/passphrase', passphrase, 0o600)
    await this.meseta('backup save cluster.backup --passphrase-file passphrase')
    return this.servers[0]!.run('base64 cluster.backup')
  }

  /** Makes new servers of empty hosts. */
  async restore(backup: string, [first, ...others]: readonly Host[]): Promise<void> {
    await first!.write('/root/passphrase', passphrase, 0o600)
    await first!.write('/root/cluster.backup', Buffer.from(backup, 'base64'), 0o600)
    await this.#init(first!, '--from-backup cluster.backup --passphrase-file passphrase')
    await first!.run('meseta security confirm --yes')
    for (const host of others) await this.join(host, 'server')
  }

  async replaceKeys(): Promise<void> {
    this.#noteTokens(await this.meseta('security replace-keys --yes'))
    for (const host of [...this.servers.slice(1), ...this.agents]) await this.rejoin(host, '--yes')
  }

  /** After all servers have booted with other addresses. */
  async takeNewAddresses(): Promise<void> {
    const [first, ...others] = this.servers
    await first!.run(`meseta init --address ${first!.address}`)
    for (const host of others)
      await host.run(`meseta init --address ${host.address} --peers ${first!.address}`)
    const areListed = async () => {
      const listed = (await this.json<Server[]>('server ls')).map(({ address }) => address)
      return this.servers.every(({ address }) => listed.includes(address))
    }
    await until(areListed, { what: 'the new addresses', timeoutMs: 60_000, intervalMs: 1000 })
    for (const host of this.agents) await this.rejoin(host)
  }

  /** For a host that has joined before. */
  async rejoin(host: Host, options = ''): Promise<void> {
    const token = this.#tokens[this.servers.includes(host) ? 'server' : 'agent']
    await host.run(`meseta join ${token} ${this.servers[0]!.address} ${options}`)
  }

  async #init(host: Host, options = ''): Promise<void> {
    await host.write('/etc/meseta/config.toml', this.#settings)
    const address = this.#twoCards ? `--address ${host.address}` : ''
    this.#noteTokens(await host.run(`meseta init --no-agent ${address} ${options}`))
    this.servers = [host]
  }

  #noteTokens(printed: string): void {
    const tokenOf = (role: string) =>
      new RegExp(`meseta2\\.${role}\\.\\S+`).exec(printed)?.[0] ?? ''
    this.#tokens = { server: tokenOf('server'), agent: tokenOf('agent') }
  }

  async join(host: Host, role: 'server' | 'agent', options = ''): Promise<void> {
    await host.write('/etc/meseta/config.toml', this.#settings)
    const line = `meseta join ${this.#tokens[role]} ${this.servers[0]!.address}`
    await host.run(`${line} ${role === 'server' ? '--no-agent' : ''} ${options}`)
    this[`${role}s`].push(host)
  }
}

const passphrase = 'a bad year has many days'
