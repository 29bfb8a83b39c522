/**
 * The unfinished operations of a scheduler that have an id. Unlike tasks, every operation gets an
 * answer in reconciliation: an agent reports one that never arrived as unknown.
 */
import type { OperationState, OperationStatus } from '../../protocol/v1/status.ts'

interface Known {
  readonly agentId: string
  /** Monotonic time of the call or of the last status. */
  heardMs: number
  /** Reconciliation has asked, and there has been no answer yet. */
  asked: boolean
}

/** After these states nothing more happens to an operation. */
const OVER: ReadonlySet<OperationState> = new Set<OperationState>([
  'OPERATION_FINISHED',
  'OPERATION_FAILED',
  'OPERATION_ERROR',
  'OPERATION_DROPPED',
  'OPERATION_GONE_BY_OPERATOR',
  'OPERATION_UNKNOWN',
])

/** Limited by the number of unfinished operations that the owner requested. */
export class KnownOperations {
  readonly #operations = new Map<string, Known>()

  sent(operationId: string, agentId: string, nowMs: number): void {
    this.#operations.set(operationId, { agentId, heardMs: nowMs, asked: false })
  }

  heard({ operation_id, state }: OperationStatus, nowMs: number): void {
    const known = this.#operations.get(operation_id?.value ?? '')
    if (known === undefined) return
    known.asked = false
    known.heardMs = nowMs
    if (OVER.has(state)) this.#operations.delete(operation_id?.value ?? '')
  }

  /** Marks all of them for reconciliation. */
  markAllUnreconciled(): void {
    for (const known of this.#operations.values()) known.asked = true
  }

  /** Marks operations without an update for `silenceMs`: the call or its result may be lost. */
  markSilentUnreconciled(nowMs: number, silenceMs: number): void {
    for (const known of this.#operations.values()) {
      if (nowMs - known.heardMs >= silenceMs) known.asked = true
    }
  }

  /** The operations to reconcile, in the format of the call. */
  unreconciled(): Array<{ operation_id: { value: string }; agent_id: { value: string } }> {
    const asked = []
    for (const [value, known] of this.#operations) {
      if (known.asked) asked.push({ operation_id: { value }, agent_id: { value: known.agentId } })
    }
    return asked
  }
}
