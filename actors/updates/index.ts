/**
 * The status-update manager: a durable stream of statuses for each task. Each status is on disk
 * before it is forwarded. It is repeated with back-off until the scheduler's acknowledgement with
 * its uuid is on disk, and only then comes the next one. So a scheduler gets every status at least
 * once and in order, and only the last one can be repeated. Supervised by the agent, which crashes
 * with it; both then recover from disk. A failed write ends both, because the content of the disk
 * is then unknown.
 */
import { agentToUpdates } from '../../protocol/agent/updates.ts'
import { type ChildSpec, statechart } from '../../src/runtime/index.ts'
import {
  acknowledge,
  cleanUp,
  resend,
  store,
  type UpdatesArgs,
  type UpdatesState,
} from './forwarding.ts'
import { lifecycle } from './machine.ts'

export type { UpdatesArgs }

const behaviour = statechart<UpdatesState, typeof agentToUpdates, UpdatesArgs>({
  label: 'updates',
  messages: agentToUpdates,
  machine: lifecycle,
  handlers: {
    STORE_UPDATE: store,
    ACKNOWLEDGE_STREAM: acknowledge,
    PAUSE_UPDATES: (_state, _body, cx) => cx.raise({ type: 'PAUSE' }),
    RESUME_UPDATES(state, { framework_id }, cx) {
      if (framework_id === undefined) cx.raise({ type: 'RESUME' })
      else resend(state, framework_id.value, cx)
    },
    CLEAN_UP_STREAMS: (state, { framework_id }, cx) => cleanUp(state, framework_id.value, cx),
  },
})

/** The status-update manager of `args.owner`, its parent. */
export function updates(args: UpdatesArgs): ChildSpec<UpdatesArgs> {
  return { id: 'updates', behaviour, args }
}
