/**
 * Deletes what must go before an entity is erased. A removal deletes only the entity's snapshot,
 * timers and invocations. An erasure also deletes the other places that may hold the entity's data:
 * the stored answers to its requests, the mail that waits in its mailbox, and its given-up
 * messages, which are kept for an operator after they have failed.
 *
 * An erasure first searches for the messages, and then deletes them. That may take several commits:
 * one commit has room for about 1,000 variables, so 2,500 messages need at least 3. The removal
 * itself comes last. So if the node dies halfway, the repeated request finds what is left, and goes
 * on.
 */
import type { Context, Pid } from '../../../../src/runtime/index.ts'
import type { Change } from '../../store/change.ts'
import { givenUpFolder, parseGivenUp } from '../../store/given-up.ts'
import { accessTo, namesIn, type StateAccess } from '../../store/listing.ts'
import { mailboxOf } from '../../store/record.ts'
import { messagesAt, release, type StoredMessage } from '../../store/stored-messages.ts'
import { discard } from '../mail/message-outcomes.ts'
import type { Instance } from './instance.ts'

/**
 * Replaces the body of each message that is found, so that a large mailbox does not fill memory.
 */
const NO_EVENT = new Uint8Array()

interface ErasureHost {
  readonly cx: Context
  /** The actor of the replicated state. */
  readonly state: Pid
}

export class Erasure {
  readonly #instance: Instance
  /** The messages that are still to be deleted. Undefined until the search has found them all. */
  #messages: StoredMessage[] | undefined

  /**
   * Starts the search. The entity must take no turn until `found` is called, because a turn could
   * give up a further message, which the search would miss.
   * @param found is called when the search ends, with a reason if the replicated state has not
   *   answered
   */
  constructor(instance: Instance, { cx, state }: ErasureHost, found: (failure?: string) => void) {
    this.#instance = instance
    instance.hadRemains = false
    cx.job(
      () => messagesOf(instance, accessTo(state, cx)),
      (outcome) => {
        if (outcome.ok) this.#messages = outcome.value
        found(outcome.ok ? undefined : outcome.error.message)
      },
    )
  }

  get isSearching(): boolean {
    return this.#messages === undefined
  }

  /**
   * Adds as many deletions to `change` as fit: first the messages, then the answers. Returns true
   * if nothing is left, so that the removal can follow. Call this only after the search has ended.
   */
  advance(change: Change): boolean {
    const instance = this.#instance
    const messages = this.#messages!
    // `ERASE` answers whether there was anything to erase. Messages count, even without a snapshot.
    instance.hadRemains ||= messages.length > 0
    while (messages.length > 0 && change.hasRoom)
      release(messages.pop()!, discard(instance), change)
    return messages.length === 0 && instance.eraseAnswers(change)
  }
}

/**
 * Finds the entity's given-up messages, and then its mail. An operator's retry moves a message from
 * the given-up list to the mailbox. In this order, a message that moves during the search is found
 * in at least one place. In the other order, the search could miss the message in both. A message
 * that is found in both is not discarded twice: the commit expects the variable that is gone, and
 * fails.
 */
async function messagesOf({ address }: Instance, state: StateAccess): Promise<StoredMessage[]> {
  // The given-up messages of all entities of one type share a folder.
  const isOwn = (name: string) => parseGivenUp(name).to.id === address.id
  const messages: StoredMessage[] = []
  const add = async (names: readonly string[]) => {
    for await (const page of messagesAt(state, names))
      for (const message of page) messages.push({ ...message, event: NO_EVENT })
  }
  await add(await namesIn(state, givenUpFolder(address.entity), isOwn))
  await add(await namesIn(state, mailboxOf(address)))
  return messages
}
