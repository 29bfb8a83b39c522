/**
 * The agents that the master has lost contact with. It reports their tasks as running until it
 * gives up, which takes more than a minute. Only what operators are shown depends on this.
 */
import { GetAgentHealth } from '../../../protocol/operator/index.ts'
import { readMasterList } from '../core/requests.ts'
import type { SchedulerState } from '../state.ts'

const FRESH_MS = 2000
/** Answers must also come while no master leads. */
const WAIT_MS = 500
/** Agents need a moment to find a new leader. */
const ELECTION_MS = 10_000

interface Known {
  silent: ReadonlySet<string>
  askedMs: number
  /** Set while an answer is awaited. */
  waiting?: Array<(silent: ReadonlySet<string>) => void> | undefined
}

const known = new WeakMap<SchedulerState, Known>()

/** Calls `then` with their ids, or with the last known ones if the master does not tell. */
export function withSilentAgents(
  state: SchedulerState,
  then: (silent: ReadonlySet<string>) => void,
): void {
  const { cx } = state
  const own = known.get(state) ?? { silent: new Set(), askedMs: Number.NEGATIVE_INFINITY }
  known.set(state, own)
  if (own.waiting !== undefined) return void own.waiting.push(then)
  if (state.tasks.size === 0 || cx.monotonic() - own.askedMs < FRESH_MS) {
    then(own.silent)
    return
  }
  own.askedMs = cx.monotonic()
  own.waiting = [then]
  const end = () => {
    const { waiting = [] } = own
    own.waiting = undefined
    for (const each of waiting) each(own.silent)
  }
  cx.after('silent agents', WAIT_MS, end)
  readMasterList(cx, GetAgentHealth, end, ({ get_agent_health: { agents, leading_ms } }) => {
    const isSilent = (state: string) =>
      state === 'disconnected' || (state === 'awaited' && leading_ms > ELECTION_MS)
    own.silent = new Set(agents.filter(({ state }) => isSilent(state)).map(({ id }) => id))
    end()
  })
}
