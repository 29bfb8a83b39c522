/** What the master reports about calls of a framework that it has not carried out. Meseta only. */
import Type, { type Static } from 'typebox'
import { named } from '../schemas/schema.ts'
import { TimeInfo } from '../v1/ids.ts'

const droppedCall = Type.Object({
  /** The type of the call. Absent if the master could not read it. */
  call: Type.Optional(Type.String()),
  /** True if the master ignored only `field`, and carried out the rest of the call. */
  partial: Type.Boolean(),
  /** An error code, such as INVALID_MESSAGE. */
  code: Type.String(),
  /** The path of the field at fault, such as `accept.operations[0].type`. */
  field: Type.Optional(Type.String()),
  /** For people: what was expected, and the type and size that came. It quotes no value. */
  message: Type.String(),
  /** How often this has happened. */
  count: Type.Integer({ minimum: 1 }),
  /** When it last happened. */
  time: TimeInfo,
})
/** A call that the master dropped, or a part of one that it ignored. */
export interface DroppedCall extends Static<typeof droppedCall> {}
export const DroppedCall = named<DroppedCall>('DroppedCall', droppedCall)

/** The reason alone. */
export type CallFault = Omit<DroppedCall, 'count' | 'time'>

/** @example summaryOf(dropped) // 'ignored a part of ACCEPT' */
export function summaryOf({ call = 'a call', partial }: CallFault): string {
  return partial ? `ignored a part of ${call}` : `dropped ${call}`
}
