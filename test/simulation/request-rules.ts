/** A8: a framework that has said what it needs is offered room for at least one task, and for no more than it wants. */
import type { Request } from '../../protocol/v1/framework.ts'
import { quantitiesOf, resources as resourcesOf } from '../../src/resources/index.ts'
import { Violation } from './history.ts'
import type { Shown } from './refusal-rules.ts'

/** Maximum age of the information that an allocation is based on, ms. */
const underWayMs = 1000

interface Wish {
  readonly requests: readonly Request[]
  /** When another one replaced it. */
  untilMs: number
}

/** What one allocator was told. Times are those of its host, ms. */
export class Wishes {
  readonly #wishes = new Map<string, Wish[]>()

  /** To an allocator that knows nothing of it. */
  added(framework: string): void {
    this.#wishes.delete(framework)
  }

  requested(framework: string, requests: readonly Request[], nowMs: number): void {
    const known = this.#wishes.get(framework) ?? [{ requests: [], untilMs: nowMs }]
    const last = known.at(-1)!
    last.untilMs = Math.min(last.untilMs, nowMs)
    const recent = known.filter(({ untilMs }) => nowMs - untilMs <= underWayMs)
    this.#wishes.set(framework, [...recent, { requests, untilMs: Number.POSITIVE_INFINITY }])
  }

  /** @throws Violation A8 */
  allocated({ framework_id, agent_id, resources }: Shown, nowMs: number): void {
    const wishes = this.#wishes.get(framework_id) ?? []
    const alive = wishes.filter(({ untilMs }) => nowMs - untilMs <= underWayMs)
    if (alive.length === 0 || alive.some(({ requests }) => isRoomFor(requests, resources))) return
    throw new Violation('A8', `${framework_id} did not request what it is offered of ${agent_id}`)
  }
}

/** Of one kind of task, as the frameworks of the simulation want them. */
function isRoomFor([request]: readonly Request[], offered: Shown['resources']): boolean {
  if (request === undefined) return true
  const amounts = quantitiesOf(resourcesOf(offered))
  const tasks = [...quantitiesOf(resourcesOf(request.resources ?? []))].map(
    ([name, millis]) => (amounts.get(name) ?? 0) / millis,
  )
  const least = Math.min(...tasks)
  return least >= 1 && (request.together === true || least <= (request.count ?? least))
}
