/**
 * Keeps the nodes of a singleton on one state. On a node with a state of its own, the actor would find other variables
 * after a move: a counter would start again, and no version would protect it.
 */
import { LocateState } from '../../../protocol/state/index.ts'
import type { Context } from '../actor/context.ts'
import { pid } from '../pid.ts'

const RETRY_MS = 1000
const TIMER = 'same state'

/** Fails this node if it and the other one have separate states. Replaces an earlier check that waits to be repeated. */
export function requireSameState(id: string, other: string, cx: Context): void {
  cx.cancel(TIMER)
  if (other === cx.node) return
  const again = () => cx.after(TIMER, RETRY_MS, () => requireSameState(id, other, cx))
  const askReplicas = (node: string, then: (replicas: readonly string[]) => void) =>
    cx.ask(pid('state', node), LocateState, {}, {}, (outcome) => {
      if (outcome.ok && outcome.value.replicas !== undefined) then(outcome.value.replicas)
      else if (!outcome.ok && ['TIMEOUT', 'DISCONNECTED'].includes(outcome.error.code)) again()
    })
  askReplicas(cx.node, (own) =>
    askReplicas(other, (others) => {
      // The lists differ while members change.
      if (own.some((node) => others.includes(node))) return
      const replicas = [...others, ...own].map((node) => `'${node}'`).join(', ')
      const detail =
        `it would share the singleton ${id} with the node ${other}, but not its state. ` +
        `To share both, give each node the option replicas: [${replicas}], with the node that has the data first, and start the others on empty directories. ` +
        'To keep them apart, give the singleton another id'
      cx.stop(cx.self, { kind: 'crashed', detail, fatal: true, lasting: true })
    }),
  )
}
