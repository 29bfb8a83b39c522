/**
 * The leading master. It answers requests on the subject `<c>.leader`, and announces itself with an
 * event of kind `leader`.
 */
import Type, { type Static } from 'typebox'
import { document } from '../schemas/message.ts'
import { MasterInfo } from '../v1/agent.ts'

/** A request with any payload. The answer has the format of the request. */
export const Leader = document(
  'LEADER',
  Type.Object({
    /** Mailbox address of the leading master, exact. */
    pid: Type.String({ minLength: 3 }),
    /** Increases with every change of leadership. Every message of a leader carries it. */
    epoch: Type.Integer({ minimum: 1 }),
    master_info: MasterInfo,
    /**
     * Agents spread their registrations evenly over at least this time, ms. It increases with the
     * number of agents.
     */
    registration_spread_ms: Type.Optional(Type.Number({ minimum: 0 })),
  }),
)
export type Leader = Static<(typeof Leader)['body']>
