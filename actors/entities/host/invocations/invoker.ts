/**
 * Connects the invocations of one entity (invocations.ts) to its commits. Only the node that owns
 * the entity runs invocations, so that two copies of an entity do not both call a provider.
 */
import { invariant } from '../../../../src/base/invariant.ts'
import type { EntityRecord } from '../../store/record.ts'
import type { Command } from '../../xstate/exchange.ts'
import type { Committer } from '../commits/committer.ts'
import type { ActivationHost } from '../turns/activation-host.ts'
import { guard } from '../turns/guard.ts'
import type { Instance } from '../turns/instance.ts'
import { Invocations, type InvocationsHost } from './invocations.ts'

/** How invocations queue work for their entity. */
type Queue = Pick<InvocationsHost, 'hear' | 'changeJob'>

export class Invoker {
  /** What the turns of the last commit have told invocations to do: start, stop or take an event. */
  readonly commands: Command[] = []
  /** Undefined until the entity first invokes something on this node. */
  invocations: Invocations | undefined
  readonly #host: ActivationHost
  readonly #instance: Instance
  readonly #committer: Committer
  readonly #queue: Queue

  constructor(host: ActivationHost, instance: Instance, committer: Committer, queue: Queue) {
    this.#host = host
    this.#instance = instance
    this.#committer = committer
    this.#queue = queue
  }

  /** Makes the running invocations match the committed record. */
  follow(record: EntityRecord): void {
    invariant(!this.#committer.isCommitting, 'invocations start only after their commit')
    const hasWork = this.commands.length + record.running.length > 0 || record.jobs !== undefined
    if (!this.invocations?.size && !hasWork) return
    const host = this.#host
    const { address, problem, original } = this.#instance
    const commands = this.commands.splice(0)
    if (problem || original || !host.owns(address)) return void this.invocations?.endAll()
    for (const { key, is_over } of record.jobs ?? []) if (is_over) host.jobs.release(address, key)
    this.invocations ??= this.#create()
    this.#guard(record.running.at(-1) ?? '', () => this.invocations?.follow(record, commands))
  }

  #create(): Invocations {
    const { cx, slots, failures, jobs, telemetry } = this.#host
    const instance = this.#instance
    return new Invocations({
      cx,
      slots,
      failures,
      jobs,
      entity: instance.name,
      hear: this.#queue.hear,
      changeJob: this.#queue.changeJob,
      guard: (run, code) => this.#guard(run, code),
      startSpan: (invoked) => telemetry.spans?.invocation(instance.address, invoked),
      restore: (committed) => instance.restore(committed),
    })
  }

  /** Runs code of an invocation, so that the entity is named if the code throws or ends the node. */
  #guard(run: string, code: () => void): void {
    const { cx, crashes } = this.#host
    const { name } = this.#instance
    guard(cx, name, () => crashes.during(name, run, 'an invoked actor', code))
  }
}
