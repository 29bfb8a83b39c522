/** Asks replicas how they are: whether this node can write the log, and whether others could instead. */
import { Positions } from '../../protocol/log/index.ts'
import type { Payload, Reply } from '../../protocol/schemas/message.ts'
import type { Context, Outcome } from '../../src/runtime/index.ts'
import { isVoter, tallyOf } from './quorum.ts'
import { replicaOf, timing } from './replica/state.ts'

const options = { timeoutMs: timing.requestMs }

/** Calls `then` once, when each of the replicas has answered or timed out. */
export function askPositions(
  id: string,
  nodes: readonly string[],
  { timeoutMs = timing.requestMs, ...body }: Payload<typeof Positions> & { timeoutMs?: number },
  cx: Context,
  then: (outcomes: ReadonlyMap<string, Outcome<Reply<typeof Positions>>>) => void,
): void {
  const asked = new Set(nodes)
  const outcomes = new Map<string, Outcome<Reply<typeof Positions>>>()
  if (asked.size === 0) then(outcomes)
  for (const node of asked) {
    cx.ask(replicaOf({ id }, node), Positions, body, { timeoutMs }, (outcome) => {
      if (outcomes.set(node, outcome).size === asked.size) then(outcomes)
    })
  }
}

/** Calls `then` with the reason if the replica on this node cannot use its disk. */
export function askOwnDisk(
  id: string,
  cx: Context,
  then: (problem: string | undefined) => void,
): void {
  cx.ask(replicaOf({ id }, cx.node), Positions, {}, options, (outcome) =>
    then(
      !outcome.ok && outcome.error.code === 'STORAGE_FAILED' ? outcome.error.message : undefined,
    ),
  )
}

/** Calls `found` if the replicas on the other nodes make a quorum, perhaps several times. */
export function askOtherVoters(
  id: string,
  nodes: readonly string[],
  cx: Context,
  found: () => void,
): void {
  const reports = new Map<string, Reply<typeof Positions>>()
  for (const node of nodes.filter((each) => each !== cx.node)) {
    cx.ask(replicaOf({ id }, node), Positions, {}, options, (outcome) => {
      if (!outcome.ok) return
      reports.set(node, outcome.value)
      if (tallyOf(outcome.value.ensemble, reports, isVoter).verdict === 'ACCEPTED') found()
    })
  }
}
