/**
 * Clients of a state (actors/state) whose replicas are on the masters' hosts, in some simulations.
 * Their answers must be linearizable through all faults (R1).
 */
import { log, logOptions } from '../../actors/log/index.ts'
import type { ReplicaState } from '../../actors/log/replica/state.ts'
import { state } from '../../actors/state/index.ts'
import type { StateArgs } from '../../actors/state/state.ts'
import { ExpungeVariable, FetchVariable, StoreVariable } from '../../protocol/state/index.ts'
import { stream } from '../../src/adapters/index.ts'
import {
  type ChildSpec,
  type Context,
  child,
  type Outcome,
  type Pid,
  pid,
  supervisor,
  table,
} from '../../src/runtime/index.ts'
import type { Random } from '../../src/runtime/ports.ts'
import { isLinearizable } from '../support/linearizability.ts'
import { type Change, type Input, type Output, variable } from '../support/state-model.ts'
import { Catalogs } from './catalog-rules.ts'
import { Violation } from './history.ts'
import type { SimulatedHost } from './host.ts'
import { settingsOf } from './pace.ts'
import type { Plan } from './plan.ts'
import { stateOf } from './views.ts'

const logId = 'state-log'
const logPath = '/m/state'
/** The state truncates its log after half of this time, which is shorter than users may choose. */
const purgeMs = 2000
const variables = ['x', 'y', 'z']
/**
 * Maximum number of requests for one variable, because the linearizability check may take long
 * beyond that.
 */
const changesMax = 400
const timeoutMs = 10_000
/** Longest pause of a client between two requests, ms. */
const pauseMs = 1500
const leaderPauseMs = 500

/** Errors that guarantee that the request had no effect. */
const notDone = new Set(['NO_ACTOR', 'LOG_NOT_ELECTED', 'LOG_LEASED', 'LOG_BUSY'])

type Record = { -readonly [Key in keyof Change]: Change[Key] }

export class Registers {
  /** Hosts with a client; none in most simulations. */
  readonly clients: readonly string[]
  readonly #catalogs = new Catalogs('state', logPath)
  readonly #plan: Plan
  readonly #mark: (situation: string) => void
  readonly #histories = new Map<string, Record[]>(variables.map((name) => [name, []]))
  /** Orders calls and returns. */
  #tick = 0
  /** No more requests are sent. */
  isQuiet = false

  /** `mark` is called for noteworthy answers. */
  constructor(plan: Plan, mark: (situation: string) => void) {
    this.#plan = plan
    this.#mark = mark
    const draw = stream(plan.seed, 'registers')
    const count = plan.logOnly?.clients ?? (draw.int(3) > 0 ? 0 : 1 + draw.int(3))
    this.clients = Array.from({ length: count }, (_, index) => `client-${index + 1}`)
  }

  /** The part of the state on a master's host. Its failures do not affect the master. */
  replica(node: string, members: { replicas: string; join: boolean }): readonly ChildSpec[] {
    if (this.clients.length === 0) return []
    const settings = logOptions({ ...members, quorum: 0, log_auto_initialize: true }, node)
    const { lingerMs = 0 } = this.#plan.logOnly ?? {}
    const children = [
      log({ id: logId, path: logPath, lingerMs, ...settings }),
      this.#plan.ioMs ? this.#truncating(node) : state({ node, log: logId }),
    ]
    return [supervisor('registers', children, { intensity: 1_000_000 })]
  }

  /** A state whose truncations often overtake the reads of the other nodes. */
  #truncating(node: string): ChildSpec {
    const spec = state({ node, log: logId, follows: true })
    const { idleFactor } = settingsOf(this.#plan)
    return { ...spec, args: { ...(spec.args as StateArgs), purgeMs: purgeMs * idleFactor } }
  }

  /** The program of a client's host. */
  client(name: string): readonly ChildSpec[] {
    const draw = stream(this.#plan.seed, 'registers', name)
    return [child({ id: 'client', behaviour, args: { registers: this, name, draw } })]
  }

  /** Sends a request now, and another after a while. */
  ask(client: Client, cx: Context): void {
    const { draw } = client
    const { idleFactor } = settingsOf(this.#plan)
    // Like a leader, a log's only client is busy, and stays with its node until that fails.
    const isLeader = this.#plan.logOnly?.clients === 1
    const pauseMsMax = isLeader ? leaderPauseMs : pauseMs
    cx.after('next', 1 + draw.next() * pauseMsMax * idleFactor, () => this.ask(client, cx))
    if (this.isQuiet) return
    const name = variables[draw.int(variables.length)] as string
    const history = this.#histories.get(name) ?? []
    if (history.length >= changesMax) return
    const { masters } = this.#plan
    if (!isLeader && draw.int(5) === 0) client.node = masters[draw.int(masters.length)] as string
    const kind = draw.int(10)
    const type = kind < 4 ? 'fetch' : kind < 9 ? 'store' : 'expunge'
    const version = client.versions.get(name) ?? ''
    const input: Input = type === 'fetch' ? { type } : { type, from: version }
    // Until it is answered, nobody knows whether it took effect.
    const call = this.#tick++
    const change: Record = { input, output: undefined, call, return: call }
    history.push(change)
    this.#send(client.node, name, input, cx, (outcome) => {
      // Switches to another node, like a client of the SDK.
      if (!outcome.ok) client.node = masters[draw.int(masters.length)] as string
      else client.versions.set(name, outcome.value.version)
      change.return = this.#tick++
      this.#mark(situationOf(type, outcome))
      if (outcome.ok) change.output = outcome.value
      else if (type === 'fetch' || notDone.has(outcome.error.code))
        history.splice(history.indexOf(change), 1)
    })
  }

  #send(
    node: string,
    name: string,
    input: Input,
    cx: Context,
    then: (outcome: Outcome<Output>) => void,
  ): void {
    const to: Pid = pid('state', node)
    const options = { timeoutMs }
    if (input.type === 'fetch') {
      cx.ask(to, FetchVariable, { name }, options, (outcome) =>
        then(outcome.ok ? { ok: true, value: { changed: false, ...outcome.value } } : outcome),
      )
    } else if (input.type === 'store') {
      const value = new TextEncoder().encode(`${cx.self} ${this.#tick}`)
      cx.ask(to, StoreVariable, { name, value, version: input.from }, options, then)
    } else cx.ask(to, ExpungeVariable, { name, version: input.from }, options, then)
  }

  /** Checks R3 for the catalogs whose log has been truncated. */
  checkCatalogs(hosts: readonly SimulatedHost[]): void {
    const { compared } = this.#catalogs
    for (const host of hosts) {
      const difference = this.#catalogs.afterTruncation(host)
      if (difference !== undefined) throw new Violation('R3', difference)
    }
    if (this.#catalogs.compared > compared) this.#mark('a catalog is compared with its log')
  }

  /** The first difference between a catalog and its whole log. A state follows only a replica that votes. */
  differenceAtRest(hosts: readonly SimulatedHost[]): string | undefined {
    return hosts
      .filter((host) => stateOf<ReplicaState>(host, logId)?.replica.status === 'VOTING')
      .map((host) => this.#catalogs.atRest(host))
      .find((difference) => difference !== undefined)
  }

  /** Checks R1 over all answers. */
  check(): void {
    for (const [name, history] of this.#histories)
      if (!isLinearizable(history, variable(history)))
        throw new Violation('R1', `${history.length} operations on ${name} are not linearizable`)
  }
}

function situationOf(type: Input['type'], outcome: Outcome<Output>): string {
  if (!outcome.ok) return `a register: ${outcome.error.code}`
  if (type === 'fetch') return 'a register is fetched'
  return outcome.value.changed ? 'a register is changed' : 'a register has another version'
}

/** The knowledge of one client. */
interface Client {
  readonly draw: Random
  /** The node that it sends requests to. */
  node: string
  /** The variables, according to its last answers. */
  readonly versions: Map<string, string>
}

const behaviour = table<
  Client,
  readonly [],
  { readonly registers: Registers; readonly name: string; readonly draw: Random }
>({
  label: 'client of a state',
  messages: [],
  init({ registers, draw }, cx) {
    const client = { draw, node: 'master-1', versions: new Map<string, string>() }
    registers.ask(client, cx)
    return client
  },
  handlers: {},
})
