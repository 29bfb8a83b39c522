/**
 * What the compiler infers from a plain machine (plain.ts). This file has only types. They make
 * `order.send({ type: 'PYA' })` a compile error, and give each answer its type.
 *
 * The types read a machine by its shape, such as the parameters of its `transition`. XState's own
 * helpers would not work, because the machine may come from a project's own copy of XState.
 *
 * A schema has an *input*, which callers send, and an *output*, which the machine gets. The two
 * differ if the schema has defaults.
 */
import type { TSchema } from 'typebox'
import type { Message } from '../../../protocol/schemas/message.ts'
import type { InputOf, OutputOf } from '../../../protocol/schemas/standard-schema.ts'
import type {
  EntityRequestOptions,
  EntityType,
  MachineLike,
  MachineOptions,
  MachineState,
  SnapshotOf,
  TypeOptions,
} from './definition.ts'

export interface AnyEvent {
  readonly type: string
}

/** All that the compiler knows about a type of entity, for its callers. */
export interface Signature {
  readonly input: unknown
  readonly event: AnyEvent
  readonly emitted: AnyEvent
  readonly state: unknown
  readonly view: unknown
  /** The answers by the type of the event. Any other event is answered with the view. */
  readonly answers: object
  /** The paths of the machine's states, such as `open.unpaid`. */
  readonly path: string
}

/** The result of `entity(machine, options)`. */
export interface MachineType<S extends Signature = Signature>
  extends EntityType<readonly Message[], S['state']> {
  readonly isPlain: true
  /** Carries the signature for the compiler, and never has a value. */
  readonly '~signature'?: S
}

/** The answer to an event: the result of its function in `answers`, or else the view. */
export type AnswerTo<S extends Signature, Type> = Type extends keyof S['answers']
  ? S['answers'][Type]
  : S['view']

/** The arguments of `create`. The input may be left out if its type allows `undefined`. */
export type InputArguments<Input, Rest extends unknown[] = []> = undefined extends Input
  ? [input?: Input, ...Rest]
  : [input: Input, ...Rest]

/** An entity as another entity sees it. */
export interface EntityRef<S extends Signature> {
  /**
   * Call `create` and `send` in an action or a handler. The receiver gets each of these messages
   * exactly once, in order.
   */
  create(...input: InputArguments<S['input']>): void
  send(event: S['event']): void
  /**
   * Call `ask` in an invoked promise, because an action or a handler cannot wait for the answer.
   */
  ask<Type extends S['event']['type']>(
    event: S['event'] & { readonly type: Type },
    options?: EntityRequestOptions,
  ): Promise<AnswerTo<S, Type>>
}

/** The union of the events that a machine takes. */
type MachineEvent<Machine> = Machine extends {
  transition(snapshot: never, event: infer Event extends AnyEvent, scope: never): unknown
}
  ? Event
  : AnyEvent

/** The union of the events that a machine emits. */
type MachineEmitted<Machine> = Machine extends {
  transition(snapshot: never, event: never, scope: infer Scope): unknown
}
  ? Scope extends { emit: (event: infer Emitted extends AnyEvent) => void }
    ? Emitted
    : AnyEvent
  : AnyEvent

/**
 * The input of a machine. For a machine that declares no input, XState's type is `{}`: it has no
 * keys, and takes any object. That type becomes `unknown` here, so that `create()` needs no
 * argument.
 */
type MachineInput<Machine extends MachineLike> = Machine extends {
  getInitialSnapshot(scope: never, input?: infer Input): unknown
}
  ? [keyof NonNullable<Input>, object] extends [never, Input]
    ? unknown
    : Input
  : unknown

type EventOfType<Machine, Type> = MachineEvent<Machine> & { readonly type: Type }

/**
 * The paths in a state value: `'closed' | { open: 'unpaid' }` gives
 * `'closed' | 'open' | 'open.unpaid'`. A machine without typed states gives `string`.
 */
type PathsIn<Value> = Value extends string
  ? Value
  : string extends keyof Value
    ? string
    : {
        [Key in keyof Value & string]-?: Key | `${Key}.${PathsIn<NonNullable<Value[Key]>>}`
      }[keyof Value & string]

/** What `state()` returns, and the default view. */
export type PlainState<Machine extends MachineLike> = Omit<MachineState<Machine>, 'output'> & {
  readonly output?: SnapshotOf<Machine> extends { readonly output: infer Output } ? Output : unknown
}

export type EventSchemas = Readonly<Record<string, TSchema>>

/**
 * An event of a type and its other fields. Zod types `z.object({})` as `Record<string, never>`,
 * which would forbid the field `type`. So such a record adds nothing to the event.
 */
type WithType<Type, Fields> = { readonly type: Type } & (string extends keyof Fields
  ? Fields[keyof Fields] extends never
    ? unknown
    : Fields
  : Fields)

/**
 * Lets optional fields be `undefined`, at any depth. Zod gives `{ note?: string | undefined }`
 * where a machine may declare `{ note?: string }`, and that difference must not be an error.
 */
type Loose<Value> = {
  [Key in keyof Value]: Loose<Value[Key]> | (undefined extends Value[Key] ? undefined : never)
}

/**
 * The compiler's error shows this type in place of a schema whose output the machine does not take.
 */
interface MustProduce<Expected> {
  readonly 'the machine expects': Expected
}

/**
 * `unknown`, which demands nothing, if the output of a schema fits what the machine expects.
 * Otherwise a type that no schema has. Example: `z.object({ cents: z.string() })` does not compile
 * for an event with `cents: number`.
 */
type Fitting<Output, Expected> = [Output] extends [Expected | Loose<Expected>]
  ? unknown
  : MustProduce<Expected>

export interface PlainEntityOptions<
  Machine extends MachineLike,
  Input extends TSchema | undefined,
  Events extends EventSchemas | undefined,
  View,
  Answers,
> extends TypeOptions,
    MachineOptions {
  /** The schema of the machine's input. */
  readonly input?: Input & NoInfer<Fitting<OutputOf<NonNullable<Input>>, MachineInput<Machine>>>
  /** The events that callers may send, each with the schema of its other fields. Default: all, unchecked. */
  readonly events?: Events &
    NoInfer<{
      readonly [Type in keyof Events]: Fitting<
        WithType<Type, OutputOf<Events[Type] & TSchema>>,
        EventOfType<Machine, Type>
      >
    }>
  /** What callers and watchers see. Default: `{ status, value, context, output }`. */
  readonly view?: (snapshot: SnapshotOf<Machine>) => View
  /** The events that are answered with something other than the view. */
  readonly answers?: {
    readonly [Type in keyof Answers]: (
      snapshot: SnapshotOf<Machine>,
      event: EventOfType<Machine, Type>,
    ) => Answers[Type]
  } & NoInfer<Record<Exclude<keyof Answers, MachineEvent<Machine>['type']>, never>>
  /** The first event creates the entity. A function returns the input for an id. */
  readonly autoCreate?: NoInfer<
    | (undefined extends SentInput<Machine, Input> ? boolean : false)
    | ((id: string) => SentInput<Machine, Input>)
  >
}

/**
 * What a caller gives to `create`: the input of the schema, or without a schema the machine's
 * input.
 */
type SentInput<Machine extends MachineLike, Input> = Input extends TSchema
  ? InputOf<Input>
  : MachineInput<Machine>

/**
 * The signature of a machine with its options. With `events`, callers may send only those events.
 */
export interface SignatureOf<Machine extends MachineLike, Input, Events, View, Answers> {
  readonly input: SentInput<Machine, Input>
  readonly event: Events extends EventSchemas
    ? {
        [Type in keyof Events & string]: WithType<Type, InputOf<Events[Type]>>
      }[keyof Events & string]
    : MachineEvent<Machine>
  readonly emitted: MachineEmitted<Machine>
  readonly state: PlainState<Machine>
  readonly view: View
  readonly answers: Answers & object
  readonly path: PathsIn<MachineState<Machine>['value']> & string
}
