/**
 * The agents that the master has lost contact with. It reports their tasks as running until it
 * gives up, which takes more than a minute. Only what operators are shown depends on this.
 */
import { GetAgentHealth } from '../../../protocol/operator/index.ts'
import { readList } from '../core/requests.ts'
import type { Core } from '../core/state.ts'

const FRESH_MS = 2000
/** Answers must also come while no master leads. */
const WAIT_MS = 500
/** Agents need a moment to find a new leader. */
const ELECTION_MS = 10_000

export class SilentAgents {
  /** The last known ones, if the master does not tell. */
  ids: ReadonlySet<string> = new Set()
  readonly #core: Core
  readonly #readers: Array<() => void> = []
  #askedMs = Number.NEGATIVE_INFINITY

  constructor(core: Core) {
    this.#core = core
  }

  get isFresh(): boolean {
    const { cx, tasks } = this.#core
    const isRecent = tasks.size === 0 || cx.monotonic() - this.#askedMs < FRESH_MS
    return isRecent && this.#readers.length === 0
  }

  whenFresh(then: () => void): void {
    const { cx } = this.#core
    if (this.isFresh) return void then()
    if (this.#readers.push(then) > 1) return
    this.#askedMs = cx.monotonic()
    const end = () => {
      for (const reader of this.#readers.splice(0)) reader()
    }
    cx.after('silent agents', WAIT_MS, end)
    readList(cx, GetAgentHealth, end, ({ get_agent_health: { agents, leading_ms } }) => {
      const isSilent = (state: string) =>
        state === 'disconnected' || (state === 'awaited' && leading_ms > ELECTION_MS)
      this.ids = new Set(agents.filter(({ state }) => isSilent(state)).map(({ id }) => id))
      end()
    })
  }
}
