/**
 * The lost data that a restore leaves out, because the backup has only a live copy of it. The files of a
 * database may not fit together in such a copy, so the user must choose it by name.
 */
import { shortName } from '../../../../protocol/work/names.ts'
import { type SavedData, storageSubject } from '../part.ts'
import type { Place } from './facts.ts'

export class Unchosen {
  /** The operands that choose all of it. */
  readonly names = new Set<string>()
  readonly #placeIds = new Set<string>()
  readonly #out: (text: string) => void

  constructor(out: (text: string) => void) {
    this.#out = out
  }

  add(part: string, saved: SavedData, places: readonly Place[]): void {
    for (const place of places) if (isInCopy(saved, place)) this.#placeIds.add(place.id)
    this.#leaveOut(part, saved, 'its data is lost, and the backup has a copy of live files')
  }

  /** Whether a dump or a state must wait too. Its load would start the service on empty volumes. */
  holdsBack(part: string, saved: SavedData, lostIds: readonly string[]): boolean {
    if (saved.source === 'storage' || !lostIds.some((id) => this.#placeIds.has(id))) return false
    this.#leaveOut(part, saved, 'its service also needs storage that is left out')
    return true
  }

  #leaveOut(part: string, { service }: SavedData, reason: string): void {
    this.names.add(service)
    this.#out(`left out ${part}: ${reason}. To restore it, add: ${service}\n`)
  }
}

function isInCopy({ live }: SavedData, { storage }: Place): boolean {
  return (
    storage === undefined || live?.volumes.includes(storageSubject(shortName(storage))) === true
  )
}
