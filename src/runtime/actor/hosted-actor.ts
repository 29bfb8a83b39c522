/**
 * The XState actor of a cell. XState has no public way to defer the answer of an invoked actor (`_relay`), to stop one
 * whose machine threw (`_stop`), or to begin later than in its constructor (`_initState`). So its version is pinned,
 * and `runtime-statecharts.test.ts` checks all three.
 */
import { Actor, type ActorOptions, type AnyActorLogic, type Observer, type Snapshot } from 'xstate'

type Options = Required<Pick<ActorOptions<AnyActorLogic>, 'id' | 'input' | 'clock' | 'logger'>>

/** `Actor` with the members that its declaration hides. */
declare class OpenActor {
  constructor(logic: AnyActorLogic, options: Partial<Options>)
  id: string
  options: Options
  readonly system: { _relay(source: unknown, target: unknown, event: unknown): void }
  protected readonly _actorScope: { id: string }
  protected _initState(): void
  subscribe(observer: Observer<unknown>): void
  start(): void
  send(event: unknown): void
  stop(): void
  getSnapshot(): Snapshot<unknown>
}

/**
 * The same as `createActor(logic, options)`, in a fifth of the time. XState spreads the options over its defaults, and
 * V8 makes a new hidden class each time for a field that the defaults lack. So `id` and `input` are set afterwards.
 */
export class HostedActor extends (Actor as unknown as typeof OpenActor) {
  constructor(logic: AnyActorLogic, options: Options) {
    super(logic, { clock: options.clock, logger: options.logger })
    this.options = options
    this.id = options.id
    this._actorScope.id = options.id
    super._initState()
  }

  /** XState's constructor calls this before the input is there. */
  protected override _initState(): void {}
}
