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
  allocated({ framework_id, role, agent_id, resources }: Shown, nowMs: number): void {
    const wishes = this.#wishes.get(framework_id) ?? []
    const alive = wishes.filter(({ untilMs }) => nowMs - untilMs <= underWayMs)
    const own = alive.map(({ requests }) => requests.filter((each) => (each.role ?? role) === role))
    if (own.length === 0 || own.some((requests) => isRoomFor(requests, resources))) return
    const offer = `${JSON.stringify(resources)} of ${agent_id} as ${role}`
    throw new Violation('A8', `${framework_id} requests ${JSON.stringify(own)}, and gets ${offer}`)
  }
}

/** Offers to a role without requests are not restricted. */
function isRoomFor(requests: readonly Request[], offered: Shown['resources']): boolean {
  if (requests.length === 0) return true
  const amounts = quantitiesOf(resourcesOf(offered))
  const kinds = requests.map(({ resources = [], count, together }) => ({
    task: quantitiesOf(resourcesOf(resources)),
    most: together === true || count === undefined ? Number.POSITIVE_INFINITY : count,
  }))
  const ofAll = (name: string) =>
    kinds.reduce((sum, { task, most }) => sum + (task.get(name) ? task.get(name)! * most : 0), 0)
  return kinds.some(({ task }) => {
    if (task.size === 0) return true
    const offers = [...task].map(([name, millis]) => ({
      name,
      millis,
      has: amounts.get(name) ?? 0,
    }))
    return (
      offers.every(({ millis, has }) => has >= millis) &&
      offers.some(({ name, has }) => has <= ofAll(name))
    )
  })
}
