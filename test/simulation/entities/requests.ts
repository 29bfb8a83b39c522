/** The users of a world of entities: they draw requests, send them again with keys, and record what they see. */
import type { Message } from '../../../protocol/schemas/message.ts'
import { stream } from '../../../src/adapters/index.ts'
import { CallError } from '../../../src/runtime/index.ts'
import { pick } from '../chance.ts'
import { Pay, PURSES, purseRequests } from './money.ts'
import * as programs from './programs.ts'
import type { Caller, World } from './world.ts'

type Label = keyof programs.Types

export interface Request {
  readonly op: string
  readonly label: Label
  readonly id: string
  /** The name of a message, `state` or `remove`. */
  readonly type: string
  readonly isKeyed: boolean
  /** Places in the order of all calls and returns. */
  readonly call: number
  return: number
  /** Undefined while it is unknown. A refusal is its code, after an exclamation mark. */
  output: string | undefined
  /** A caller has given up on it, so it may take effect later, unless its key is kept. */
  isInDoubt: boolean
  /** What a further request with its key got. */
  echo?: string | undefined
}

const { Read, Swap, Claim, Take, Wait, Give, Watch, Add, Post, Remind, Throw, Start } = programs
const choices = {
  register: [Read, Read, 'state', Swap, Swap, Claim, Claim, 'remove'],
  lock: [Take, Take, Wait, Give, Give, Give, Watch],
  ledger: [Add, Add, Post, Post, Remind, Remind, Throw],
  job: [Start],
} as const
const labels = ['register', 'register', 'lock', 'lock', 'ledger', 'ledger', 'job'] as const

/** After these, the manual says, a request may or may not take effect. */
const uncertain = new Set(['TIMEOUT', 'CONNECTION_CLOSED'])
/** These say that the request has had no turn that counts. */
const unserved = new Set(['!NO_ACTOR', '!ENTITY_UNREADABLE', '!STATE_FULL'])
/** The search for a linearization doubles with each request without an answer. Beyond this, another id is used. */
const UNKNOWN_MAX = 7

export class Requests {
  readonly all: Request[] = []
  readonly open = new Set<Request>()
  readonly #world: World
  readonly #draw
  /** By label: the ids in use. */
  readonly #ids = { register: ['r0', 'r1'], lock: ['l0', 'l1'] }
  #events = 0

  constructor(world: World) {
    this.#world = world
    this.#draw = stream(world.plan.seed, 'requests')
  }

  /** Sends requests at the pace of the plan, for this long. */
  async run(forMs: number): Promise<void> {
    const draw = this.#draw
    const world = this.#world
    const untilMs = world.clock.monotonic() + forMs
    while (world.clock.monotonic() < untilMs) {
      await world.sleep(draw.int(3) === 0 ? 0 : 3 * world.plan.paceMs * draw.next())
      if (this.open.size >= 60) continue
      if (draw.int(3) === 0) this.#share()
      const label = pick(draw, labels)
      const isKeyed = draw.int(2) === 0
      const timeoutMs = pick(draw, [1_000, 5_000, 30_000, 30_000, 300_000])
      const message = pick<Message | string>(draw, choices[label])
      void this.send(label, this.#idOf(label), message, { isKeyed, timeoutMs })
    }
  }

  async send(
    label: Label,
    id: string,
    message: Message | string,
    { isKeyed = false, timeoutMs = 30_000, via = this.#world.plan.callers } = {},
  ): Promise<Request> {
    const draw = this.#draw
    const world = this.#world
    const op = `op${this.all.length}`
    const type = typeof message === 'string' ? message : message.name
    const request: Request = {
      op,
      label,
      id,
      type,
      isKeyed,
      call: ++this.#events,
      return: 0,
      output: undefined,
      isInDoubt: false,
    }
    const isDelayed = message === Remind || message === Start
    const body = { op, ...(isDelayed && { ms: draw.int(8_000), isFlaky: draw.int(5) === 0 }) }
    const attempt = async () => {
      let caller = this.#caller(via)
      for (; caller === undefined; caller = this.#caller(via)) await world.sleep(500)
      world.note(caller.host, `${op} ${type} ${label}/${id}${isKeyed ? ' with a key' : ''}`)
      const options = { timeoutMs, key: isKeyed ? op : undefined }
      const output = await outputOf(caller, request, message, body, options)
      world.note(caller.host, `${op} -> ${output ?? 'unknown'}`)
      request.isInDoubt ||= output === undefined
      return output
    }
    const untilServed = async () => {
      let output = await attempt()
      while (isKeyed && (output === undefined || unserved.has(output))) {
        await world.sleep(draw.int(500))
        output = await attempt()
      }
      return output
    }
    this.all.push(request)
    this.open.add(request)
    request.output = await untilServed()
    request.return = ++this.#events
    const isKept = isKeyed && type !== 'state' && !request.output?.startsWith('!')
    if (isKept && draw.int(3) === 0) request.echo = await untilServed()
    this.open.delete(request)
    return request
  }

  /** Pays, and changes the purses, for this long. */
  async moveMoney(forMs: number): Promise<void> {
    const draw = this.#draw
    const world = this.#world
    const untilMs = world.clock.monotonic() + forMs
    while (world.clock.monotonic() < untilMs) {
      await world.sleep(draw.int(600))
      if (this.open.size >= 60) continue
      if (draw.int(2) === 0) void this.send('mint', 'main', Pay)
      else void this.send('purse', pick(draw, PURSES), pick<Message | string>(draw, purseRequests))
    }
  }

  /** One client writes these registers, and another reads them. No write would stop its outdated copy. */
  #share(): void {
    const id = `r-${this.#draw.int(4)}`
    const isWrite = this.#draw.int(2) === 0
    const via = [this.#world.plan.clients[Number(!isWrite)]!]
    if ([...this.open].filter((each) => each.id === id && each.isKeyed === isWrite).length < 3)
      void this.send('register', id, isWrite ? Swap : Read, { isKeyed: isWrite, via })
  }

  #caller(names: readonly string[]): Caller | undefined {
    const { callers, hosts } = this.#world
    const able = names.filter((name) => {
      const { isUp, clock } = hosts.get(name)!
      return isUp && !clock.paused && callers.get(name)?.ended.aborted === false
    })
    return able.length === 0 ? undefined : callers.get(pick(this.#draw, able))
  }

  #idOf(label: keyof typeof choices): string {
    const fresh = `${label[0]}${this.all.length + 2}`
    if (label === 'job') return fresh
    if (label === 'ledger') return pick(this.#draw, programs.LEDGERS)
    const ids = this.#ids[label]
    const at = this.#draw.int(2)
    const unknown = this.all.filter(
      (each) => each.id === ids[at] && (each.output === undefined || mayFollow(each)),
    )
    if (unknown.length >= UNKNOWN_MAX) ids[at] = fresh
    return ids[at]!
  }
}

/** A refusal keeps no key, so an earlier request with that key may still take effect. */
export function mayFollow({ isInDoubt, output }: Request): boolean {
  return isInDoubt && output?.startsWith('!') === true
}

export function isServed({ output }: Request): boolean {
  return output !== undefined && !unserved.has(output)
}

export function unwrapped<T>(state: programs.Wrapped<T>): T {
  return (Object(state) as { former?: T }).former ?? (state as T)
}

async function outputOf(
  { entities, ended }: Caller,
  { label, id }: Request,
  message: Message | string,
  body: object,
  options: { readonly timeoutMs: number; readonly key: string | undefined },
): Promise<string | undefined> {
  const handle = entities[label].get(id)
  try {
    if (message === 'remove') return String(await handle.remove(options))
    if (typeof message !== 'string') return String(await handle.ask(message, body, options))
    return unwrapped((await handle.state(options)) as { value: string } | undefined)?.value ?? ''
  } catch (error) {
    if (!(error instanceof CallError)) throw error
    if (uncertain.has(error.code) || ended.aborted) return undefined
    return error.code === 'REFUSED' ? `!REFUSED ${error.message}` : `!${error.code}`
  }
}
