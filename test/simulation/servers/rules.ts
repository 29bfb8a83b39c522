/** The rules of this world. docs/internals/simulation.md lists them. */
import type { ServerList } from '../../../protocol/hosts/servers.ts'
import { keysOf } from '../../../src/security/servers/broker-files.ts'
import { parseShared } from '../../../src/security/servers/shared-authority.ts'
import type { Computer } from './computer.ts'
import { secretMark } from './twins/cryptography.ts'
import type { World } from './world.ts'

/** The manual promises a probe every 10 s, and a kill after 20 s without an answer. */
const hungMsMax = 30_000
/** The manual promises that an old server retires within this time, once a new one can reach it. */
const meetingMsMax = 15_000

export interface EndedLogin {
  readonly name: string
  readonly credentials: string
  /** The servers that may still admit it, because the command has said so. */
  readonly excused: Set<Computer>
}

export class Rules {
  readonly ended: EndedLogin[] = []
  /** Machines with the disk of a host that they must not act as. */
  readonly impostors = new Set<Computer>()
  /** Machines whose host the operator has declared lost. */
  readonly lost = new Set<Computer>()
  readonly #world: World

  constructor(world: World) {
    this.#world = world
  }

  check(): void {
    const { computers, logs } = this.#world
    if (new Set(logs.map(({ generation }) => generation)).size < logs.length)
      this.#world.fail('G2', 'one generation has started two clusters')
    for (const computer of computers) {
      this.#checkLogins(computer)
      this.#checkGeneration(computer)
      const mayEndTasks = this.lost.has(computer) || this.impostors.has(computer)
      if (computer.tasksEndedMs !== undefined && !mayEndTasks)
        this.#world.fail('G9', `${computer.name} has ended its tasks without a reason`)
      for (const { kind, hungSinceMs = Number.POSITIVE_INFINITY } of computer.programs) {
        if (this.#world.nowMs - hungSinceMs > hungMsMax)
          this.#world.fail('G4', `the ${kind} of ${computer.name} still hangs`)
        if (this.impostors.has(computer))
          this.#world.fail('G5', `${computer.name} runs the ${kind} of another machine's host`)
      }
    }
  }

  #checkLogins(computer: Computer): void {
    for (const { name, credentials, excused } of this.ended) {
      const broker = computer.program('broker')
      if (!broker?.works) return
      // A broker that has refused a login once has no excuse any more.
      if (!broker.admits(credentials)) excused.delete(computer)
      else if (!excused.has(computer) || this.#hasHeardOfEnd(computer, name))
        this.#world.fail('G1', `${computer.name} admits the ended login ${name}`)
    }
  }

  #hasHeardOfEnd({ daemon }: Computer, name: string): boolean {
    const unsaved = daemon?.session.unsaved
    if (unsaved === undefined || unsaved.sinceMs === this.#world.nowMs) return false
    return keysOf(unsaved.shared).issued.some((each) => each.name === name && each.revoked)
  }

  /** An old scheduler may run only while no successor that knows its address has had time to reach it. */
  #checkGeneration(old: Computer): void {
    const scheduler = old.program('scheduler')
    if (scheduler === undefined || old.isCut) return
    for (const other of this.#world.computers) {
      const { listening, isCut, healedMs, view } = other
      if (isCut || !listening || (other.program('broker')?.generation ?? 0) <= scheduler.generation)
        continue
      const sinceMs = Math.max(listening.sinceMs, healedMs, old.healedMs)
      const isKnown = view.shared.old_servers?.some(({ address }) => address === old.address)
      if (isKnown && this.#world.nowMs - sinceMs > meetingMsMax)
        this.#world.fail(
          'G2',
          `the scheduler of ${old.name} runs beside its successor ${other.name}`,
        )
    }
  }
}

/** The hosts that the operator's commands should have led to. */
export interface Roster {
  servers: Computer[]
  /** Hosts with only an agent, among them removed and retired servers. */
  agents: Computer[]
}

export const undistributed = 'a server lacks the stored version'

/** The first thing that keeps the cluster from being what its operator has asked for. */
export function unfinishedIn(world: World, { servers, agents }: Roster): string | undefined {
  const hosts = [...servers, ...agents]
  for (const { name, daemon } of hosts) {
    const summary = daemon?.running?.summary() ?? 'no daemon runs'
    if (!/ is (up|retired as a server)$/.test(summary)) return `${name}: ${summary}`
  }
  const stray = world.computers.find(
    (each) =>
      each.isOn &&
      (hosts.includes(each)
        ? servers.includes(each) === !each.view.server
        : each.programs.size > 0),
  )
  if (stray !== undefined) return `${stray.name} has the wrong role`
  const { log, view } = servers[0]!
  const stored = log?.text ? parseShared(log.text) : view.shared
  if (servers.some((each) => each.view.shared.change !== stored.change)) return undistributed
  const wanted = String(servers.map((each) => `${each.view.server?.id}@${each.address}`).sort())
  const listed = (list?: Pick<ServerList, 'servers'>) =>
    String(list?.servers.map(({ id, address }) => `${id}@${address}`).sort())
  if (listed(stored) !== wanted) return `the servers are ${listed(stored)}, not ${wanted}`
  if (log?.members.size !== servers.length)
    return `the log has the members ${[...(log?.members ?? [])]}`
  if (stored.replacement?.pending !== undefined) return 'the key of the secrets is not replaced'
  for (const { name, view, files } of hosts) {
    if (view.file?.agent && listed(view.list) !== wanted)
      return `${name} knows the servers ${listed(view.list)}`
    const { nats_url, nats_credentials } = view.connection
    if (![nats_url, nats_credentials].every((value) => view.configText.includes(`"${value}"`)))
      return `the commands on ${name} have outdated settings`
    const logins = [
      nats_credentials,
      view.agentCredentials,
      ...(view.file?.proxy ? [view.proxyCredentials] : []),
    ].filter(files.exists)
    const refused = logins.find(
      (path) => !servers.every((each) => each.program('broker')?.admits(files.read(path))),
    )
    if (refused !== undefined) return `${refused} of ${name} is refused`
  }
  return undefined
}

/** A file with the key of an authority, outside the directory of a present or retired server. */
export function strayKeyOn({ disk, name, view }: Computer): string | undefined {
  const home = view.path(view.server ? 'server' : 'retired-server', '/')
  for (const [path, text] of disk.walk())
    if (text.includes(secretMark) && !path.startsWith(home))
      return `${name} keeps the keys in ${path}`
  return undefined
}
