/** Declares calls by the form of their answers. Lists are in paging.ts. */
import Type, { type Static, type TProperties } from 'typebox'
import { member } from './family.ts'
import { Empty, named } from './schema.ts'

/** The answer to a change. */
export const accepted = named<Static<typeof Empty>>('Accepted', Empty)

/** A call whose answer repeats its type. */
export function answered<
  const Name extends string,
  Fields extends TProperties,
  Answer extends TProperties,
>(name: Name, doc: string, fields: Fields, answer: Answer) {
  return member(name, doc, fields, Type.Object({ type: Type.Literal(name), ...answer }))
}
