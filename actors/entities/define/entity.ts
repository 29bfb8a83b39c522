/**
 * `entity()`, which declares a type of entity. It checks the author's options, and returns the type
 * in the form that a node runs (`Hosted` in turn.ts). An author can write a type in three ways:
 * - a plain machine, `entity(machine, { label })`, which takes flat XState events (plain.ts);
 * - a machine with declared messages, `entity({ label, messages, machine })`;
 * - a *table*, `entity({ label, messages, init, handlers })`, with one function for each message.
 *
 * Each way gives a `Logic`, which runs the turns.
 */

import type { TSchema } from 'typebox'
import type { AnyStateMachine } from 'xstate'
import { EntityAddress } from '../../../protocol/entities/index.ts'
import { checkable } from '../../../protocol/schemas/checkable.ts'
import { checker, type Message } from '../../../protocol/schemas/message.ts'
import { isStandard } from '../../../protocol/schemas/standard-schema.ts'
import { decodeData, encodeData } from '../store/data.ts'
import { Losses } from '../xstate/losses.ts'
import { type Dialect, type Handler, MachineLogic, machineProblem } from '../xstate/machine.ts'
import { machineOf } from '../xstate/outline.ts'
import type {
  EntityType,
  MachineEntityOptions,
  MachineLike,
  MachineState,
  TableEntityOptions,
} from './definition.ts'
import { historyOf, historyProblem } from './history-options.ts'
import { migrationsProblem } from './messages.ts'
import { EventMessages, type PlainOptions, plainDialect, plainProblem } from './plain.ts'
import type {
  EventSchemas,
  MachineType,
  PlainEntityOptions,
  PlainState,
  SignatureOf,
} from './plain-types.ts'
import { type Hosted, type Logic, requireNoPromise, type Turn } from './turn.ts'

const DAY_MS = 86_400_000
const checkAddress = checker('address', EntityAddress)

type AnyEntityOptions = Partial<MachineEntityOptions<MachineLike, readonly Message[], unknown>> &
  Partial<TableEntityOptions<unknown, readonly Message[]>> &
  PlainOptions

/** The parts of a type that depend on which of the three ways it is written in. */
type Kind = Pick<Hosted, 'declared' | 'logic' | 'machine' | 'isPlain' | 'unchecked'>
type Names = ReadonlyArray<keyof AnyEntityOptions>

const COMMON_OPTIONS: Names = [
  'label',
  'version',
  'migrate',
  'migrateMessages',
  'messageAttemptsMax',
  'keepGivenUp',
  'keysMs',
  'keepAnswers',
  'history',
  'historyBodies',
  'invokes',
  'view',
  'viewSchema',
  'index',
  'keepFinishedMs',
]
const PLAIN_OPTIONS: Names = [...COMMON_OPTIONS, 'input', 'events', 'answers', 'autoCreate']
const MESSAGE_OPTIONS: Names = [
  ...COMMON_OPTIONS,
  'messages',
  'init',
  'handlers',
  'machine',
  'answer',
]

/**
 * A type of entity: an XState machine, of which there is one actor for each id.
 * @example const Order = entity(orderMachine, { label: 'order' })
 * @throws TypeError if the options are wrong
 */
export function entity<
  Machine extends MachineLike,
  Input extends TSchema | undefined = undefined,
  Events extends EventSchemas | undefined = undefined,
  View = PlainState<Machine>,
  Answers = object,
>(
  machine: Machine,
  options: PlainEntityOptions<Machine, Input, Events, View, Answers>,
): MachineType<NoInfer<SignatureOf<Machine, Input, Events, View, Answers>>>
/** A machine that takes declared messages. */
export function entity<
  Machine extends MachineLike,
  const Ms extends readonly Message[],
  View = MachineState<Machine>,
>(options: MachineEntityOptions<Machine, Ms, View>): EntityType<Ms, MachineState<Machine>, View>
/** A table of handlers. */
export function entity<State, const Ms extends readonly Message[], View = State>(
  options: TableEntityOptions<State, Ms, View>,
): EntityType<Ms, State, View>
export function entity(first: object, second: object = {}): EntityType {
  const isPlain = 'getInitialSnapshot' in first
  const given = (isPlain ? second : first) as AnyEntityOptions
  const options = withCheckedView(given)
  const {
    label = '',
    version = 1,
    keysMs = DAY_MS,
    migrate,
    view,
    viewSchema,
    keepFinishedMs,
  } = options
  const { migrateMessages = {}, messageAttemptsMax = Number.POSITIVE_INFINITY } = options
  if (checkAddress({ entity: label, id: '-' }) !== undefined)
    throw new TypeError('the label of an entity must have 1 to 48 letters, digits, "-" or "_"')
  const refuse = (problem: string) => new TypeError(`the entity ${label}: ${problem}`)
  if (!Number.isSafeInteger(version) || version < 1) throw refuse('version must be 1, 2, 3, ...')
  // The negated comparisons also refuse NaN. 1e15 ms is the bound of every timer (turn.ts).
  if (!(keysMs > 0 && keysMs < 1e15)) throw refuse('keysMs must be a positive number')
  if (!(messageAttemptsMax >= 1)) throw refuse('messageAttemptsMax must be at least 1')
  if (keepFinishedMs !== undefined && !isDuration(keepFinishedMs))
    throw refuse('keepFinishedMs must be a finite number of milliseconds, 0 or more')
  if (given.view !== undefined && (typeof given.view !== 'function' || isStandard(given.view)))
    throw refuse('view must be a function of the state. Its schema goes into viewSchema')
  if (viewSchema !== undefined && (view === undefined || Object(viewSchema) !== viewSchema))
    throw refuse('viewSchema must be a schema, and needs a view')
  const known: readonly string[] = isPlain ? PLAIN_OPTIONS : MESSAGE_OPTIONS
  const unknownOptions = Object.keys(options).filter((name) => !known.includes(name))
  // A plain machine refuses a misspelt option. Programs may pass a type with messages any other
  // fields, so there the host only warns of them.
  if (isPlain && unknownOptions.length > 0)
    throw refuse(`there is no option ${unknownOptions[0]}, only: ${known.join(', ')}`)
  const kind = isPlain ? plainKind(first as AnyStateMachine, options) : messageKind(options)
  if (typeof kind === 'string') throw refuse(kind)
  if (kind.machine === undefined && (options.index || keepFinishedMs !== undefined))
    throw refuse('index and keepFinishedMs need a machine')
  const problem = migrationsProblem({ version, declared: kind.declared, migrateMessages })
  if (problem !== undefined) throw refuse(problem)
  const unfit = historyProblem(options, kind.declared)
  // A program may already pass a type with messages a field `history` that means something else.
  // Such a type must still start: it keeps no history, and the host warns of that.
  if (isPlain && unfit !== undefined) throw refuse(unfit)
  const type: EntityType & Hosted = {
    ...kind,
    ...historyOf(unfit === undefined ? options : {}),
    historyProblem: unfit,
    label,
    messages: options.messages ?? [...kind.declared.values()],
    version,
    keysMs,
    keepAnswers: options.keepAnswers !== false,
    migrate,
    migrateMessages,
    messageAttemptsMax,
    keepGivenUp: keepingOf(options.keepGivenUp),
    view,
    viewSchema,
    ownAnswers: new Set(Object.keys(options.answers ?? {})),
    isAutoCreated: !isPlain || Boolean((options as { autoCreate?: unknown }).autoCreate),
    isIndexed: options.index ?? isPlain,
    keepFinishedMs,
    unknownOptions,
  }
  return type
}

/**
 * Returns the options with a `view` that checks its result against `viewSchema`. If the schema
 * requires a number `total` and the view returns a string, the view throws. A turn that answers
 * with the view then fails, as it does for any answer that does not fit its schema.
 */
function withCheckedView(options: AnyEntityOptions): AnyEntityOptions {
  const { label, view } = options
  if (view === undefined || Object(options.viewSchema) !== options.viewSchema) return options
  const viewSchema = checkable(`the view of ${label}`, options.viewSchema!)
  const check = checker('view', viewSchema)
  const checkedView = (state: never) => {
    const seen = requireNoPromise(view(state))
    const problem = check(seen)
    if (problem !== undefined) throw new TypeError(problem)
    return seen
  }
  return { ...options, viewSchema, view: checkedView } as AnyEntityOptions
}

function isDuration(ms: unknown): boolean {
  return typeof ms === 'number' && ms >= 0 && ms < 1e15
}

/** The parts of a plain machine's type, or a text that says what is wrong with the options. */
function plainKind(given: AnyStateMachine, options: AnyEntityOptions): Kind | string {
  const machine = machineOf(given)!
  const problem = machineProblem(given, options.invokes) ?? plainProblem(machine, options)
  if (problem !== undefined) return problem
  const declared = new EventMessages(machine, options)
  const logic = new MachineLogic(given, new Map(), plainDialect(declared, options), options)
  return { declared, logic, machine, isPlain: true, unchecked: declared.unchecked }
}

/**
 * The parts of a type with declared messages, or a text that says what is wrong with the options. A
 * table needs a handler for every message. A machine needs none, and itself takes the messages that
 * have no handler.
 */
function messageKind(options: AnyEntityOptions): Kind | string {
  const { messages = [] } = options
  if (options.messages === undefined && options.machine !== undefined)
    return 'without messages, the machine comes first: entity(machine, { label })'
  if (messages.length === 0 || messages.some((each) => typeof each?.check !== 'function'))
    return 'messages must be a list of declarations from message()'
  const declared = new Map(messages.map((message) => [message.name, message]))
  const handlers = new Map(Object.entries(options.handlers ?? {}) as Array<[string, Handler]>)
  const stray = [...handlers.keys()].find((name) => !declared.has(name))
  if (stray !== undefined) return `the handler ${stray} is not in its messages`
  const common = { declared, isPlain: false, unchecked: new Set<string>() }
  if (typeof options.machine?.getInitialSnapshot === 'function') {
    const given = options.machine as AnyStateMachine
    const unfit = machineProblem(given, options.invokes)
    if (unfit !== undefined) return unfit
    const logic = new MachineLogic(given, handlers, messageDialect(options), options)
    return { ...common, logic, machine: machineOf(given) }
  }
  if (options.machine !== undefined || typeof options.init !== 'function')
    return 'it needs a machine of XState 5, or init and handlers'
  const unhandled = messages.find(({ name }) => !handlers.has(name))
  if (unhandled !== undefined) return `${unhandled.name} has no handler`
  return { ...common, logic: tableLogic(options.init, handlers, options.view), machine: undefined }
}

/**
 * A machine with declared messages gets the input `{ id, cx }`, and each message as the event
 * `{ type, body, from }`. Any message to a new id starts the machine.
 */
function messageDialect({ answer }: AnyEntityOptions): Dialect {
  return {
    input: ({ cx }) => ({ id: cx.id, cx }),
    event: (message) => message,
    answer: answer && ((snapshot, { type }) => answer(snapshot, type)),
  }
}

/**
 * The turns of a table. Each turn decodes the state, lets the handler change it in place, and
 * encodes it again. So a handler that throws halfway leaves the stored state untouched. A table has
 * no states that could refuse or defer a message, so it accepts every message.
 */
function tableLogic(
  init: NonNullable<AnyEntityOptions['init']>,
  handlers: ReadonlyMap<string, Handler>,
  view = (state: unknown) => state,
): Logic {
  const losses = new Losses()
  const store = (turn: Turn, state: unknown) => {
    turn.snapshot = encodeData(state)
    if (losses.isSearchDue()) losses.search(turn.cx, state)
  }
  return {
    create(turn) {
      const state = requireNoPromise(init(turn.self.id, turn.cx))
      if (typeof state !== 'object' || state === null)
        throw new TypeError('init must return an object, which the handlers change in place')
      store(turn, state)
    },
    take(turn, { type, body }) {
      const state = decodeData(turn.snapshot!, turn.cx)
      requireNoPromise(handlers.get(type)?.(state, body, turn.cx))
      if (turn.raised.length > 0) throw new TypeError('cx.raise needs a machine')
      store(turn, state)
      return 'accepted'
    },
    view: (turn) => requireNoPromise(view(decodeData(turn.snapshot!))),
    adopt(turn) {
      // Any state fits a table, so this only throws for bytes that cannot be decoded.
      decodeData(turn.snapshot!)
    },
  }
}

function keepingOf(option: boolean | undefined): Hosted['keepGivenUp'] {
  if (option == null) return 'to live entities'
  return option ? 'all' : 'none'
}
