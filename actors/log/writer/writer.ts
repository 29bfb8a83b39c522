/**
 * The writer of a log on this node. It is elected for an owner and then appends for it; the cluster has one
 * elected writer at a time. Appends that arrive together share their messages. Several
 * messages are in flight at a time, and are answered in the order of their positions.
 *
 * Supervised beside its replica. If it is lost, its unanswered appends may or may not be in the log. The owner
 * learns of it through its monitor or by DEMOTED, and starts another election.
 */
import { failure } from '../../../protocol/errors.ts'
import { writerMessages } from '../../../protocol/log/index.ts'
import { type ChildSpec, child, parsePid, table } from '../../../src/runtime/index.ts'
import { type LogArgs, writerId } from '../replica/state.ts'
import { enqueueAppend } from './appending.ts'
import { confirm, elect, skipEpochs } from './electing.ts'
import { flushTo } from './outbox.ts'
import { followMembers } from './writer-members.ts'
import {
  newWriter,
  notWriter,
  release,
  stepDown,
  type WriterState,
  writes,
} from './writer-state.ts'

/** Maximum size of one entry; messages of the runtime are limited to 64 MiB. */
const ENTRY_BYTES_MAX = 8 * 1024 * 1024

export function writer(args: LogArgs): ChildSpec {
  return child({ id: writerId(args), behaviour, args, restart: 'permanent' })
}

const behaviour = table<WriterState, typeof writerMessages, LogArgs>({
  label: 'log writer',
  messages: writerMessages,
  init: newWriter,
  handlers: {
    ELECT(state, { lease }, cx) {
      if (state.lease !== undefined && lease === undefined && cx.from !== state.owner) {
        // A request to write one entry does not replace the holder of a lease, or a candidate for one.
        const { holder } = state.lease
        const remaining_ms = Math.max(0, state.leasedUntilMs - cx.monotonic())
        cx.refuse(failure('LOG_LEASED', { log: state.args.id, holder, remaining_ms }))
        return
      }
      stepDown(state, cx, `${cx.from} was elected`)
      state.owner = cx.from
      state.monitor = cx.monitor(cx.from)
      state.electing = cx.hold()
      state.lease = lease
      state.shortestMs = lease?.ms ?? 0
      elect(state, cx)
    },

    APPEND(state, { epoch, data }, cx) {
      if (data.length > ENTRY_BYTES_MAX) {
        cx.refuse(failure('TOO_LARGE', { size: data.length, limit: ENTRY_BYTES_MAX }))
      } else enqueueAppend(state, cx, epoch, { type: 'APPEND', data })
    },

    TRUNCATE(state, { epoch, to }, cx) {
      const { chosen } = state.coordinator
      if (writes(state, epoch) && to > chosen + 1) {
        const reason = `the log ends at ${chosen}`
        cx.refuse(failure('LOG_POSITION', { log: state.args.id, position: to, reason }))
      } else enqueueAppend(state, cx, epoch, { type: 'TRUNCATE', to })
    },

    CONFIRM(state, { epoch }, cx) {
      if (writes(state, epoch)) confirm(state, cx.hold(), cx)
      else cx.refuse(notWriter(state, epoch, 'a newer epoch has begun'))
    },

    SKIP_EPOCHS(state, { epoch, to }, cx) {
      if (writes(state, epoch)) skipEpochs(state, to, cx)
      else cx.refuse(notWriter(state, epoch, 'a newer epoch has begun'))
    },

    FLUSH(state, _body, cx) {
      flushTo(state, cx, parsePid(cx.from).node)
      cx.reply({})
    },

    MEMBERS(state, { ensemble, status }, cx) {
      followMembers(state, ensemble, status, cx)
    },

    RESIGN(state, { epoch }, cx) {
      if (!writes(state, epoch)) {
        cx.refuse(notWriter(state, epoch, 'a newer epoch has begun'))
        return
      }
      release(state, cx)
      state.owner = undefined
      stepDown(state, cx, 'its owner resigned')
      cx.reply({})
    },
  },
  down(state, { ref }, cx) {
    if (ref !== state.monitor) return
    state.owner = undefined
    stepDown(state, cx, 'its owner has ended')
  },
})
