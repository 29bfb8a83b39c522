/**
 * The person who runs the commands. Each method calls the code behind one command, and repeats it
 * until it succeeds. The roster says what the cluster should then be.
 */
import { beginReplacement } from '../../../src/cli/commands/security/replace-keys/server.ts'
import { changeShared } from '../../../src/host/files/changes.ts'
import { askDaemon } from '../../../src/host/files/control.ts'
import type { Host } from '../../../src/host/files/host.ts'
import { dismiss } from '../../../src/host/files/membership.ts'
import { saveProxy } from '../../../src/host/files/proxy.ts'
import { found, isRestoredFrom } from '../../../src/host/setup/founding.ts'
import { createJoinLines, defaultLifeMs } from '../../../src/host/setup/join-lines.ts'
import type { Joining } from '../../../src/host/setup/joining.ts'
import { enrol } from '../../../src/host/setup/joining.ts'
import type { Issued } from '../../../src/security/broker/accounts.ts'
import { revokeAsLost } from '../../../src/security/servers/agents.ts'
import type { HostRole } from '../../../src/security/servers/join-tokens.ts'
import { agentName, defaultPort } from '../../../src/security/servers/server.ts'
import type { Draft, SharedAuthority } from '../../../src/security/servers/shared-authority.ts'
import type { Terminal } from '../../../src/terminal/terminal.ts'
import { pick } from '../chance.ts'
import { Violation } from '../history.ts'
import { lateBackupOn } from './backups.ts'
import type { Computer } from './computer.ts'
import { Faults } from './faults.ts'
import type { EndedLogin, Roster } from './rules.ts'
import { Rules, strayKeyOn, undistributed, unfinishedIn } from './rules.ts'
import type { World } from './world.ts'

const retryMs = 3000
/** Of the attempts that begin while no fault lasts. */
const failuresMax = 10
const settleMsMax = 120_000
/** A revoked login must stop working soon, also if its command was interrupted and nobody repeats it. */
const distributionMsMax = 30_000
const quiet = { out() {}, note() {} } as unknown as Terminal
const usualOptions = {
  name: '',
  address: '',
  port: defaultPort,
  start: true,
  yes: true,
  proxy_listen: '',
}

export class Operator implements Roster {
  readonly world: World
  readonly faults: Faults
  readonly rules: Rules
  servers: Computer[] = []
  agents: Computer[] = []

  constructor(world: World) {
    this.world = world
    this.faults = new Faults(world)
    this.rules = new Rules(world)
  }

  anyServer(except?: Computer): Computer {
    return pick(
      this.world.random,
      this.servers.filter((each) => each !== except),
    )
  }

  async repeat<T>(
    computer: Computer,
    what: string,
    command: (host: Host) => Promise<T>,
  ): Promise<T> {
    for (let failures = 0; ; await this.world.pass(retryMs)) {
      if (!this.faults.areActive) failures++
      this.world.trace.note(computer.name, '$', what)
      try {
        return await computer.run(command)
      } catch (error) {
        const problem = `${what}: ${(error as Error).message}`
        if (failures >= failuresMax)
          throw new Violation('G3', `${computer.name} cannot repeat ${problem}`)
        this.world.meet('a command is repeated', computer.name, problem)
      }
    }
  }

  /** For the commands that change a host's files, and then reload or start its daemon. */
  configure<T>(computer: Computer, what: string, change: (host: Host) => Promise<T>): Promise<T> {
    return this.repeat(computer, what, async (host) => {
      const result = await change(host)
      if ((await askDaemon(host, 'reload')) === undefined) computer.startDaemon()
      computer.isEnabled = true
      return result
    })
  }

  async init(
    computer: Computer,
    { agent = true, proxy = false },
    saved?: SharedAuthority,
  ): Promise<void> {
    const options = {
      ...usualOptions,
      cluster: 'meseta',
      peers: '',
      agent,
      ...(proxy && { proxy }),
    }
    await this.configure(computer, saved ? 'init --from-backup' : 'init', async (host) => {
      const stays =
        host.server !== undefined && (saved === undefined || isRestoredFrom(host, saved))
      if (!stays) await found(host, options, quiet, saved)
      saveProxy(host, options)
    })
    this.servers = [computer]
    await this.awaitUp(computer)
  }

  async joinLine(role: HostRole): Promise<string> {
    const [line] = await this.repeat(this.anyServer(), 'join-token create', (host) =>
      createJoinLines(host, [role], defaultLifeMs, quiet),
    )
    return line!
  }

  async join(computer: Computer, line: string, given: Partial<Joining> = {}): Promise<void> {
    const [, , token = '', servers = ''] = line.split(' ')
    const options = {
      ...usualOptions,

      agent: true,
      replace: '',
      ...given,
    }
    await this.configure(computer, 'join', (host) =>
      enrol(
        host,
        token,
        servers,
        options,
        { flags: new Map(), env: {}, file: undefined },
        quiet,
      ).catch((error: Error) => {
        // The servers have admitted an earlier attempt. The operator does what the message says.
        options.replace = /join with --replace (\w+)/.exec(error.message)?.[1] ?? options.replace
        throw error
      }),
    )
  }

  async addServer(computer: Computer, given: Partial<Joining> = {}): Promise<void> {
    await this.join(computer, await this.joinLine('server'), given)
    this.agents = this.agents.filter((each) => each !== computer)
    this.servers.push(computer)
  }

  async removeServer(leaver: Computer, at: Computer): Promise<void> {
    const { id } = leaver.view.requireServer()
    this.servers = this.servers.filter((each) => each !== leaver)
    if (leaver.view.file?.agent) this.agents.push(leaver)
    const remove = async (host: Host) => {
      const server = host.shared.servers.find((each) => each.id === id)
      if (server !== undefined) await dismiss(host, server, () => {})
    }
    this.world.trace.note(at.name, '$', `server rm ${id}`)
    await at.run(remove).catch(() => this.repeat(this.anyServer(), `server rm ${id}`, remove))
  }

  async issueLogin(): Promise<EndedLogin> {
    const name = `user${this.world.nextSerial()}`
    const { credentials } = await this.repeat(this.anyServer(), `security issue ${name}`, (host) =>
      changeShared(
        host,
        ({ authority }) => authority.issue({ role: 'operator', name }, host.now()),
        () => {},
      ),
    )
    return { name, credentials: credentials[name]!, excused: new Set() }
  }

  async revoke(login: EndedLogin, at: Computer): Promise<void> {
    const notes: string[] = []
    const { shared } = await this.repeat(at, `security revoke ${login.name}`, (host) =>
      changeShared(
        host,
        ({ authority }) => authority.revoke(login.name, host.now()),
        (note) => notes.push(note),
      ),
    )
    const confirmed = shared.servers.filter(
      ({ name }) => !notes.some((note) => note.includes(`server ${name} `)),
    )
    for (const each of this.world.computers)
      if (!confirmed.some(({ address }) => address === each.address)) login.excused.add(each)
    this.rules.ended.push(login)
  }

  /** The part of `host lost` that concerns the servers. @param logins default: all of its name */
  async declareLost(lost: Computer, logins = this.agentLoginsOf(lost)): Promise<void> {
    this.rules.lost.add(lost)
    this.agents = this.agents.filter((each) => each !== lost)
    await this.change(`host lost ${lost.name}`, (draft, now) => revokeAsLost(draft, logins, now))
  }

  agentLoginsOf({ view }: Computer): Issued[] {
    const { issued } = this.anyServer().view.authority!
    return issued.filter(({ name }) => name === agentName(view.file!.name))
  }

  async change(what: string, edit: (draft: Draft, now: Date) => void): Promise<void> {
    await this.repeat(this.anyServer(), what, (host) =>
      changeShared(
        host,
        (draft) => edit(draft, host.now()),
        () => {},
      ),
    )
  }

  async replaceKeys(first: Computer): Promise<void> {
    const { steps } = await this.configure(first, 'security replace-keys', (host) =>
      beginReplacement(host, host.authority!, { yes: true }, quiet),
    )
    const lineOf = (role: HostRole) => new RegExp(`meseta join meseta2.${role}.*`).exec(steps)![0]
    for (const other of this.servers) if (other !== first) await this.join(other, lineOf('server'))
    for (const agent of this.agents) await this.join(agent, lineOf('agent'))
  }

  async rejoinAgents(): Promise<void> {
    for (const agent of this.agents) await this.join(agent, await this.joinLine('agent'))
  }

  awaitUp(computer: Computer): Promise<void> {
    return this.until('G3', () => {
      const summary = computer.daemon?.running?.summary()
      return summary?.endsWith(' is up') ? undefined : `${computer.name}: ${summary}`
    })
  }

  /** Waits until the last change is complete, and its faults are over. */
  async settle(): Promise<void> {
    const { world, faults, rules } = this
    await this.until('G3', () => (faults.areActive ? 'a fault lasts' : unfinishedIn(world, this)))
    faults.heal()
    await this.until('G6', () =>
      world.computers
        .filter(({ isOn }) => isOn)
        .map(strayKeyOn)
        .find(Boolean),
    )
    await this.until('G8', () => this.servers.map(lateBackupOn).find(Boolean))
    await this.until('G1', () => {
      rules.check()
      const late = rules.ended.find(({ excused }) => this.servers.some((each) => excused.has(each)))
      return late && `the ended login ${late.name} still works`
    })
  }

  /** @throws Violation of the rule, if the obstacle stays */
  async until(rule: string, obstacle: () => string | undefined): Promise<void> {
    const endMs = this.world.nowMs + settleMsMax
    let undistributedMs = 0
    for (let found = obstacle(); found !== undefined; found = obstacle()) {
      undistributedMs = found === undistributed ? undistributedMs + 1000 : 0
      if (this.world.nowMs > endMs || undistributedMs > distributionMsMax)
        throw new Violation(rule, found)
      await this.world.pass(1000)
    }
  }
}
