/** The master's part of nominations. The allocator decides (actors/allocator/nominations), but stores no tasks. */
import type { RescindEarlier } from '../../../protocol/allocator/nominations.ts'
import type { Payload } from '../../../protocol/schemas/message.ts'
import type { Context } from '../../../src/runtime/index.ts'
import { rescindOffers } from '../books/offers.ts'
import type { MasterState } from '../books/state.ts'

/** RESCIND_EARLIER. */
export function rescindEarlier(
  state: MasterState,
  { framework_id, agent_ids, until_ms }: Payload<typeof RescindEarlier>,
  cx: Context,
): void {
  const offers = agent_ids.flatMap((id) => [...(state.agents.get(id)?.offers ?? [])])
  const earlier = offers.filter(
    ({ framework, createdMs }) => framework.id === framework_id && createdMs <= until_ms,
  )
  rescindOffers(state, earlier, cx)
}
