/** Actors that create load for the benchmark of the runtime, and those that receive it. */
import Type from 'typebox'
import { message } from '../../protocol/schemas/message.ts'
import { type ChildSpec, type Context, child, type Pid, pid, table } from '../runtime/index.ts'

const body = Type.Object({ data: Type.Unknown() })

const Item = message('ITEM', 'One of many.', body)
const Sync = message('SYNC', 'Answered when all before it have been served.', body, Type.Null())
const Echo = message('ECHO', 'Answered with what it carries.', body, Type.Unknown())
const Flood = message(
  'FLOOD',
  'Sends ITEMs to an actor for as long as that answers.',
  Type.Object({ to: Type.String(), bytes: Type.Integer() }),
)

/** Number of ITEMs between two SYNCs, and of such batches in flight. */
const BATCH = 2500
const BATCHES = 8
/** Batches of large ITEMs are shorter, so that no buffer fills. */
const BATCH_BYTES = 2_560_000
/** One request in so many is timed, because reading the clock would slow the fastest ones down. */
const TIMED = 17
const patiently = { timeoutMs: 60_000 }

export interface Counts {
  items: number
  answers: number
  readonly latenciesMs: number[]
}

/** Counts ITEMs in `count.items`, and echoes. */
export function sink(count: { items: number }): ChildSpec {
  return child({
    id: 'sink',
    restart: 'temporary',
    args: undefined,
    behaviour: table({
      label: 'sink',
      messages: [Item, Sync, Echo],
      init: () => count,
      handlers: {
        ITEM(state) {
          state.items++
        },
        SYNC: (_state, _body, cx) => cx.reply(null),
        ECHO: (_state, { data }, cx) => cx.reply(data),
      },
    }),
  })
}

/** Sends ITEMs as fast as they are handled. */
export function source(): ChildSpec {
  const batch = (to: Pid, item: { readonly data: Uint8Array }, cx: Context): void => {
    const length = Math.min(BATCH, BATCH_BYTES / item.data.length)
    for (let i = 0; i < length; i++) cx.send(to, Item, item)
    cx.ask(to, Sync, { data: null }, patiently, ({ ok }) => {
      if (ok) batch(to, item, cx)
    })
  }
  return child({
    id: 'source',
    restart: 'temporary',
    args: undefined,
    behaviour: table({
      label: 'source',
      messages: [Flood],
      init: () => null,
      handlers: {
        FLOOD(_state, { to, bytes }, cx) {
          for (let i = 0; i < BATCHES; i++) batch(to as Pid, { data: new Uint8Array(bytes) }, cx)
        },
      },
    }),
  })
}

/** Makes the source of a node flood the sink of its own node. */
export function flooder(node: string, bytes: number): ChildSpec {
  return driver((cx) => cx.send(pid('source', node), Flood, { to: pid('sink', cx.node), bytes }))
}

interface Request {
  readonly data: unknown
}

/** The answer to a frozen one is frozen too. */
export function requestOf(bytes: number, isFrozen: boolean): Request {
  const data = new Uint8Array(bytes)
  return isFrozen ? Object.freeze({ data: Object.freeze({ data }) }) : { data }
}

/** Keeps `inFlight` requests to the sink of a node pending, and counts the answers. */
export function asker(node: string, request: Request, inFlight: number, counts: Counts): ChildSpec {
  const to = pid('sink', node)
  let asked = 0
  const ask = (cx: Context): void => {
    const beginMs = asked++ % TIMED === 0 ? performance.now() : undefined
    cx.ask(to, Echo, request, patiently, (outcome) => {
      if (!outcome.ok) throw new Error(outcome.error.message)
      if (beginMs !== undefined) counts.latenciesMs.push(performance.now() - beginMs)
      counts.answers++
      ask(cx)
    })
  }
  return driver((cx) => {
    for (let i = 0; i < inFlight; i++) ask(cx)
  })
}

function driver(begin: (cx: Context) => void): ChildSpec {
  const init = (_args: undefined, cx: Context) => begin(cx)
  const behaviour = table({ label: 'driver', messages: [], init, handlers: {} })
  return child({ id: 'driver', args: undefined, behaviour, restart: 'temporary' })
}
