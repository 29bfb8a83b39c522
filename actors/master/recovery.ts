/** Recovery: a new leader reads the known agents and its epoch from the registry. */

import { advice } from '../../protocol/errors.ts'
import type { Elected } from '../../protocol/master/election.ts'
import { RecoverRegistry } from '../../protocol/master/registrar.ts'
import type { Payload } from '../../protocol/schemas/message.ts'
import { fromRegistry } from '../../src/registry/index.ts'
import { type Context, deepFreeze } from '../../src/runtime/index.ts'
import { recoverPolicy } from './access/policy.ts'
import { count } from './books/counters.ts'
import { adoptRegistry } from './books/registry.ts'
import type { MasterState } from './books/state.ts'

/** As in Mesos. */
const REGISTRY_FETCH_TIMEOUT_MS = 60_000

/** Raises RECOVERED. Without the registry the master cannot lead, and exits. */
export function recover(
  state: MasterState,
  { epoch, position, replicas }: Payload<typeof Elected>,
  cx: Context,
): void {
  state.masters = replicas ?? state.masters
  const options = { timeoutMs: REGISTRY_FETCH_TIMEOUT_MS }
  const body = { master_id: state.info.id, epoch, position }
  const begunMs = cx.monotonic()
  cx.ask(state.registrar, RecoverRegistry, body, options, (outcome) => {
    if (!outcome.ok) {
      const { code, message } = outcome.error
      throw new Error(`could not recover the registry: ${code}: ${message} ${advice(code)}`)
    }
    // Frozen, so that unchanged returning agents share its documents.
    adoptRegistry(state, fromRegistry(deepFreeze(outcome.value)))
    count(state, 'registrar/state_fetch_ms', cx.monotonic() - begunMs)
    recoverPolicy(state, cx, () => cx.raise({ type: 'RECOVERED' }))
  })
}
