/** The entities and actors of a simulated world. Each keeps in its state what the rules need to know. */
import Type, { type Static } from 'typebox'
import { assign, fromPromise, setup } from 'xstate'
import {
  type EntityContext,
  type EntityInput,
  entity,
  type InvokeLimits,
} from '../../../actors/entities/index.ts'
import { message } from '../../../protocol/schemas/message.ts'
import { type Context, child, pid, table } from '../../../src/runtime/index.ts'
import type { Clock } from '../../../src/runtime/ports.ts'
import { moneyTypes } from './money.ts'
import { type Kind, workerType } from './overload.ts'

/** `op` is the name of a request, and differs from that of all others. */
const Op = Type.Object({ op: Type.String() })
const Delayed = Type.Object({ op: Type.String(), ms: Type.Number(), isFlaky: Type.Boolean() })
const Text = Type.String()

export const Read = message('READ', 'Tells the value.', Op, Text)
export const Swap = message('SWAP', 'Sets the value, and tells the former one.', Op, Text)
export const Claim = message('CLAIM', 'Sets the value, or refuses if there is one.', Op, Text)
export const Fill = message('FILL', 'Makes the state large.', Op, Text)
export const Take = message('TAKE', 'Takes the lock, or is refused.', Op, Text)
export const Wait = message('WAIT', 'Takes the lock once it is free.', Op, Text)
export const Give = message('GIVE', 'Frees the lock, and tells who had it.', Op, Text)
export const Watch = message('WATCH', 'Is held, and gets the answer of the next GIVE.', Op, Text)
export const Add = message('ADD', 'Appends, and tells the place.', Op, Text)
export const Post = message('POST', 'Appends, and sends notes to the ledgers.', Op, Text)
export const Remind = message('REMIND', 'Appends, and sets a reminder.', Delayed, Text)
export const Throw = message('THROW', 'Does all of that, and throws.', Op, Text)
export const Start = message('START', 'Waits, and then invokes a promise.', Delayed, Text)
const Numbered = Type.Object({ number: Type.Integer() })
/** Version 2 negates its number. Both forms fit the schema, so only the version of a message tells them apart. */
const Note = message('NOTE', 'Counts for each sender.', Numbered)
const Mark = message('MARK', 'Is new in version 2, and counts like a note.', Numbered)
const Ring = message('RING', 'A reminder.', Delayed)
const Tick = message('TICK', 'Counts like a note, and is the same in both versions.', Numbered)
const NewRing = message('RING', 'Its form in version 2.', Type.Object({ alarm: Delayed }))
const Tell = message('TELL', 'A ledger has appended this.', Op)

export const LEDGERS = ['a', 'b', 'c']
/** Some ledgers take more turns in a run, and some fewer. */
export const HISTORY_LENGTH = 30
export const WITNESS = 'witness'

/** What programs do outside their state. */
export interface Outside {
  /** Called in each turn of an entity. */
  readonly turn: () => void
  /** Called in each slow turn. */
  readonly work: (kind: Kind) => void
  /** False for the first call with this name. */
  readonly succeeds: (name: string) => boolean
  readonly invoked: (op: string, token: string) => void
  readonly clock: Clock
}

export interface Alarm {
  readonly dueMs: number
  readonly firedMs: number[]
}

export interface Book {
  readonly ops: string[]
  /** The number of notes to each ledger, and the numbers of those from each. */
  readonly sent: Record<string, number>
  readonly received: Record<string, number[]>
  readonly alarms: Record<string, Alarm>
  /** Its last turns, each as `CAUSE EVENT OP-OR-SENDER NUMBER-OF-SENT`. It has one more than its history. */
  readonly turns: string[]
}

/** Each version wraps the state of the former one, so code that meets a state of another version fails. */
export type Wrapped<T> = T | { readonly former: Wrapped<T> }

export interface Job extends Alarm {
  readonly op: string
  readonly ms: number
  readonly isFlaky: boolean
  readonly token: string
  readonly results: number
}

export function typesOf(
  version: 1 | 2,
  outside: Outside,
  messageAttemptsMax: number,
  limits: InvokeLimits,
) {
  const versioned = { version, migrate: (former: unknown) => ({ former }) }
  const wrap = <T>(state: T): Wrapped<T> => (version === 1 ? state : { former: state })
  const open = <T>(state: Wrapped<T>): T => {
    outside.turn()
    return (version === 1 ? state : (state as { former: T }).former) as T
  }

  const register = entity({
    label: 'register',
    messages: [Read, Swap, Claim, Fill],
    ...versioned,
    init: () => wrap({ value: '', ballast: '' }),
    handlers: {
      READ: (state, _body, cx) => cx.reply(open(state).value),
      SWAP(state, { op }, cx) {
        cx.reply(open(state).value)
        open(state).value = op
      },
      CLAIM(state, { op }, cx) {
        const { value } = open(state)
        if (value !== '') return cx.refuse({ code: 'REFUSED', message: value })
        open(state).value = op
        cx.reply('')
      },
      FILL(state, { op }, cx) {
        open(state).ballast = op.padEnd(500_000)
        cx.reply('')
      },
    },
  })

  const took = ({ turns }: Book, turn: string) => {
    if (turns.push(turn) > HISTORY_LENGTH + 1) turns.shift()
  }
  const add = (book: Book, op: string, cx: EntityContext) => {
    cx.send(pid(WITNESS, WITNESS), Tell, { op })
    cx.reply(String(book.ops.push(op) - 1))
  }
  const sign = version === 1 ? 1 : -1
  const post = ({ sent }: Book, cx: EntityContext) => {
    for (const id of [...LEDGERS, ...LEDGERS]) {
      sent[id] = (sent[id] ?? 0) + 1
      const type = [Tick, Note, version === 1 ? Note : Mark][sent[id] % 3]!
      cx.send({ entity: 'ledger', id }, type, {
        number: type === Note ? sign * sent[id] : sent[id],
      })
    }
  }
  const counting =
    (type: string, factor = 1) =>
    (state: Wrapped<Book>, { number }: Static<typeof Numbered>, cx: EntityContext) => {
      const book = open(state)
      const from = cx.from!.id
      book.received[from] = [...(book.received[from] ?? []), factor * number]
      took(book, `message ${type} ${from} 0`)
    }
  const remind = (alarm: Static<typeof Delayed>, cx: EntityContext) =>
    version === 1
      ? cx.remind(alarm.op, alarm.ms, Ring, alarm)
      : cx.remind(alarm.op, alarm.ms, NewRing, { alarm })
  const messages = [
    Add,
    Post,
    Remind,
    Throw,
    Tick,
    Note,
    ...(version === 1 ? [Ring] : [NewRing, Mark]),
  ]
  const migrations = {
    NOTE: ({ number }: Static<typeof Numbered>) => ({ number: -number }),
    RING: (alarm: unknown) => ({ alarm }),
  }
  const ledger = entity({
    label: 'ledger',
    messages: messages as Array<Exclude<(typeof messages)[number], typeof Mark>>,
    messageAttemptsMax,
    history: HISTORY_LENGTH,
    historyBodies: ['ADD', 'POST', 'REMIND'],
    migrateMessages: version === 1 ? {} : { 2: migrations },
    ...versioned,
    init: () => wrap<Book>({ ops: [], sent: {}, received: {}, alarms: {}, turns: [] }),
    handlers: {
      ADD(state, { op }, cx) {
        add(open(state), op, cx)
        took(open(state), `request ADD ${op} 1`)
      },
      POST(state, { op }, cx) {
        add(open(state), op, cx)
        post(open(state), cx)
        took(open(state), `request POST ${op} ${1 + 2 * LEDGERS.length}`)
      },
      REMIND(state, body, cx) {
        add(open(state), body.op, cx)
        open(state).alarms[body.op] = { dueMs: cx.now() + body.ms, firedMs: [] }
        remind(body, cx)
        took(open(state), `request REMIND ${body.op} 1`)
      },
      THROW(state, { op }, cx) {
        add(open(state), op, cx)
        post(open(state), cx)
        remind({ op, ms: 0, isFlaky: false }, cx)
        throw new Error('on purpose')
      },
      TICK: counting('TICK'),
      NOTE: counting('NOTE', sign),
      ...(version === 2 && { MARK: counting('MARK') }),
      RING(state, body, cx) {
        const { op, isFlaky } = 'alarm' in body ? body.alarm : body
        const { alarms } = open(state)
        alarms[op] ??= { dueMs: 0, firedMs: [] }
        alarms[op].firedMs.push(cx.now())
        took(open(state), 'timer RING - 0')
        if (isFlaky && !outside.succeeds(op)) throw new Error('on purpose')
      },
    },
  })

  type Held = ReturnType<EntityContext['hold']>
  const lock = entity({
    label: 'lock',
    messages: [Take, Wait, Give, Watch],
    version,
    answer: ({ context }) => context.former,
    handlers: { WATCH: ({ watchers }, _body, cx) => void watchers.push(cx.hold()) },
    machine: setup({
      types: {} as {
        input: EntityInput
        context: { cx: EntityContext; holder: string; former: string; watchers: Held[] }
        events: { type: 'TAKE' | 'WAIT' | 'GIVE'; body: { op: string } }
      },
      actions: {
        take: assign(({ event }) => {
          outside.turn()
          return { holder: event.body.op }
        }),
        give: assign(({ context: { cx, holder, watchers } }) => {
          for (const held of watchers) cx.answer(held, holder)
          return { holder: '', former: holder, watchers: [] }
        }),
      },
    }).createMachine({
      context: ({ input: { cx } }) => ({ cx, holder: '', former: '', watchers: [] }),
      initial: 'free',
      states: {
        free: { on: { TAKE: 'taken', WAIT: 'taken' } },
        taken: { entry: 'take', exit: 'give', meta: { defers: ['WAIT'] }, on: { GIVE: 'free' } },
      },
    }),
  })

  const work = fromPromise<string, Job & { cx: EntityContext }>(async ({ input }) => {
    const { cx, op, token, ms, isFlaky } = input
    outside.invoked(op, token)
    await new Promise<void>((resolve) => outside.clock.setTimeout(resolve, ms / 4))
    if (isFlaky && !outside.succeeds(op)) throw new Error('on purpose')
    return cx.ask({ entity: 'ledger', id: 'a' }, Add, { op }, { key: token })
  })
  const job = entity({
    label: 'job',
    index: true,
    history: 10,
    invokes: { work: limits },
    messages: [Start],
    version,
    answer: () => '',
    machine: setup({
      types: {} as {
        input: EntityInput
        context: Job & { cx: EntityContext }
        events: { type: 'START'; body: Pick<Job, 'op' | 'ms' | 'isFlaky'> }
      },
      actors: { work },
      delays: { pause: ({ context }) => context.ms },
      actions: {
        start: assign(({ context: { cx }, event: { body } }) => {
          return { ...body, dueMs: cx.now() + body.ms }
        }),
        fire: assign(({ context: { cx, firedMs } }) => {
          outside.turn()
          return { firedMs: [...firedMs, cx.now()], token: cx.newId() }
        }),
        finish: assign(({ context }) => ({ results: context.results + 1 })),
      },
    }).createMachine({
      context: ({ input: { cx } }) => {
        return { cx, op: '', ms: 0, isFlaky: false, dueMs: 0, firedMs: [], token: '', results: 0 }
      },
      initial: 'new',
      states: {
        new: { on: { START: { target: 'waiting', actions: 'start' } } },
        waiting: { after: { pause: { target: 'working', actions: 'fire' } } },
        working: { invoke: { src: 'work', input: ({ context }) => context, onDone: 'done' } },
        done: { entry: 'finish' },
      },
    }),
  })

  return {
    register,
    ledger,
    lock,
    job,
    worker: workerType(outside.work),
    ...moneyTypes(outside.turn),
  }
}

export type Types = ReturnType<typeof typesOf>

/** An actor that only runs this at its start. */
export function running(id: string, init: (cx: Context) => void) {
  const behaviour = table<object, readonly [], undefined>({
    label: id,
    messages: [],
    init(_args, cx) {
      init(cx)
      return {}
    },
    handlers: {},
  })
  return child({ id, behaviour, args: undefined })
}

/** An ordinary actor, which ledgers tell what they have appended. */
export function witness(told: string[]) {
  const behaviour = table<object, readonly [typeof Tell], undefined>({
    label: WITNESS,
    messages: [Tell],
    init: () => ({}),
    handlers: { TELL: (_state, { op }) => void told.push(op) },
  })
  return child({ id: WITNESS, behaviour, args: undefined })
}
