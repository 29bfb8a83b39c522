/** Finds the parts with the data that a user has named. */
import type { Part } from '../file.ts'
import { partName, type SavedData, standsFor, storageSubject } from './part.ts'

/**
 * @param given a service, also with an index, or else named storage or what mounts it. The name of a part works too.
 */
export function partsNamed(all: readonly Part[], given: string): Part[] {
  const name = given.replace(/^data:(?!\d+$)/, '')
  const choices = [
    (part: Part) => standsFor(partName(name), part.name),
    (part: Part) => part.name === partName(storageSubject(name)),
    (part: Part) => (part.content as SavedData).users?.includes(name),
  ]
  return choices.map((isMeant) => all.filter(isMeant)).find(({ length }) => length > 0) ?? []
}
