/**
 * Long lists in pages. With `page_size`, a call that lists gets its answer in pages. Every page
 * except the last has a `next_page_token`, with which the same call continues. The first request
 * fixes the entries and their order, so that nothing is missing or repeated when something changes
 * in the meantime. Without `page_size` the answer comes as a whole, or is refused if it does not
 * fit into one message.
 *
 * Meseta only: Mesos' operator API always returns the whole list, over HTTP.
 */

import Type, { type TProperties } from 'typebox'
import { member } from './family.ts'
import { isObject } from './is-object.ts'
import type { Message } from './message.ts'

/** Fields of a call that lists, in addition to its own. */
const pageRequest = {
  /**
   * Maximum number of entries in one page, which has fewer if they do not fit. Absent: the whole
   * list at once.
   */
  page_size: Type.Optional(Type.Integer({ minimum: 1, maximum: Number.MAX_SAFE_INTEGER })),
  /** Continues a list. Taken from the previous page, for the same call. */
  page_token: Type.Optional(Type.String()),
}

/** Fields of its answer, in addition to the list. */
const pageReply = {
  /** Requests the next page. Absent in the last one. */
  next_page_token: Type.Optional(Type.String()),
}

/**
 * A call that lists. `fields` are all fields but `type` and the paging fields. Its answer contains
 * its type.
 */
export function list<
  const Name extends string,
  Answer extends TProperties,
  Fields extends TProperties = Record<never, never>,
>(name: Name, doc: string, answer: Answer, fields: Fields = {} as Fields) {
  const reply = Type.Object({ type: Type.Literal(name), ...answer, ...pageReply })
  return member(name, doc, { ...fields, ...pageRequest }, reply)
}

/** Whether the answer to a call may come in pages. */
export function isList({ body }: Message): boolean {
  return 'page_size' in (body as unknown as { properties: object }).properties
}

/** Combines all pages into one answer: arrays at the same place are concatenated. */
export function joinPages<Answer extends object>(pages: readonly Answer[]): Answer {
  const { next_page_token: _, ...joined } = pages.reduce(join) as Record<string, unknown>
  return joined as Answer
}

function join<T>(left: T, right: T): T {
  if (Array.isArray(left) && Array.isArray(right)) return [...left, ...right] as T
  if (!isObject(left) || !isObject(right)) return right
  const joined: Record<string, unknown> = { ...left }
  for (const [name, value] of Object.entries(right)) {
    joined[name] = name in joined ? join(joined[name], value) : value
  }
  return joined as T
}
