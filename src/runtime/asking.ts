/** Requests to actors from ordinary code, as promises. One actor sends them. Guide: docs/develop/runtime.md. */
import { advice, type Details } from '../../protocol/errors.ts'
import type { Message, Payload, Reply } from '../../protocol/schemas/message.ts'
import { child, table } from './actor/behaviour.ts'
import type { ChildSpec, Context } from './actor/context.ts'
import { ASK_TIMEOUT_MS } from './actor/effects.ts'
import type { AskError, Outcome } from './actor/envelope.ts'
import { describe } from './actor/exit.ts'
import { CallError } from './call-error.ts'
import { GroupChanged, singletonGroup, watchGroup } from './groups/group.ts'
import { type Pid, parsePid, pid } from './pid.ts'
import type { Clock, TimerHandle } from './ports.ts'

const PENDING_MAX = 100_000
const GROUPS_MAX = 1000
/** A request without a receiver looks again after 1 ms, then after twice as long, up to this. */
const PAUSE_MS_MAX = 200

/** An actor, the next member of a group, or the `singleton` with this id. `service` defaults to the caller's own. */
export type Target =
  Pid | { readonly group: string } | { readonly singleton: string; readonly service?: string }

export interface RequestOptions {
  /** Default 5000. It includes the wait for a group's first member, or for a singleton. */
  readonly timeoutMs?: number | undefined
  /** Rejects the request with the signal's reason. The actor may still get it. */
  readonly signal?: AbortSignal | undefined
}

/** The actors of all nodes that can be reached. */
export interface Actors {
  /** Resolves with the answer. Rejects with a CallError: the refusal of the actor or of the runtime. */
  ask<M extends Message>(
    to: Target,
    message: M,
    body: Payload<M>,
    options?: RequestOptions,
  ): Promise<Reply<M>>
  /** For libraries such as `meseta/entities`: starts an actor that ends with these requests. */
  adopt(specOf: (cx: Context) => ChildSpec): void
  /** The service that was named when connecting, with its role. */
  readonly service?: string
}

/** For code that runs beside an actor, such as its HTTP server. Requests go through a child, and end with the actor. */
export function actorsOf(cx: Context): Actors {
  const asker = new Asker(cx.ports.clock)
  cx.spawn(asker.spec(`asker-${cx.newId().slice(0, 13)}`))
  return { ask: asker.ask, adopt: (specOf) => void cx.spawn(specOf(cx)) }
}

/** Sends a request that ends within this time. Returns a reason instead if it has no receiver yet. */
type Attempt<T> = (
  cx: Context,
  timeoutMs: number,
  then: (outcome: Outcome<T>) => void,
) => AskError | undefined

interface Watch {
  readonly watcher: Pid
  members: readonly Pid[]
  asked: number
  /** Why the watcher has ended. */
  failure?: string
}

const messages = [GroupChanged] as const

export class Asker implements Actors {
  readonly #clock: Clock
  /** Each ends one pending request. */
  readonly #pending = new Set<(error: unknown) => void>()
  /** By group, oldest first. */
  readonly #watches = new Map<string, Watch>()
  #cx: Context | undefined
  #isClosed = false

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** The actor that sends the requests. */
  spec(id: string): ChildSpec {
    return child({ id, behaviour: Asker.#behaviour, args: this, restart: 'temporary' })
  }

  static readonly #behaviour = table<Asker, typeof messages, Asker>({
    label: 'asker',
    messages,
    init(asker, cx) {
      asker.#cx = cx
      // Unlike `terminate`, the signal of a job also tells of a kill.
      cx.job((ended) => new Promise(() => ended.addEventListener('abort', () => asker.#close())))
      return asker
    },
    handlers: {
      GROUP_CHANGED(asker, { group, members }) {
        const watch = asker.#watches.get(group)
        if (watch !== undefined) watch.members = members
      },
    },
    exited(asker, { pid, reason }) {
      for (const watch of asker.#watches.values())
        if (watch.watcher === pid) watch.failure = reason.detail ?? describe(reason)
    },
  })

  readonly ask: Actors['ask'] = (to, message, body, options) =>
    this.#run(options, typeof to !== 'string', (cx, timeoutMs, then) => {
      const receiver = typeof to === 'string' ? to : this.#find(to, cx)
      if (typeof receiver !== 'string') return receiver
      // Ordinary code passes on what its clients have sent, and a node checks only the bodies from other nodes.
      const wrong = parsePid(receiver).node === cx.node ? message.check(body) : undefined
      if (wrong !== undefined) throw errorOf({ code: 'INVALID_MESSAGE', message: wrong })
      return void cx.ask(receiver, message, body, { timeoutMs }, then)
    })

  readonly adopt: Actors['adopt'] = (specOf) => {
    if (this.#isClosed || this.#cx === undefined) throw closed()
    this.#cx.spawn(specOf(this.#cx))
  }

  /** Sends a request on a raw subject, and resolves with the bytes of the answer. */
  request(subject: string, data: Uint8Array, options?: RequestOptions): Promise<Uint8Array> {
    return this.#run(
      options,
      false,
      (cx, timeoutMs, then) => void cx.request(subject, data, { timeoutMs }, then),
    )
  }

  #find(to: Exclude<Target, Pid>, cx: Context): Pid | AskError {
    if ('group' in to) {
      const watch = this.#watch(to.group, cx)
      const member = watch.members[watch.asked++ % watch.members.length]
      return member ?? { code: 'NO_ACTOR', message: `the group ${to.group} has no member` }
    }
    if (typeof to.singleton !== 'string')
      throw new TypeError('a request goes to a pid, a { group } or a { singleton }')
    const [oldest] = this.#watch(singletonGroup(cx, to.singleton, to.service), cx).members
    if (oldest !== undefined) return pid(to.singleton, parsePid(oldest).node)
    const where = to.service ? ` in ${to.service}` : '. If it belongs to another service, name that'
    return { code: 'NO_ACTOR', message: `no node has the singleton ${to.singleton}${where}` }
  }

  #watch(group: string, cx: Context): Watch {
    const watch = this.#watches.get(group) ?? {
      watcher: watchGroup(cx, group),
      members: [],
      asked: 0,
    }
    this.#watches.set(group, watch)
    if (watch.failure !== undefined) {
      this.#watches.delete(group)
      throw errorOf({ code: 'DENIED', message: watch.failure })
    }
    for (const [oldest, { watcher }] of this.#watches) {
      if (this.#watches.size <= GROUPS_MAX) break
      this.#watches.delete(oldest)
      cx.stop(watcher)
    }
    return watch
  }

  /** @param mayMove tries again after NO_ACTOR, which means that no actor has seen the request */
  #run<T>(options: RequestOptions | undefined, mayMove: boolean, attempt: Attempt<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const { timeoutMs = ASK_TIMEOUT_MS, signal } = options ?? {}
      if (!(timeoutMs >= 0)) throw new RangeError(`timeoutMs must be 0 or more, not ${timeoutMs}`)
      signal?.throwIfAborted()
      if (this.#isClosed) throw closed()
      if (this.#pending.size >= PENDING_MAX)
        throw errorOf({ code: 'MAILBOX_FULL', message: `${PENDING_MAX} requests are pending` })
      const clock = this.#clock
      const deadlineMs = clock.monotonic() + timeoutMs
      let timer: TimerHandle
      let pauseMs = 0.5
      const end = () => {
        this.#pending.delete(fail)
        signal?.removeEventListener('abort', abort)
        clock.clearTimeout(timer)
      }
      const fail = (error: unknown) => {
        end()
        reject(error)
      }
      const abort = () => fail(signal?.reason)
      const pause = (why: AskError) => {
        pauseMs = Math.min(2 * pauseMs, PAUSE_MS_MAX)
        const leftMs = Math.floor(deadlineMs - clock.monotonic() - pauseMs)
        if (leftMs <= 0) fail(errorOf(why))
        else timer = clock.setTimeout(() => send(leftMs), pauseMs)
      }
      const then = (outcome: Outcome<T>) => {
        if (!this.#pending.has(fail)) return
        if (outcome.ok) {
          end()
          resolve(outcome.value)
        } else if (mayMove && outcome.error.code === 'NO_ACTOR') pause(outcome.error)
        else fail(errorOf(outcome.error))
      }
      const send = (leftMs: number) => {
        try {
          const why = this.#cx === undefined ? closed() : attempt(this.#cx, leftMs, then)
          if (why !== undefined) pause(why)
        } catch (error) {
          fail(error)
        }
      }
      this.#pending.add(fail)
      signal?.addEventListener('abort', abort)
      send(timeoutMs)
    })
  }

  #close(): void {
    this.#isClosed = true
    for (const fail of this.#pending) fail(closed())
  }
}

function closed(): CallError {
  return errorOf({ code: 'CONNECTION_CLOSED', message: 'the connection is closed' })
}

function errorOf({ code, message, details }: AskError): CallError {
  // The catalogue's advice for NOT_ACCEPTED is meant for an agent that a master refuses.
  const next = code === 'NOT_ACCEPTED' ? '' : advice(code, details as Details)
  return new CallError(code, message, next, details)
}
