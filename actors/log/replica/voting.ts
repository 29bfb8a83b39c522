/** Handles messages of proposers: promises, writes, and announcements of chosen entries. */
import type {
  Chosen,
  Learn,
  Learned,
  PromiseRequest,
  WriteRequest,
} from '../../../protocol/log/index.ts'
import type { Payload } from '../../../protocol/schemas/message.ts'
import type { Context, Handlers } from '../../../src/runtime/index.ts'
import { isCurrent } from '../members/member-handlers.ts'
import { markCorrupt, storeOf, takesEntries, unreadable, whenDurable } from './journal.ts'
import { leased, remainingFor } from './lease.ts'
import { grant, refusesLease } from './lease-handlers.ts'
import { noteLingering } from './lingering.ts'
import { readBody } from './records.ts'
import * as replicas from './replica.ts'
import type { ReplicaState } from './state.ts'
import { afterLearning } from './waiters.ts'

type Messages = readonly [
  typeof PromiseRequest,
  typeof WriteRequest,
  typeof Chosen,
  typeof Learned,
  typeof Learn,
]

export const voting: Handlers<ReplicaState, Messages> = {
  PROMISE(state, request, cx) {
    const held = cx.hold()
    const now = cx.monotonic()
    const { position, proposal, lease } = request
    const remaining = remainingFor(state.lease, lease?.holder, now)
    if (position === undefined && remaining > 0) {
      cx.answer(held, leased(state.lease, remaining))
      return
    }
    if (!isCurrent(state, request, cx) || (lease !== undefined && refusesLease(state, lease, cx))) {
      cx.answer(held, { type: 'IGNORED' })
      return
    }
    const outcome = replicas.promise(state.replica, request)
    if (lease !== undefined && outcome.type === 'ANSWER' && outcome.reply.type === 'ACCEPT') {
      Object.assign(outcome.reply, grant(state, now, proposal, lease))
    }
    whenDurable(state, cx, () => {
      if (outcome.type === 'ANSWER') cx.answer(held, outcome.reply)
      else answerLearned(outcome.position)
    })

    function answerLearned(position: number): void {
      cx.job(
        () => readBody(storeOf(state), position),
        (read) => {
          if (!read.ok) return unreadable(state, cx, read.error)
          const { generations, begin } = state.replica
          if (position < begin) {
            // A truncation has overtaken the read, and may not be on disk yet.
            whenDurable(state, cx, () => cx.answer(held, { type: 'ACCEPT', generations, begin }))
          } else if (read.value.ok) {
            const body = read.value.value
            cx.answer(held, { type: 'ACCEPT', generations, learned: true, body })
          } else markCorrupt(state, cx, read.value.error)
        },
      )
    }
  },

  WRITE(state, request, cx) {
    if (!takesEntries(state, cx)) return cx.reply({ type: 'IGNORED' })
    const held = cx.hold()
    const vote = isCurrent(state, request, cx)
      ? replicas.write(state.replica, request)
      : ({ type: 'IGNORED' } as const)
    const reply = vote.type === 'ACCEPT' ? { ...vote, asks_writer: true } : vote
    whenDurable(state, cx, () => cx.answer(held, reply))
  },

  CHOSEN(state, body, cx) {
    replicas.chosen(state.replica, body)
    noteLingering(state, cx, body.linger_ms)
    afterLearning(state, cx)
  },

  LEARNED(state, body, cx) {
    if (takesEntries(state, cx)) learn(state, body, cx)
  },

  LEARN(state, body, cx) {
    const held = cx.hold()
    learn(state, body, cx)
    whenDurable(state, cx, () => cx.answer(held, {}))
  },
}

function learn(
  state: ReplicaState,
  { entries, begin }: Payload<typeof Learned>,
  cx: Context,
): void {
  for (const entry of entries) replicas.learn(state.replica, entry)
  if (begin !== undefined) replicas.truncated(state.replica, begin)
  afterLearning(state, cx)
}
