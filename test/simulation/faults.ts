/** Carries out the faults of a plan. */
import { stream } from '../../src/adapters/index.ts'
import type { Clock, Random } from '../../src/runtime/ports.ts'
import type { Cluster } from './cluster.ts'
import { Violation } from './history.ts'
import type { SimulatedHost } from './host.ts'
import { setAgentBack, setBack } from './old-copies.ts'
import { type Fault, type HostFault, theLeader } from './plan.ts'
import { agentIdOf, agentStore, isServing, leaderOf } from './views.ts'

/** Where masters store their log replicas. */
const logStore = '/m/log'
/** How often a looping program dies: twenty times a minute. */
const loopMs = 3000
/** For one in this many failing stores, the next read fails instead of the next write. */
const unreadableOf = 4
/** Duration of a turn on a slow host, ms. */
const slowTurnMs = 50

/** Starts a fault, and returns the function that ends it. A fault without a target does nothing. */
export function begin(cluster: Cluster, fault: Fault): () => void {
  const { broker, air, clock, trace, mark } = cluster
  trace.note('node' in fault ? fault.node : '*', 'fault', JSON.stringify(fault))
  mark('fault')
  mark(`fault ${fault.type}`)
  switch (fault.type) {
    case 'broker':
      broker.disconnect()
      return () => broker.reconnect()
    case 'freeze':
      air.freeze(fault.forMs)
      return nothing
    case 'cut': {
      const cut = () => {
        const { remove } = broker.partition(fault.from, fault.to, { oneWay: true })
        return () => remove()
      }
      return fault.flapMs === undefined ? cut() : flap(clock, fault.flapMs, cut)
    }
    case 'jam':
      air.jam(fault.from, fault.to, fault.forMs)
      return nothing
    case 'route': {
      const route = broker.sever(fault.from, fault.to)
      return () => route.remove()
    }
    case 'server':
      for (const name of fault.clients) broker.disconnect(name)
      return () => {
        for (const name of fault.clients) broker.reconnect(name)
      }
    case 'members': {
      const host = targetOf(cluster, fault.node)
      return host === undefined ? nothing : cluster.members.begin(host)
    }
    case 'throw':
      throwIn(targetOf(cluster, fault.node), fault.actor)
      return nothing
    default:
      return strike(cluster, fault)
  }
}

const nothing = () => {}

/** There may be no leader, and a reduced plan may lack the host. */
function targetOf(cluster: Cluster, node: string): SimulatedHost | undefined {
  return node === theLeader ? leaderOf(cluster)?.host : cluster.hosts.get(node)
}

function strike(
  cluster: Cluster,
  { type, node, at, forMs, way = 'both' }: Fault & { readonly type: HostFault },
): () => void {
  const { broker, air, clock, plan } = cluster
  const host = targetOf(cluster, node)
  if (host === undefined) return nothing
  const { name } = host
  const revive = () => host.start()
  const random = () => stream(plan.seed, type, at)
  switch (type) {
    case 'kill':
    case 'crash':
      host[type]()
      return revive
    case 'loop':
      return flap(clock, loopMs, () => {
        host.kill()
        return revive
      })
    case 'wipe':
      cluster.operators.lose(agentIdOf(host))
      host.wipe()
      return revive
    case 'restore': {
      const backup = host.storage.backup()
      return () => {
        host.crash()
        if (cluster.masters.includes(host)) setBack(cluster, host, backup)
        else setAgentBack(cluster, host, backup)
        revive()
      }
    }
    case 'pause':
      host.clock.pause()
      return () => host.clock.resume()
    case 'slow':
      host.clock.slow(slowTurnMs)
      return () => host.clock.slow(0)
    case 'jump':
      host.clock.jump(at % 2 === 0 ? 3_600_000 : -3_600_000)
      return nothing
    case 'isolate': {
      const isolation = broker.isolate(name)
      return () => isolation.remove()
    }
    case 'clog':
      air.clog(name, forMs, way)
      return nothing
    case 'disconnect':
      broker.disconnect(name)
      return () => broker.reconnect(name)
    case 'storage':
      if (at % unreadableOf === 2) return misread(cluster, host, 'failNextRead', random(), revive)
      for (const path of [logStore, agentStore]) host.storage.failNextCommit(path)
      return nothing
    case 'full':
      host.setFull(true)
      return () => host.setFull(false)
    case 'stall':
      host.stall(forMs)
      return nothing
    case 'corrupt':
      return corrupt(cluster, host, random(), revive)
    case 'stale':
      return misread(cluster, host, 'readStale', random(), revive)
    case 'signal':
      signalSome(cluster, host, at)
      return nothing
  }
}

function throwIn(host: SimulatedHost | undefined, actor: string): void {
  const cell = host?.node?.cell(actor)
  if (cell === undefined) return
  host?.node?.call(cell, () => {
    throw new Error('the simulation makes this actor fail')
  })
}

/** Starts and ends something repeatedly. */
function flap(clock: Clock, everyMs: number, begin: () => () => void): () => void {
  let undo = begin()
  let isOn = true
  const turn = () => {
    if (isOn) undo()
    else undo = begin()
    isOn = !isOn
    timer = clock.setTimeout(turn, everyMs / 2)
  }
  let timer = clock.setTimeout(turn, everyMs / 2)
  return () => {
    clock.clearTimeout(timer)
    if (isOn) undo()
  }
}

/**
 * A replica may find a flipped bit at any read, and continues. An agent reads its whole store when
 * it starts, so it must report the damage and never run on this disk again.
 */
function corrupt(
  cluster: Cluster,
  host: SimulatedHost,
  random: Random,
  revive: () => void,
): () => void {
  if (cluster.masters.includes(host)) {
    host.storage.flipBit(logStore, random)
    return nothing
  }
  const agentId = agentIdOf(host)
  const { disks } = host
  host.kill()
  const isChanged = flipOnce(host, random)
  return () => {
    revive()
    if (!isChanged) return
    cluster.operators.repair(host.name, agentId, () => {
      if (isServing(host) && host.disks === disks)
        cluster.trouble ??= new Violation('T4', `${host.name} trusts a store that was changed`)
    })
  }
}

/** How many changes the store of an agent had after its latest flipped bit. */
const changesAtFlip = new WeakMap<SimulatedHost, number>()

/** Leaves a store alone that still has a flipped bit, because a second flip of that bit would mend it. */
function flipOnce(host: SimulatedHost, random: Random): boolean {
  const { storage } = host
  if (changesAtFlip.get(host) === storage.changes(agentStore)) return false
  if (!storage.flipBit(agentStore, random)) return false
  changesAtFlip.set(host, storage.changes(agentStore))
  return true
}

/**
 * A host fails to read its store, or reads previous values, when it starts; a replica also while it
 * runs. It must not rely on such values. The rules of the log check this for replicas, and
 * `checkStores` for agents.
 */
function misread(
  { masters }: Cluster,
  host: SimulatedHost,
  how: 'failNextRead' | 'readStale',
  random: Random,
  revive: () => void,
): () => void {
  const isReplica = masters.includes(host)
  host.storage[how](isReplica ? logStore : agentStore, random)
  if (isReplica && random.int(2) === 0) return nothing
  host.kill()
  return revive
}

/** Someone on the host, or the kernel when memory is short, kills one of the tasks. */
function signalSome({ plan }: Cluster, host: SimulatedHost, at: number): void {
  const running = host.processes.running()
  if (running.length === 0) return
  const chosen = running[stream(plan.seed, 'signal', at).int(running.length)]
  if (chosen !== undefined) host.processes.kill(chosen.pid, 'SIGKILL', true)
}
