/**
 * What must go before an entity is erased: the answers to its requests, its mailbox, and its given-up messages.
 * That may take several commits. The removal itself comes last, so a repeated request goes on where the first
 * has ended.
 */
import type { Context, Pid } from '../../../src/runtime/index.ts'
import type { Change } from '../store/change.ts'
import { givenUpFolder, parseGivenUp } from '../store/given-up.ts'
import { type Letter, lettersAt, release } from '../store/letters.ts'
import { accessTo, namesIn, type StateAccess } from '../store/listing.ts'
import { mailboxOf } from '../store/record.ts'
import { discard } from './fates.ts'
import type { Instance } from './instance.ts'

const NO_EVENT = new Uint8Array()

interface Home {
  readonly cx: Context
  readonly state: Pid
}

export class Erasure {
  readonly #instance: Instance
  /** Undefined until all are found. */
  #letters: Letter[] | undefined

  /**
   * The entity must take no turn until `found` is called, or it could give up further messages.
   * @param found gets the reason if the state has not answered
   */
  constructor(instance: Instance, { cx, state }: Home, found: (failure?: string) => void) {
    this.#instance = instance
    instance.hadRemains = false
    cx.job(
      () => lettersOf(instance, accessTo(state, cx)),
      (outcome) => {
        if (outcome.ok) this.#letters = outcome.value
        found(outcome.ok ? undefined : outcome.error.message)
      },
    )
  }

  get isSearching(): boolean {
    return this.#letters === undefined
  }

  /** Adds to a commit as much as fits. Returns whether nothing is left. */
  advance(change: Change): boolean {
    const [instance, letters] = [this.#instance, this.#letters!]
    instance.hadRemains ||= letters.length > 0
    while (letters.length > 0 && change.hasRoom) release(letters.pop()!, discard(instance), change)
    return letters.length === 0 && instance.eraseAnswers(change)
  }
}

/** In this order, a message that an operator retries meanwhile is found in one of its two places. */
async function lettersOf({ address }: Instance, state: StateAccess): Promise<Letter[]> {
  const isOwn = (name: string) => parseGivenUp(name).to.id === address.id
  const letters: Letter[] = []
  const add = async (names: readonly string[]) => {
    for await (const page of lettersAt(state, names))
      for (const letter of page) letters.push({ ...letter, event: NO_EVENT })
  }
  await add(await namesIn(state, givenUpFolder(address.entity), isOwn))
  await add(await namesIn(state, mailboxOf(address)))
  return letters
}
