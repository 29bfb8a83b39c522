/** Declares a type of entity. */
import type { AnyStateMachine } from 'xstate'
import { EntityAddress } from '../../protocol/entities.ts'
import { checker, type Message } from '../../protocol/message.ts'
import { decodeData, encodeData } from './data.ts'
import type {
  EntityType,
  MachineEntityOptions,
  MachineLike,
  MachineState,
  TableEntityOptions,
} from './definition.ts'
import { Losses } from './losses.ts'
import { type Handler, MachineLogic, machineProblem } from './machine.ts'
import { migrationsProblem } from './messages.ts'
import { type Hosted, type Logic, requireNoPromise, type Turn } from './turn.ts'

const DAY_MS = 86_400_000
const checkAddress = checker('address', EntityAddress)

type Options = Partial<MachineEntityOptions<MachineLike, readonly Message[]>> &
  Partial<TableEntityOptions<unknown, readonly Message[]>>

const OPTIONS: ReadonlySet<string> = new Set<keyof Options>([
  'label',
  'messages',
  'version',
  'migrate',
  'migrateMessages',
  'messageAttemptsMax',
  'keysMs',
  'init',
  'handlers',
  'machine',
  'answer',
  'invokes',
])

/**
 * A type of entity: an XState machine or a handler table, of which there is one actor for each id.
 * @throws TypeError if the options are wrong
 */
export function entity<Machine extends MachineLike, const Ms extends readonly Message[]>(
  options: MachineEntityOptions<Machine, Ms>,
): EntityType<Ms, MachineState<Machine>>
export function entity<State, const Ms extends readonly Message[]>(
  options: TableEntityOptions<State, Ms>,
): EntityType<Ms, State>
export function entity(given: object): EntityType {
  const options = given as Options
  const { label = '', messages = [], version = 1, keysMs = DAY_MS, migrate } = options
  const { migrateMessages = {}, messageAttemptsMax = Number.POSITIVE_INFINITY } = options
  if (checkAddress({ entity: label, id: '-' }) !== undefined)
    throw new TypeError('the label of an entity must have 1 to 48 letters, digits, "-" or "_"')
  const refuse = (problem: string) => new TypeError(`the entity ${label}: ${problem}`)
  if (!Number.isSafeInteger(version) || version < 1) throw refuse('version must be 1, 2, 3, ...')
  if (!(keysMs > 0 && keysMs < 1e15)) throw refuse('keysMs must be a positive number')
  if (!(messageAttemptsMax >= 1)) throw refuse('messageAttemptsMax must be at least 1')
  if (messages.length === 0 || messages.some((each) => typeof each?.check !== 'function'))
    throw refuse('messages must be a list of declarations from message()')
  const declared = new Map(messages.map((message) => [message.name, message]))
  const problem = migrationsProblem({ version, declared, migrateMessages })
  if (problem !== undefined) throw refuse(problem)
  const handlers = new Map(Object.entries(options.handlers ?? {}) as Array<[string, Handler]>)
  const stray = [...handlers.keys()].find((name) => !declared.has(name))
  if (stray !== undefined) throw refuse(`the handler ${stray} is not in its messages`)
  let logic: Logic
  if (typeof options.machine?.getInitialSnapshot === 'function') {
    const machine = options.machine as AnyStateMachine
    const unfit = machineProblem(machine, options.invokes)
    if (unfit !== undefined) throw refuse(unfit)
    logic = new MachineLogic(machine, handlers, options.answer, options.invokes)
  } else if (options.machine === undefined && typeof options.init === 'function') {
    const unhandled = messages.find(({ name }) => !handlers.has(name))
    if (unhandled !== undefined) throw refuse(`${unhandled.name} has no handler`)
    logic = tableLogic(options.init, handlers)
  } else throw refuse('it needs a machine of XState 5, or init and handlers')
  const type: EntityType & Hosted = {
    label,
    messages,
    version,
    keysMs,
    declared,
    migrate,
    migrateMessages,
    messageAttemptsMax,
    logic,
    unknownOptions: Object.keys(given).filter((name) => !OPTIONS.has(name)),
  }
  return type
}

function tableLogic(
  init: NonNullable<Options['init']>,
  handlers: ReadonlyMap<string, Handler>,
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
    adopt(turn) {
      decodeData(turn.snapshot!)
    },
  }
}
