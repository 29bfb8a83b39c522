/**
 * What offers do not tell: the size of the agents, and the weights and limits of roles. The
 * scheduler asks the master only while the order or the place of waiting work depends on it, and
 * for global services.
 */
import { GetAgents, GetQuota, GetWeights } from '../../../protocol/operator/index.ts'
import type { AgentState } from '../../../protocol/v1/index.ts'
import type { Context } from '../../../src/runtime/index.ts'
import { readMasterList } from '../master-lists.ts'
import { type Amounts, addAmounts, amountsIn, noAmounts, type SomeAmounts } from './amounts.ts'

export interface Survey {
  /** Those that get tasks. */
  readonly agents: readonly AgentState[]
  /** Ids of the others. */
  readonly inactive: ReadonlySet<string | undefined>
  readonly total: Amounts
  /** What the tasks of this scheduler had at that time, by agent id. */
  readonly own: ReadonlyMap<string, Amounts>
  readonly weights: ReadonlyMap<string, number>
  /** By top-level role. */
  readonly limits: ReadonlyMap<string, SomeAmounts>
}

export const FRESH_MS = 10_000
/** An older survey is of no use. */
export const OUTDATED_MS = 60_000

export class Surveyor {
  /** Undefined until a master has answered. */
  last: Survey | undefined
  readonly #cx: Context
  readonly #own: () => Survey['own']
  readonly #onEnded: () => void
  readonly #readers: Array<() => void> = []
  #endedMs = Number.NEGATIVE_INFINITY

  constructor(cx: Context, own: () => Survey['own'], onEnded: () => void) {
    this.#cx = cx
    this.#own = own
    this.#onEnded = onEnded
  }

  /** Starts a survey unless there is a recent one. */
  keepFresh(): void {
    if (!this.isFresh(FRESH_MS) && this.#readers.length === 0) this.refresh(() => {})
  }

  isFresh(freshMs: number): boolean {
    return this.#cx.monotonic() - this.#endedMs < freshMs
  }

  /** Asks the master. Calls `then` even if it does not answer. */
  refresh(then: () => void): void {
    if (this.#readers.push(then) > 1) return
    const end = () => {
      this.#endedMs = this.#cx.monotonic()
      for (const reader of this.#readers.splice(0)) reader()
      this.#onEnded()
    }
    readMasterList(this.#cx, GetWeights, end, ({ get_weights }) =>
      readMasterList(this.#cx, GetQuota, end, ({ get_quota }) =>
        readMasterList(this.#cx, GetAgents, end, ({ get_agents }) => {
          const agents = get_agents.agents.filter(({ active }) => active)
          const limits = get_quota.status.configs.flatMap(({ role, limits = {} }) => {
            const values = Object.entries(limits).map(([name, { value }]) => [name, value])
            return values.length > 0 ? [[role, Object.fromEntries(values)] as const] : []
          })
          this.last = {
            agents,
            inactive: new Set(
              get_agents.agents
                .filter(({ active }) => !active)
                .map((each) => each.agent_info.id?.value),
            ),
            total: agents.reduce(
              (sum, { total_resources = [] }) => addAmounts(sum, amountsIn(total_resources)),
              noAmounts(),
            ),
            own: this.#own(),
            weights: new Map(
              get_weights.weight_infos.map(({ role = '', weight }) => [role, weight]),
            ),
            limits: new Map(limits),
          }
          end()
        }),
      ),
    )
  }
}
