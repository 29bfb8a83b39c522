/** The hosts of a world of entities, and the faults that strike them. */
import {
  type ClientOf,
  type EntityType,
  entities,
  entitiesOf,
  type WithHistory,
} from '../../../actors/entities/index.ts'
import { SERVER_ID } from '../../../actors/state/replicated/forwarding.ts'
import { STATE_NODES } from '../../../protocol/state/index.ts'
import { HEALTHY_MARK, ON_TRIAL } from '../../../protocol/work/entity-versions.ts'
import { stream, virtualClock } from '../../../src/adapters/index.ts'
import type { Passing } from '../../../src/adapters/memory/faults.ts'
import { memoryBroker } from '../../../src/adapters/memory/memory-broker.ts'
import { defined } from '../../../src/base/defined.ts'
import { type ChildSpec, type Context, singleton } from '../../../src/runtime/index.ts'
import { Catalogs } from '../catalog-rules.ts'
import { SimulatedHost } from '../host.ts'
import { healthyIoMs } from '../io-time.ts'
import { BusyClock } from './busy-clock.ts'
import { ClusterJobs, SCHEDULER, type Workflows, workflowType } from './cluster-jobs.ts'
import type { Fault, Plan } from './plan.ts'
import { type Outside, running, type Types, typesOf, WITNESS, witness } from './programs.ts'

/** A program that takes longer to stop is killed. */
const GRACE_MS = 10_000
/** From the start of an instance until its first health check. */
const HEALTHY_MS = 1_500
export const ACT_MS = 200
const STATE_PATH = '/state'
/** The least that a state allows. It truncates its log after half of this time. */
const PURGE_MS = 10_000

/** One life of a program that sends requests. */
export interface Caller {
  readonly host: string
  readonly entities: Record<keyof Types, ClientOf<EntityType, WithHistory>>
  readonly ended: AbortSignal
}

export class World {
  readonly plan: Plan
  readonly clock = virtualClock()
  readonly broker
  readonly hosts = new Map<string, SimulatedHost>()
  readonly callers = new Map<string, Caller>()
  readonly catalogs = new Catalogs(SERVER_ID, STATE_PATH)
  readonly jobs: ClusterJobs
  /** The handles of the witness, in a world with a scheduler. */
  workflows: Workflows | undefined
  /** Calls of ports are as slow as the plan says. */
  hasSlowPorts = false
  /** The actor that ledgers tell, on a host without faults. */
  witness: Context | undefined
  readonly told: string[] = []
  /** By job: the inputs with which its promise has started. */
  readonly tokens = new Map<string, Set<string>>()
  /** The copies of the singleton in the order in which they have acted, and when one last did. */
  readonly copies: string[] = []
  actedMs = 0
  /** What no fault excuses: programs that gave up, and actors that crashed. */
  readonly failures: string[] = []
  /** The number of faults that have not ended, and of those that have begun. */
  faults = 0
  struck = 0
  /** The slow turns so far, and how long each takes now. */
  readonly slowTurns = { requests: 0, mail: 0, timers: 0 }
  slowTurnMs = 0
  /** The number of turns on an instance that never becomes healthy. */
  unhealthyTurns = 0
  readonly note: (host: string, what: string) => void
  readonly #versions = new Map<string, 1 | 2>()
  /** By node: how often it was updated or reverted. */
  readonly #updates = new Map<string, number>()
  readonly #busyClocks = new Map<string, BusyClock>()
  readonly #tried = new Set<string>()
  /** The hosts with a fault of their process. */
  readonly #busy = new Set<string>()
  readonly #awaitingTurn = new Map<string, Array<() => void>>()
  /** With the time until which they hold messages. */
  readonly #jams = new Map<Fault, number>()

  constructor(plan: Plan, trace: (line: string) => void) {
    const { clock } = this
    const draw = stream(plan.seed, 'latency')
    this.plan = plan
    this.jobs = new ClusterJobs(clock, plan.seed)
    this.note = (host, what) => trace(`${(clock.monotonic() / 1000).toFixed(3)} ${host} ${what}`)
    this.broker = memoryBroker({
      clock,
      latencyMs: (from, to) => {
        let heldMs = this.#busyClocks.get(from)?.leadMs ?? 0
        for (const [fault, untilMs] of this.#jams)
          if (crosses(fault, { from, to })) heldMs = Math.max(heldMs, untilMs - clock.monotonic())
        return heldMs + plan.latencyMs * (0.5 + draw.next())
      },
    })
    for (const name of [...plan.nodes, ...plan.clients, ...plan.schedulers, WITNESS])
      this.#add(name).start()
  }

  /** Begins a fault of the plan at its time, counted from now. */
  schedule(fault: Fault): void {
    const { clock } = this
    let hasBegun = false
    const begin = () => {
      if (hasBegun) return
      hasBegun = true
      void this.#suffer(fault)
    }
    const { afterTurnMs, host } = fault
    this.faults++
    clock.setTimeout(() => {
      if (afterTurnMs === undefined) return begin()
      // A freeze can begin within the turn, and so before its commit has left.
      const isAtOnce = afterTurnMs === 0 && fault.type === 'freeze'
      const then = isAtOnce ? begin : () => void clock.setTimeout(begin, afterTurnMs)
      this.#awaitingTurn.set(host, [...(this.#awaitingTurn.get(host) ?? []), then])
      clock.setTimeout(begin, 2_000)
    }, fault.atMs)
  }

  async #suffer(fault: Fault): Promise<void> {
    const { type, host, others, forMs } = fault
    // An update must reach every node. Other faults of a busy host are left out.
    while (type === 'update' && this.#busy.has(host)) await this.sleep(500)
    if (!this.#busy.has(host)) {
      this.struck++
      this.note(host, `FAULT ${type} for ${forMs} ms, others ${others}`)
      const end = this.#disturb(fault) ?? (await this.#interrupt(fault))
      await this.sleep(forMs)
      this.note(host, `FAULT ${type} ends`)
      end()
    }
    this.faults--
  }

  /** Begins a fault that leaves the process alone, and returns the function that ends it. */
  #disturb(fault: Fault): (() => void) | undefined {
    const { broker } = this
    const { type, host, others, forMs } = fault
    const removing = (rule: { remove(): void }) => () => rule.remove()
    const draw = stream(this.plan.seed, type, fault.atMs)
    const sometimes = (passing: Passing) => crosses(fault, passing) && draw.int(5) === 0
    const owner = type === 'broker' ? undefined : host
    switch (type) {
      case 'isolate':
        return removing(broker.isolate(host))
      case 'cut':
        return removing(broker.drop((passing) => crosses(fault, passing)))
      case 'route':
        return removing(broker.sever([host], others))
      case 'lose':
        return removing(broker.drop(sometimes))
      case 'delay':
        return removing(broker.delay(sometimes, Math.min(forMs, 2_000)))
      case 'jam':
        this.#jams.set(fault, this.clock.monotonic() + forMs)
        return () => this.#jams.delete(fault)
      case 'broker':
      case 'disconnect':
        broker.disconnect(owner)
        return () => broker.reconnect(owner)
      case 'stall':
        this.hosts.get(host)!.stall(forMs)
        return () => {}
      default:
        return undefined
    }
  }

  /** The same for a fault of the process. */
  async #interrupt({ type, host: name }: Fault): Promise<() => void> {
    const host = this.hosts.get(name)!
    this.#busy.add(name)
    if (type === 'freeze') host.clock.pause()
    else if (type === 'kill' || type === 'crash' || type === 'wipe') host[type]()
    else await this.#stop(host)
    return () => {
      this.#busy.delete(name)
      if (type === 'update') {
        this.#versions.set(name, this.#versions.get(name) === 2 ? 1 : 2)
        this.#updates.set(name, (this.#updates.get(name) ?? 0) + 1)
        this.note(name, `has version ${this.#versions.get(name)}`)
      }
      host.clock.resume()
      host.start()
    }
  }

  async #stop(host: SimulatedHost): Promise<void> {
    const { node } = host
    await Promise.race([host.stop(), this.sleep(GRACE_MS)])
    node?.crash()
    host.kill()
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.clock.setTimeout(resolve, ms))
  }

  #add(name: string): SimulatedHost {
    const { plan, clock, broker } = this
    const disk = stream(plan.seed, 'disk', name)
    const ioMs = () => (this.hasSlowPorts ? plan.ioMs : Math.min(plan.ioMs, healthyIoMs))
    const host: SimulatedHost = new SimulatedHost({
      name,
      seed: plan.seed,
      clock,
      broker,
      ...plan.clocks.get(name),
      log: {
        write: (level, message, fields = {}) => {
          const { stack, ...shown } = fields
          this.note(name, `${level}: ${message} ${JSON.stringify(shown)}`)
          if (stack !== undefined && !/^CallError|on purpose/.test(String(stack)))
            this.failures.push(`${name}: ${message}\n${stack}`)
        },
      },
      restartMs: 1_000,
      commitMs: () => plan.commitMs * disk.next(),
      diskMs: () => 0,
      ioMs: plan.ioMs > 0 ? ioMs : undefined,
      arrived: (_subject, data) => data,
      program: () => this.#program(host),
      onLife: () => this.note(name, 'starts'),
      onEvent: (_host, what) => {
        this.note(name, what)
        // A node cannot start without its broker.
        if (!what.includes('cut off')) this.failures.push(`${name} ${what}`)
      },
    })
    this.hosts.set(name, host)
    if (plan.overload) this.#busyClocks.set(name, new BusyClock(host.clock, clock))
    return host
  }

  /** Does what a scheduler and an agent do for an instance that starts. Returns whether it never becomes healthy. */
  #putOnTrial({ name, clock, disk, ports }: SimulatedHost, version: number): boolean {
    const updates = this.#updates.get(name) ?? 0
    const isUnhealthy = name === this.plan.unhealthy && updates === 1
    const sandbox = `/sandbox-${updates}`
    const env = { MESOS_SANDBOX: sandbox, [STATE_NODES]: this.plan.nodes.join(), [ON_TRIAL]: '1' }
    Object.assign(ports.host, { env: () => (version === 2 ? env : {}) })
    if (version === 2 && !isUnhealthy)
      clock.setTimeout(
        () => void disk.makeDirectory(`${sandbox}/${HEALTHY_MARK}`).catch(() => {}),
        HEALTHY_MS,
      )
    return isUnhealthy
  }

  #program(host: SimulatedHost): ChildSpec[] {
    const { name, clock } = host
    const { replicas, nodes, callers, idleMs, activeBytes, variablesMax } = this.plan
    if (name === SCHEDULER) return [running('books', (cx) => this.jobs.books.serve(cx))]
    const version = this.#versions.get(name) ?? 1
    const limits = { idleMs, activeBytes, ...(version === 1 && variablesMax && { variablesMax }) }
    // The large worlds are there for compaction by size.
    const purging = this.plan.ioMs > 0 && this.plan.kind !== 'large' ? { purgeMs: PURGE_MS } : {}
    const isUnhealthy = this.plan.unhealthy !== undefined && this.#putOnTrial(host, version)
    const outside: Outside = {
      clock,
      work: (kind) => {
        this.slowTurns[kind]++
        if (this.slowTurnMs > 0) this.#busyClocks.get(name)?.spend(this.slowTurnMs)
      },
      turn: () => {
        if (isUnhealthy) this.unhealthyTurns++
        for (const begin of this.#awaitingTurn.get(name)?.splice(0) ?? []) begin()
      },
      succeeds: (op) => this.#tried.has(op) || !this.#tried.add(op),
      invoked: (op, token) => this.tokens.set(op, (this.tokens.get(op) ?? new Set()).add(token)),
    }
    const types = typesOf(
      version,
      outside,
      this.plan.messageAttemptsMax,
      defined({
        runningMax: this.plan.runningMax[version - 1],
        attemptsPerSecondMax: this.plan.attemptsPerSecondMax[version - 1],
      }),
    )
    const workflows = this.plan.schedulers.map(() => workflowType(version, outside.turn))
    const caller = running('caller', (cx) => {
      if (name === WITNESS) this.workflows = workflows[0] && (entitiesOf(cx, workflows[0]) as never)
      const handles = Object.entries(types).map(([label, type]) => [
        label,
        entitiesOf(cx, type as Types['job']),
      ])
      cx.job((ended) => {
        this.callers.set(name, { host: name, entities: Object.fromEntries(handles), ended })
        return new Promise(() => {})
      })
    })
    if (name === WITNESS)
      return [witness(this.told), caller, running('asker', (cx) => (this.witness = cx))]
    const hosted = [
      entities([...Object.values(types), ...workflows], {
        replicas,
        path: STATE_PATH,
        ...limits,
        ...purging,
      }),
      singleton(running('one', (cx) => this.#act(`${name} ${cx.newId()}`, cx))),
    ]
    return [...(nodes.includes(name) ? hosted : []), ...(callers.includes(name) ? [caller] : [])]
  }

  #act(copy: string, cx: Context): void {
    if (this.copies.at(-1) !== copy) this.copies.push(copy)
    this.actedMs = this.clock.monotonic()
    cx.after('act', ACT_MS, () => this.#act(copy, cx))
  }
}

/** A fault of the network strikes what its host sends, what it receives, or both. */
function crosses({ host, others, atMs }: Fault, { from, to = '' }: Pick<Passing, 'from' | 'to'>) {
  const way = atMs % 3
  return (
    (way !== 0 && from === host && others.includes(to)) ||
    (way !== 1 && to === host && others.includes(from))
  )
}
