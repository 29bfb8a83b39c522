/**
 * A replicated log on nodes in memory, for tests: nodes crash, disks disappear or are modified, and
 * a client uses the log. Nodes are called a, b, c, ...
 */
import { type LogOptions, log } from '../../actors/log/index.ts'
import type { ReplicaState } from '../../actors/log/replica/state.ts'
import { Append, CatchUp, ChangeMembers, Elect, Positions, Read } from '../../protocol/log/index.ts'
import { type ChildSpec, type Node, pid, type StoreOperation } from '../../src/runtime/index.ts'
import { type Probe, type World, world } from './nodes.ts'
import { assert } from './suite.ts'

export const PATH = '/log'

export interface Cluster {
  readonly w: World
  readonly names: readonly string[]
  readonly nodes: Map<string, Node>
  probe(name: string): Promise<Probe>
  /** A node that is not among the first ones starts with `join`, unless `settings` say otherwise. */
  start(name: string, settings?: Partial<LogOptions>): Promise<void>
  crash(name: string): Promise<void>
  /** Crashes a node and removes its store. */
  wipe(name: string): Promise<void>
  /** Changes the stored data while the node is down. */
  tamper(name: string, operations: readonly StoreOperation[]): Promise<void>
  positions(name: string): Promise<{ status: string; begin: number; learned: number; end: number }>
  untilStatus(name: string, status: string): Promise<void>
}

export async function cluster(
  size: number,
  options: {
    readonly autoInitialize?: boolean
    readonly leaseMs?: number
    readonly seed?: number
    /** Other actors on a node. */
    readonly beside?: (node: string) => readonly ChildSpec[]
  } = {},
): Promise<Cluster> {
  const w = world({ seed: options.seed ?? 1 })
  const names = ['a', 'b', 'c', 'd', 'e'].slice(0, size)
  const nodes = new Map<string, Node>()
  const paths = new Map(names.map((name) => [name, PATH]))
  const c: Cluster = {
    w,
    names,
    nodes,
    async start(name, settings) {
      const { autoInitialize = true, leaseMs = 0 } = options
      const path = paths.get(name) ?? PATH
      paths.set(name, path)
      const join = !names.includes(name)
      const replica = log({
        path,
        node: name,
        replicas: names,
        join,
        autoInitialize,
        leaseMs,
        ...settings,
      })
      const children = [replica, ...(options.beside?.(name) ?? [])]
      nodes.set(name, await w.start(name, { children }))
    },
    probe: (name) => w.probe(nodes.get(name) as Node),
    async crash(name) {
      await w.crash(nodes.get(name) as Node)
      nodes.delete(name)
    },
    async wipe(name) {
      await c.crash(name)
      paths.set(name, `${paths.get(name)}-new`)
    },
    async tamper(name, operations) {
      const store = await w.ports(name).storage.open(paths.get(name) as string)
      await w.run(store.commit(operations))
      await store.close()
    },
    async positions(name) {
      const outcome = await (await c.probe(name)).ask(pid('log', name), Positions, {})
      return outcome.ok
        ? outcome.value
        : { status: outcome.error.code, begin: -1, learned: -1, end: -1 }
    },
    async untilStatus(name, status) {
      for (let i = 0; i < 100; i++) {
        if ((await c.positions(name)).status === status) return
        await w.advance(200)
      }
      throw new Error(`${name} is not ${status}: ${JSON.stringify(await c.positions(name))}`)
    },
  }
  for (const name of names) await c.start(name)
  if (options.autoInitialize !== false)
    for (const name of names) await c.untilStatus(name, 'VOTING')
  return c
}

export const bytes = (text: string) => new TextEncoder().encode(text)
export const text = (data: Uint8Array) => new TextDecoder().decode(data)

/** Elects the probe as the writer, with retries like a real owner. */
export async function elect(c: Cluster, probe: Probe, name: string): Promise<number> {
  for (let i = 0; i < 20; i++) {
    const outcome = await probe.ask(pid('log-writer', name), Elect, {}, { timeoutMs: 60_000 })
    if (outcome.ok) return outcome.value.epoch
    assert.is(outcome.error.code, 'LOG_NOT_ELECTED')
    await c.w.advance(150)
  }
  throw new Error(`${name} is never elected`)
}

export async function append(probe: Probe, name: string, epoch: number, what: string) {
  const options = { timeoutMs: 50_000 }
  return probe.ask(pid('log-writer', name), Append, { epoch, data: bytes(what) }, options)
}

/** Sends many appends in one turn. Resolves with their results in the same order. */
export async function appendAll(
  c: Cluster,
  probe: Probe,
  name: string,
  epoch: number,
  items: string[],
) {
  const positions: Array<number | string> = []
  let ended = 0
  await probe.turn((cx) => {
    for (const [i, item] of items.entries()) {
      const body = { epoch, data: bytes(item) }
      cx.ask(pid('log-writer', name), Append, body, { timeoutMs: 50_000 }, (outcome) => {
        positions[i] = outcome.ok ? outcome.value.position : outcome.error.code
        ended++
      })
    }
  })
  await c.w.until(() => ended === items.length)
  return positions
}

/** All entries that a node can read from the beginning, after catching up. */
export async function contents(c: Cluster, name: string): Promise<string[]> {
  const probe = await c.probe(name)
  const caught = await probe.ask(pid('log', name), CatchUp, {}, { timeoutMs: 50_000 })
  assert.ok(caught.ok, JSON.stringify(caught))
  const { begin, learned } = await c.positions(name)
  const entries: string[] = []
  for (let next = begin; next <= learned;) {
    const part = await probe.ask(pid('log', name), Read, { from: next, to: learned })
    if (!part.ok) throw new Error(part.error.message)
    entries.push(...part.value.entries.map(({ data }) => text(data)))
    next = part.value.next
  }
  return entries
}

/** Asks a member until the change is complete. Resolves with the members, or with the refusal. */
export async function changeMembers(
  c: Cluster,
  at: string,
  change: 'add' | 'remove',
  node: string,
) {
  const probe = await c.probe(at)
  let waiting: string | undefined
  for (let i = 0; i < 100; i++) {
    const outcome = await probe.ask(
      pid('log', at),
      ChangeMembers,
      { change, node },
      { timeoutMs: 20_000 },
    )
    if (!outcome.ok) return outcome.error.message
    waiting = outcome.value.waiting
    if (waiting === undefined) return outcome.value.ensemble.replicas.join(',')
    await c.w.advance(200)
  }
  throw new Error(`the change waits: ${waiting}`)
}

/** What an unsupervised replica knows of its own disk. */
export function generationOf(c: Cluster, name: string): number {
  return replicaOn(c, name)?.generations[name] ?? 0
}

/** How many changes of members a replica knows of. */
export function ensembleVersionOf(c: Cluster, name: string): number {
  return replicaOn(c, name)?.ensemble?.version ?? 0
}

export function replicaOn(c: Cluster, name: string): ReplicaState['replica'] | undefined {
  const snapshot = c.nodes.get(name)?.cell('log')?.snapshot as unknown as
    | { readonly context: { readonly state: ReplicaState } }
    | undefined
  return snapshot?.context.state.replica
}

export const numbered = (count: number, prefix = 'x') =>
  Array.from({ length: count }, (_, i) => `${prefix}${i}`)
