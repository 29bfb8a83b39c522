/**
 * The logins of running tasks, and the servers whose brokers accept them (protocol/access/task-logins.ts).
 * Each login is stored in the record of its task, so a new leader has the same list.
 */

import {
  type LoginsRevision,
  loginsHoldMs,
  type TaskLogin,
  validateLoginsCall,
} from '../../../protocol/access/task-logins.ts'
import { decode, encode } from '../../../protocol/encoding/codec.ts'
import { errorReply } from '../../../protocol/errors.ts'
import { subjects } from '../../../protocol/subjects.ts'
import { leaseMs } from '../../../protocol/work/logins.ts'
import type { Context } from '../../../src/runtime/index.ts'
import type { Issuer } from '../../../src/security/broker/task-logins.ts'
import { Counts } from '../core/counts.ts'
import { invalid } from '../core/reasons.ts'
import type { TaskRecord } from '../core/task-records.ts'

/**
 * `none`: the brokers need no login. `issued`: the servers of `meseta init` follow the list.
 * `unavailable`: the brokers need one, and nothing changes their files.
 */
export type LoginMode = 'none' | 'issued' | 'unavailable'

interface Server {
  /** The number of the list that its broker has; -1 for one of another leader. */
  loaded: number
  /** Monotonic. */
  askedMs: number
  /** The subject for the answer that it waits for. */
  reply: string | undefined
}

interface Issued {
  readonly login: TaskLogin
  readonly credentials: string
}

interface Lease {
  /** Undefined until its holder has asked this leader. */
  own: Issued | undefined
  /** The logins that earlier leaders have issued for it. Its programs are still connected with them. */
  former: readonly TaskLogin[]
}

interface Launch {
  readonly revision: number
  /** Monotonic. */
  readonly sinceMs: number
  readonly settle: (isAccepted: boolean) => void
}

/** A server that has not asked for this long is gone. */
const SILENCE_MS = 2 * loginsHoldMs
/** How long a launch waits for all brokers. After that one is enough, because clients try each. */
const ALL_BROKERS_MS = 3000
const ANY_BROKER_MS = 20_000
const CHECK_MS = 500
/** How long a lease waits until the scheduler has heard a server and the master. */
const ISSUER_MS = 5000

/** A program that stays connected through more changes of the leader logs in again. */
const FORMER_LOGINS_MAX = 8

/** For the state of a service or job. */
export function loginsState(tasks: readonly TaskRecord[]): { readonly logins?: number } {
  const logins = tasks.filter(({ login }) => login !== undefined).length
  return logins > 0 ? { logins } : {}
}

export class Logins {
  readonly mode: LoginMode
  readonly countByRole = new Counts()

  /** Undefined until a server has asked. */
  issuer: Issuer | undefined
  readonly #cx: Context
  readonly #leader: string
  /** By task id. */
  readonly #tasks = new Map<string, { readonly task: TaskRecord; readonly login: TaskLogin }>()
  /** By id. They are not stored: a new leader learns them from the servers. */
  readonly #leases = new Map<string, Lease>()
  readonly #servers = new Map<string, Server>()
  #launches: Launch[] = []
  #revision = 0

  constructor(cx: Context, mode: LoginMode) {
    this.#cx = cx
    this.#leader = mode === 'issued' ? cx.newId() : ''
    this.mode = mode
  }

  /** Does nothing for a task without a login. */
  add(task: TaskRecord): void {
    const { task_id, login } = task
    const isReplaced = task.ending === true && task.state === 'unreachable'
    if (!login || isReplaced || this.#tasks.has(task_id)) return
    this.#tasks.set(task_id, { task, login })
    this.#changed(login.role, 1)
  }

  /** @param afterMs time for the task to stop, in case its end is never reported */
  end(taskId: string, afterMs = 0): void {
    const { login } = this.#tasks.get(taskId) ?? {}
    if (login === undefined) return
    if (afterMs > 0) {
      this.#cx.after(`login ${taskId}`, afterMs, () => this.end(taskId))
      return
    }
    this.#tasks.delete(taskId)
    this.#changed(login.role, -1)
  }

  /** Undefined if it has ended, or is from before a replacement of the keys. */
  leaseOf(id: string): Issued | undefined {
    const { own } = this.#leases.get(id) ?? {}
    return own?.login.issuer === this.issuer?.issuer ? own : undefined
  }

  /** Whether it counts toward the limit of its role already. */
  hasLease(id: string): boolean {
    return this.#leases.has(id)
  }

  /** Starts or extends a lease. */
  lease(id: string, issued: Issued): void {
    const { role } = issued.login
    const lease = this.#leases.getOrInsertComputed(id, () => this.#begin(id, role))
    if (lease.own !== issued) this.#changed(role, 0)
    lease.own = issued
    this.#extend(id, role)
  }

  /** Calls `then` as soon as logins can be issued, or with undefined when it has waited too long. */
  whenIssuing(then: (issuer: Issuer | undefined) => void, leftMs = ISSUER_MS): void {
    const { issuer } = this
    const again = () => this.whenIssuing(then, leftMs - CHECK_MS)
    if (issuer !== undefined || leftMs <= 0) then(issuer)
    else this.#cx.after(`issuer ${this.#cx.newId()}`, CHECK_MS, again)
  }

  /** Calls `settle` when the brokers accept all logins so far, or when it has waited too long. */
  whenAccepted(settle: (isAccepted: boolean) => void): void {
    this.#launches.push({ revision: this.#revision, sinceMs: this.#cx.monotonic(), settle })
    this.#settleLaunches()
  }

  /**
   * Answers servers until the scheduler's actor ends.
   * @param onIssuer gets the tasks whose logins are from before a replacement of the keys
   */
  serve(onIssuer: (outdated: readonly TaskRecord[]) => void): void {
    if (this.mode !== 'issued') return
    const cx = this.#cx
    cx.subscribe(subjects(cx.cluster).workLogins, ({ data, reply }) => {
      if (reply === undefined) return
      const decoded = decode(data)
      const call = decoded.ok ? validateLoginsCall(decoded.value.value) : undefined
      if (!call?.ok) {
        const problem = call?.error ?? invalid('cannot be decoded')
        return cx.publish(reply, encode(errorReply(problem)))
      }
      const { server: id, issuer, certificate, loaded, leased = [] } = call.value.get_task_logins
      const isFirst = this.issuer === undefined
      this.issuer = { cluster: cx.cluster, issuer, certificate }
      const outdated = [...this.#tasks.values()].filter(({ login }) => login.issuer !== issuer)
      if (isFirst || outdated.length > 0) onIssuer(outdated.map(({ task }) => task))
      const number = loaded?.leader === this.#leader ? loaded.number : -1
      if (number === -1) for (const login of leased) this.#takeOver(login)
      const server = { loaded: number, askedMs: cx.monotonic(), reply }
      this.#servers.set(id, server)
      if (number === this.#revision)
        cx.after(`logins ${id}`, loginsHoldMs, () => this.#answer(server))
      else this.#answer(server)
      this.#settleLaunches()
    })
  }

  #begin(id: string, role: string): Lease {
    this.#changed(role, 1)
    this.#extend(id, role)
    return { own: undefined, former: [] }
  }

  #extend(id: string, role: string): void {
    this.#cx.after(`lease ${id}`, leaseMs, () => {
      this.#leases.delete(id)
      this.#changed(role, -1)
    })
  }

  /** Without this, the brokers would cut the login's programs off until they have a new one. */
  #takeOver(login: TaskLogin): void {
    const { lease: id, role, key } = login
    if (id === undefined) return
    const lease = this.#leases.getOrInsertComputed(id, () => this.#begin(id, role))
    if ([lease.own?.login, ...lease.former].some((each) => each?.key === key)) return
    lease.former = [...lease.former, login].slice(-FORMER_LOGINS_MAX)
    this.#changed(role, 0)
  }

  #changed(role: string, by: number): void {
    this.countByRole.add(role, by)
    this.#revision++
    // The changes of one turn share a reload of the brokers.
    this.#cx.after('logins changed', 0, () => {
      for (const server of this.#servers.values()) this.#answer(server)
    })
  }

  #answer(server: Server): void {
    if (server.reply === undefined) return
    const revision: LoginsRevision = { leader: this.#leader, number: this.#revision }
    const logins = () => [
      ...[...this.#tasks.values()].map(({ login }) => login),
      ...[...this.#leases.values()].flatMap(({ own, former }) => former.concat(own?.login ?? [])),
    ]
    const answer = { revision, ...(server.loaded !== this.#revision && { logins: logins() }) }
    this.#cx.publish(server.reply, encode(answer))
    server.reply = undefined
  }

  #settleLaunches(): void {
    const nowMs = this.#cx.monotonic()
    for (const [id, { askedMs }] of this.#servers)
      if (nowMs - askedMs > SILENCE_MS) this.#servers.delete(id)
    const servers = [...this.#servers.values()]
    for (const launch of this.#launches.splice(0)) {
      const accepting = servers.filter(({ loaded }) => loaded >= launch.revision).length
      const waitedMs = nowMs - launch.sinceMs
      if (accepting > 0 && (accepting === servers.length || waitedMs >= ALL_BROKERS_MS))
        launch.settle(true)
      else if (waitedMs >= ANY_BROKER_MS) launch.settle(false)
      else this.#launches.push(launch)
    }
    if (this.#launches.length > 0)
      this.#cx.after('logins accepted', CHECK_MS, () => this.#settleLaunches())
  }
}
