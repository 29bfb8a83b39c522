/**
 * A6: resources that a framework declined on an agent are not offered to it while its filter lasts,
 * unless there are more, and suppressed roles get no offers.
 */
import type { Resource } from '../../protocol/v1/index.ts'
import { contains, resources as resourcesOf } from '../../src/resources/index.ts'
import { Violation } from './history.ts'

/** A framework can count on a decline or a SUPPRESS after one second. */
const underWayMs = 1000
/** The manual promises that the 16 filters of an agent that end last apply. */
const filtersMin = 16

/** Resources of an agent for a framework in a role. */
export interface Shown {
  readonly framework_id: string
  readonly role: string
  readonly agent_id: string
  readonly resources: readonly Resource[]
}

interface Filter extends Shown {
  readonly fromMs: number
  readonly untilMs: number
}

/** What one allocator was told. Times are those of its host, ms. */
export class Refusals {
  #filters: Filter[] = []
  /** When roles were suppressed, by framework. The empty role stands for all. */
  readonly #suppressed = new Map<string, Map<string, number>>()

  refused(share: Shown, refuseMs: number, nowMs: number): void {
    this.#filters = this.#filters.filter(({ untilMs }) => untilMs > nowMs)
    this.#filters.push({ ...share, fromMs: nowMs, untilMs: nowMs + refuseMs })
  }

  suppressed(framework: string, roles: readonly string[], nowMs: number): void {
    const since = this.#suppressed.get(framework) ?? new Map<string, number>()
    this.#suppressed.set(framework, since)
    for (const role of roles.length > 0 ? roles : ['']) if (!since.has(role)) since.set(role, nowMs)
  }

  /** The framework's filters are cleared, and it wants offers again. */
  revived(framework: string): void {
    this.#suppressed.delete(framework)
    this.#filters = this.#filters.filter(({ framework_id }) => framework_id !== framework)
  }

  /** An agent has changed since it was declined. */
  changed(agent: string): void {
    this.#filters = this.#filters.filter(({ agent_id }) => agent_id !== agent)
  }

  /** @throws Violation A6 */
  allocated(share: Shown, nowMs: number): void {
    const { framework_id, role, agent_id } = share
    const since = this.#suppressed.get(framework_id)
    const suppressedMs = since?.get(role) ?? since?.get('') ?? nowMs
    if (nowMs - suppressedMs > underWayMs)
      throw new Violation('A6', `${framework_id} has suppressed ${role}, and gets ${agent_id}`)
    const offered = resourcesOf(share.resources)
    const own = this.#filters.filter((each) => isFor(each, share))
    for (const { resources, fromMs, untilMs } of own) {
      if (nowMs >= untilMs || nowMs - fromMs <= underWayMs) continue
      if (!contains(resourcesOf(resources), offered)) continue
      if (own.filter((each) => each.untilMs >= untilMs).length <= filtersMin)
        throw new Violation('A6', `${framework_id} has refused what it is offered of ${agent_id}`)
    }
  }
}

type To = Omit<Shown, 'resources'>

function isFor(one: To, other: To): boolean {
  return (
    one.framework_id === other.framework_id &&
    one.role === other.role &&
    one.agent_id === other.agent_id
  )
}
