/**
 * An operator who adds and removes masters, in the logs of the registry and of the registers. Like the
 * command, it repeats each request until the change is complete. Several changes may be under way.
 */
import { ChangeMembers } from '../../protocol/log/index.ts'
import { type ChildSpec, type Context, child, pid, table } from '../../src/runtime/index.ts'
import type { Cluster } from './cluster.ts'
import type { SimulatedHost } from './host.ts'
import { readMetadata } from './log-disk.ts'
import { type LogId, logPaths } from './log-rules.ts'
import { ensembleOf } from './member-rules.ts'
import { isInCore } from './views.ts'

export const changersHost = 'members-operator'
const pauseMs = 250
const timeoutMs = 10_000

interface Request {
  readonly log: LogId
  readonly change: 'add' | 'remove'
  readonly node: string
  isAsking: boolean
}

export class MemberChanges {
  readonly #cluster: () => Cluster
  readonly #open = new Set<Request>()
  /** Masters that were started anew with `join`. */
  readonly renewed = new Set<string>()

  constructor(cluster: () => Cluster) {
    this.#cluster = cluster
  }

  get isDone(): boolean {
    return this.#open.size === 0
  }

  /** Removes a member, or adds another master. Returns the function that gives up. */
  begin(host: SimulatedHost): () => void {
    const cluster = this.#cluster()
    const logs = logIdsOf(cluster)
    const isMember = logs.some((log) => ensembleOf(cluster, log).replicas.includes(host.name))
    if (!isMember) this.#renew(host)
    const change = isMember ? 'remove' : 'add'
    const requests = logs.map((log): Request => ({ log, change, node: host.name, isAsking: false }))
    for (const request of requests) this.#open.add(request)
    return () => {
      for (const request of requests) this.#open.delete(request)
    }
  }

  /** After the faults, one more change must come to an end. */
  beginLast(): void {
    const cluster = this.#cluster()
    const host = cluster.masters.findLast((each) => isInCore(cluster, each))
    if (cluster.plan.first !== undefined && host !== undefined) this.begin(host)
  }

  /** For a log by itself. Returns a function that asks again after a refusal, and tells when it is done. */
  removeOne(): () => boolean {
    const cluster = this.#cluster()
    const { version, replicas } = ensembleOf(cluster, 'state-log')
    return () => {
      if (!this.isDone) return false
      if (ensembleOf(cluster, 'state-log').version > version) return true
      this.begin(cluster.hosts.get(replicas.at(-1)!)!)
      return false
    }
  }

  /** Gives a removed master an empty disk, once a quorum of the others knows of its removal. */
  #renew(host: SimulatedHost): void {
    const cluster = this.#cluster()
    const stored = (of: SimulatedHost, log: LogId) =>
      readMetadata(of.storage.contents(logPaths[log]))
    const isKnown = (log: LogId) => {
      const { version, replicas, quorum } = ensembleOf(cluster, log)
      const members = cluster.masters.filter(({ name }) => replicas.includes(name))
      return (
        members.filter((each) => stored(each, log)?.ensemble?.version === version).length >= quorum
      )
    }
    const hasLeft = (log: LogId) => stored(host, log)?.status === 'REMOVED' && isKnown(log)
    if (!host.isUp || !logIdsOf(cluster).every(hasLeft)) return
    cluster.mark('a removed master returns with an empty disk')
    this.renewed.add(host.name)
    host.wipe()
    host.start()
  }

  program(): readonly ChildSpec[] {
    return [child({ id: 'operator', behaviour, args: this })]
  }

  /** Takes the next step of each change, now and periodically. */
  ask(cx: Context): void {
    cx.after('next', pauseMs, () => this.ask(cx))
    const cluster = this.#cluster()
    for (const request of this.#open) {
      const { log, change, node } = request
      if (request.isAsking) continue
      request.isAsking = true
      const { replicas } = ensembleOf(cluster, log)
      const to = pid(log, replicas[cx.random.int(replicas.length)] as string)
      cx.ask(to, ChangeMembers, { change, node }, { timeoutMs }, (outcome) => {
        request.isAsking = false
        if (outcome.ok ? outcome.value.waiting !== undefined : outcome.error.code !== 'CONFLICT')
          return
        cluster.mark(`a request to ${change} a member is ${outcome.ok ? 'complete' : 'refused'}`)
        this.#open.delete(request)
      })
    }
  }
}

function logIdsOf({ plan, registers }: Cluster): LogId[] {
  if (plan.logOnly !== undefined) return ['state-log']
  return registers.clients.length > 0 ? ['log', 'state-log'] : ['log']
}

const behaviour = table<undefined, readonly [], MemberChanges>({
  label: 'operator of members',
  messages: [],
  init(changes, cx) {
    changes.ask(cx)
    return undefined
  },
  handlers: {},
})
