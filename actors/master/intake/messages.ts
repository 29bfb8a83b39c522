/** Messages between a master and its intakes. */
import Type, { type Static } from 'typebox'
import { message } from '../../../protocol/schemas/message.ts'
import { Bytes } from '../../../protocol/schemas/schema.ts'

const Call = Type.Object({
  /** The subject on which it arrived. */
  subject: Type.String(),
  data: Bytes,
  /** Where the sender expects an answer. */
  reply: Type.Optional(Type.String()),
  /** The sender's login, if the broker reports it. */
  caller: Type.Optional(Type.String()),
  /** Only for members, so that the calls of frameworks do not pay for them. */
  caller_tags: Type.Optional(Type.Array(Type.String())),
})
/** A raw call, neither decoded nor validated. */
export type RawCall = Static<typeof Call>

/** From an intake, which sends the next batch after the answer. */
export const Calls = message(
  'CALLS',
  'Calls of frameworks and operators, in the order of service.',
  Type.Object({
    calls: Type.Array(Call),
    /** The longest time that one of them has waited for the master. */
    waited_ms: Type.Optional(Type.Number()),
  }),
  Type.Object({}),
)

/** From an intake. Senders that expect an answer were refused instead. */
export const CallsDropped = message(
  'CALLS_DROPPED',
  'Calls that were dropped since the last report.',
  Type.Object({
    senders: Type.Array(
      Type.Object({
        subject: Type.String(),
        count: Type.Integer(),
        /** Maximum number of waiting calls at the sender's rate limit, if that was exceeded. */
        capacity: Type.Optional(Type.Integer()),
      }),
    ),
  }),
)

/** To the intake of the frameworks. */
export const NoteFramework = message(
  'NOTE_FRAMEWORK',
  'A framework has subscribed or ended. Determines whose rate limit and counters apply to its calls.',
  Type.Object({
    framework_id: Type.String(),
    subscribed: Type.Boolean(),
    principal: Type.Optional(Type.String()),
  }),
)
