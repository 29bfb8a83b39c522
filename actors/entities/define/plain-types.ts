/**
 * What the compiler infers from a plain machine and its options. These types read the machine by its shape,
 * because it may come from a project's own copy of XState.
 */
import type { TSchema } from 'typebox'
import type { Message } from '../../../protocol/message.ts'
import type { InputOf, OutputOf } from '../../../protocol/standard-schema.ts'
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

/** All that callers know about a type. */
export interface Signature {
  readonly input: unknown
  readonly event: AnyEvent
  readonly emitted: AnyEvent
  readonly state: unknown
  readonly view: unknown
  /** By the type of the event. The others are answered with the view. */
  readonly answers: object
  /** The names of its states, such as `open.unpaid`. */
  readonly path: string
}

/** The result of `entity(machine, options)`. */
export interface MachineType<S extends Signature = Signature>
  extends EntityType<readonly Message[], S['state']> {
  readonly isPlain: true
  /** Only for the compiler. */
  readonly '~signature'?: S
}

export type AnswerTo<S extends Signature, Type> = Type extends keyof S['answers']
  ? S['answers'][Type]
  : S['view']

/** The input is optional if the machine needs none. */
export type InputArguments<Input, Rest extends unknown[] = []> = undefined extends Input
  ? [input?: Input, ...Rest]
  : [input: Input, ...Rest]

/** An entity as another one sees it. */
export interface EntityRef<S extends Signature> {
  /** In a turn. The entity gets these two exactly once, in order. */
  create(...input: InputArguments<S['input']>): void
  send(event: S['event']): void
  /** In an invoked promise: a turn itself cannot wait. */
  ask<Type extends S['event']['type']>(
    event: S['event'] & { readonly type: Type },
    options?: EntityRequestOptions,
  ): Promise<AnswerTo<S, Type>>
}

type MachineEvent<Machine> = Machine extends {
  transition(snapshot: never, event: infer Event extends AnyEvent, scope: never): unknown
}
  ? Event
  : AnyEvent

type MachineEmitted<Machine> = Machine extends {
  transition(snapshot: never, event: never, scope: infer Scope): unknown
}
  ? Scope extends { emit: (event: infer Emitted extends AnyEvent) => void }
    ? Emitted
    : AnyEvent
  : AnyEvent

/** A machine that declares no input takes any value, and so needs none. */
type MachineInput<Machine extends MachineLike> = Machine extends {
  getInitialSnapshot(scope: never, input?: infer Input): unknown
}
  ? [keyof NonNullable<Input>, object] extends [never, Input]
    ? unknown
    : Input
  : unknown

type EventOfType<Machine, Type> = MachineEvent<Machine> & { readonly type: Type }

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

/** Zod types an empty object as a record of `never`, which could not have a `type`. */
type WithType<Type, Fields> = { readonly type: Type } & (string extends keyof Fields
  ? Fields[keyof Fields] extends never
    ? unknown
    : Fields
  : Fields)

/** Libraries differ in whether an optional field may be `undefined`, and machines do not care. */
type Loose<Value> = {
  [Key in keyof Value]: Loose<Value[Key]> | (undefined extends Value[Key] ? undefined : never)
}

/** The compiler shows this in place of a schema whose output the machine does not take. */
interface MustProduce<Expected> {
  readonly 'the machine expects': Expected
}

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

type SentInput<Machine extends MachineLike, Input> = Input extends TSchema
  ? InputOf<Input>
  : MachineInput<Machine>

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
