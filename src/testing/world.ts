/**
 * A world: nodes with in-memory ports that share a virtual clock and an in-memory broker. Its seed
 * determines all randomness, so a test always runs the same way. It waits for real time only while
 * an actor's own promise does real work.
 *
 * @example
 * const w = world()
 * const node = await w.start('a', { children: [counter()] })
 * const probe = await w.probe(node)
 * const outcome = await probe.ask(pid('counter', 'a'), Increment, { by: 2 })
 * await w.stop()
 */
import type { Message, Payload, Reply } from '../../protocol/schemas/message.ts'
import {
  type MemoryPorts,
  type MemoryPortsOptions,
  memoryPorts,
  type Seed,
  type VirtualClock,
  virtualClock,
} from '../adapters/index.ts'
import {
  type MemoryBroker,
  type MemoryBrokerOptions,
  memoryBroker,
} from '../adapters/memory/memory-broker.ts'
import type { LogLine } from '../adapters/memory/memory-log.ts'
import { realWork } from '../adapters/memory/real-work.ts'
import { defined } from '../base/defined.ts'
import type { Behaviour, Context, Outcome } from '../runtime/index.ts'
import { type Node, type NodeOptions, type Pid, pid, startNode } from '../runtime/index.ts'
import { TestBooks, type TestScheduler } from './scheduler.ts'

export interface WorldOptions {
  /** Determines all randomness. Default 1. */
  readonly seed?: Seed
  readonly broker?: Partial<Omit<MemoryBrokerOptions, 'clock'>>
  /** Whether `advance` and `run` leave out the heartbeats and checks of long idle spans. Default true. */
  readonly skipsIdleTime?: boolean
  /**
   * Lets calls to disks, stores, processes and sockets take time, so that they overlap and end in
   * any order. Each step of a call takes at most this long. Default 0: they return at once.
   */
  readonly ioMs?: number
}

export type WorldNodeOptions = Partial<Omit<NodeOptions, 'name'>> & {
  /** Describes its host. Only the first node there can set it. */
  readonly host?: MemoryPortsOptions['host']
}

/** A message that a probe received. */
export interface Received {
  /** The message's name; `@exit` and `@down` for notices. */
  readonly type: string
  readonly body: unknown
  readonly from: Pid
}

/** An actor that the test controls. It records all messages and traps exits. */
export interface Probe {
  readonly pid: Pid
  readonly received: Received[]
  /** Answers to requests, by message name. Other requests stay unanswered. */
  readonly answers: Map<string, object>
  /** Removes and returns the messages received so far, or only the ones with a given name. */
  take(type?: string): Received[]
  /** Runs a function as a turn of the probe and settles. */
  turn<T>(run: (cx: Context) => T): Promise<T>
  send<M extends Message>(to: Pid, message: M, body: Payload<M>): Promise<void>
  /** Sends a request and advances the clock until it has ended. Fails after `limitMs` (default 60,000). */
  ask<M extends Message>(
    to: Pid,
    message: M,
    body: Payload<M>,
    options?: { readonly timeoutMs?: number; readonly limitMs?: number },
  ): Promise<Outcome<Reply<M>>>
}

export interface World {
  readonly clock: VirtualClock
  readonly broker: MemoryBroker
  /** The ports of the host `name`, created at the first call. They outlive its nodes. */
  ports(name: string): MemoryPorts
  /** Starts a node and settles. After `crash`, the same name starts again on the same host. */
  start(name: string, options?: WorldNodeOptions): Promise<Node>
  /** Kills a node's process. Others only notice its silence. */
  crash(node: Node): Promise<void>
  /** Adds a probe under the node's root. */
  probe(node: Node, id?: string): Promise<Probe>
  /** Starts a node `scheduler` that takes the jobs of `fromJob`, and lets the test end their runs. */
  scheduler(): Promise<TestScheduler>
  advance(ms: number): Promise<void>
  settle(): Promise<void>
  /** Advances the clock until the condition holds. Fails after `limitMs` (default 60,000). */
  until(condition: () => boolean, limitMs?: number): Promise<void>
  /** Advances the clock until the promise has settled, and returns its result. */
  run<T>(promise: Promise<T>, limitMs?: number): Promise<T>
  /** Warnings and errors in the log of a node's host. */
  troubles(name: string): readonly LogLine[]
  /** Stops all running nodes. Fails if an actor, a timer or a deferred turn is left. */
  stop(): Promise<void>
}

export function world(options: WorldOptions = {}): World {
  const seed = options.seed ?? 1
  const clock = virtualClock({
    skipsIdleTime: options.skipsIdleTime ?? true,
    realWork,
  })
  const broker = memoryBroker({ ...options.broker, clock })
  const hosts = new Map<string, MemoryPorts>()
  const running = new Set<Node>()
  let probes = 0
  /** What a test has waited for in vain is often explained in a log, which nobody sees. */
  const withLastTrouble = (error: unknown): never => {
    const lines = [...hosts.keys()].flatMap((name) =>
      self
        .troubles(name)
        .slice(-1)
        .map(({ message }) => `\n${name} has logged: ${message}`),
    )
    if (error instanceof Error) error.message += lines.join('')
    throw error
  }

  const self: World = {
    clock,
    broker,
    ports: (name) => hostOf(name),
    async start(name, { host, ports, ...rest } = {}) {
      const node = await self.run(startNode({ ...rest, name, ports: ports ?? hostOf(name, host) }))
      running.add(node)
      await clock.settle()
      return node
    },
    async crash(node) {
      node.crash()
      running.delete(node)
      hosts.get(node.name)?.endProcess()
      await clock.settle()
    },
    async probe(node, id = `probe-${++probes}`) {
      const probe = new ProbeActor(self, node, id)
      await clock.settle()
      if (!probe.started) throw new Error(`the probe ${id} did not start`)
      return probe
    },
    async scheduler() {
      const books = new TestBooks(() => clock.now(), self)
      const node = await self.start('scheduler')
      await (await self.probe(node)).turn((cx) => books.serve(cx))
      return { node, runs: books.runs, next: (limitMs) => books.next(limitMs) }
    },
    advance: (ms) => clock.advance(ms),
    settle: () => clock.settle(),
    until: (condition, limitMs = 60_000) =>
      clock.advanceUntil(condition, limitMs).catch(withLastTrouble),
    async run(promise, limitMs = 60_000) {
      let settled = false
      const note = () => {
        settled = true
      }
      promise.then(note, note)
      await clock.advanceUntil(() => settled, limitMs, true).catch(withLastTrouble)
      return promise
    },
    troubles: (name) =>
      hostOf(name).log.lines.filter(({ level }) => ['warn', 'error', 'fatal'].includes(level)),
    async stop() {
      for (const node of running) {
        await self.run(node.stop())
        const left = [...node.cells()].map(({ id }) => id)
        if (left.length > 0) throw new Error(`actors left on ${node.name}: ${left.join(', ')}`)
      }
      running.clear()
      // A stopped actor does not wait for its store to close.
      await self.until(() => [...hosts.values()].every(({ timing }) => !timing.isBusy))
      const { timers, deferred } = clock.pending()
      if (timers + deferred > 0)
        throw new Error(`left on the clock: ${timers} timers, ${deferred} deferred turns`)
    },
  }

  function hostOf(name: string, host?: MemoryPortsOptions['host']): MemoryPorts {
    const known = hosts.get(name)
    if (known !== undefined) return known
    const ports = memoryPorts(defined({ clock, seed, broker, name, host, ioMs: options.ioMs }))
    hosts.set(name, ports)
    return ports
  }

  return self
}

interface ProbeArgs {
  readonly probe: ProbeActor
}

class ProbeActor implements Probe {
  readonly pid: Pid
  readonly received: Received[] = []
  readonly answers = new Map<string, object>()
  started = false
  readonly #world: World
  readonly #node: Node
  #cx: Context | undefined

  constructor(world: World, node: Node, id: string) {
    this.#world = world
    this.#node = node
    const root = node.cell('root')
    if (root === undefined) throw new Error(`${node.name} has no root: it is not running`)
    this.pid = pid(id, node.name)
    // Unsupervised, so that it never restarts. It stops with the root.
    node.call(root, () => root.spawn({ id, behaviour: probeBehaviour, args: { probe: this } }))
  }

  begin(cx: Context): void {
    this.#cx = cx
    this.started = true
  }

  receive(one: Received): void {
    this.received.push(one)
    const answer = this.answers.get(one.type)
    if (answer !== undefined) this.#cx?.reply(answer)
  }

  take(type?: string): Received[] {
    const taken = this.received.filter((one) => type === undefined || one.type === type)
    const left = this.received.filter((one) => !taken.includes(one))
    this.received.length = 0
    this.received.push(...left)
    return taken
  }

  async turn<T>(run: (cx: Context) => T): Promise<T> {
    const cx = this.#cx as Context
    const cell = this.#node.registry.find(cx.self)
    if (cell === undefined) throw new Error(`the probe ${cx.id} is dead`)
    let result: { readonly value: T } | undefined
    this.#node.call(cell, () => {
      result = { value: run(cx) }
    })
    await this.#world.settle()
    if (result === undefined) throw new Error(`the turn of probe ${cx.id} did not run or threw`)
    return result.value
  }

  async send<M extends Message>(to: Pid, message: M, body: Payload<M>): Promise<void> {
    await this.turn((cx) => cx.send(to, message, body))
  }

  async ask<M extends Message>(
    to: Pid,
    message: M,
    body: Payload<M>,
    { limitMs, ...options }: { readonly timeoutMs?: number; readonly limitMs?: number } = {},
  ): Promise<Outcome<Reply<M>>> {
    let outcome: Outcome<Reply<M>> | undefined
    await this.turn((cx) =>
      cx.ask(to, message, body, options, (ended) => {
        outcome = ended
      }),
    )
    await this.#world.until(() => outcome !== undefined, limitMs)
    return outcome as Outcome<Reply<M>>
  }
}

/** Records all messages, and runs the turns of the test. */
const probeBehaviour: Behaviour<ProbeArgs> = {
  label: 'probe',
  traps: true,
  graceful: false,
  terminate: undefined,
  logic: {
    getInitialSnapshot(_scope, { cx, args }) {
      args.probe.begin(cx)
      return { status: 'active', output: undefined, error: undefined, probe: args.probe }
    },
    transition(snapshot, { type, body, from }: Received) {
      if (type === '@call') (body as () => void)()
      else (snapshot.probe as ProbeActor).receive({ type, body, from })
      return snapshot
    },
    getPersistedSnapshot: (snapshot) => snapshot,
  },
}
