/**
 * Finds the mail for the entities of this node, and hands the mail to those entities.
 *
 * No caller tells the receiver of its mail, so the host looks for it. A sweep lists the names of
 * all mail in pages (sweeps.ts). The names are sorted by receiver, and for one receiver by the time
 * of sending.
 *
 * For each page, this file groups the names by receiver, asks the receiver's `Mailbox` which
 * messages to try now, reads those messages, and delivers them.
 */
import { FetchVariables, ListVariables } from '../../../../protocol/state/index.ts'
import { mebibyte } from '../../../../src/base/bytes.ts'
import {
  MAIL_PREFIX,
  mailboxOf,
  nameOf,
  receiverOfMail,
  VALUE_IS_LOST,
} from '../../store/record.ts'
import { stateOptions } from '../../store/storage.ts'
import { BACKLOG_MAX, PAGE_LENGTH, RETRY_MS, Sweep, type SweepHost } from '../sweeps.ts'
import { type Hold, type Mail, Mailbox } from './mailbox.ts'

/**
 * The sweep pauses while the mail that waits in memory for a turn exceeds this size, or while more
 * than 500 entities (`BACKLOG_MAX`) wait for a turn with mail. So 1 GiB of stored mail does not
 * fill the node's memory.
 */
const MAIL_BYTES_MAX = 16 * mebibyte
/**
 * A read that takes this long makes the next read shorter (see `MailReader`). A replica that has
 * just taken over the replicated state must read each message from its log, which is slow.
 */
const READ_MS = 1_000
/**
 * A busy state is slow for any request, and shorter reads would only starve the mail. So a read may
 * also take this many times as long as the listing.
 */
const BUSY_FACTOR = 4
/** How many messages a read asks for. Only one read runs at a time, so it must keep up with all callers. */
const READ_LENGTH_MIN = 32
const READ_LENGTH_MAX = 2_048
/** A page is this much longer than a read, because it also has the mail of other nodes. */
const PAGE_FACTOR = 3
/** A message whose value is lost names no sender, so no other message can wait behind it. */
const UNREADABLE: Hold = { type: 'a message', sender: '', reason: VALUE_IS_LOST, blocks: 'none' }

/** Creates the sweep over all mail. The host starts each pass with `request()`. */
export function mailSweep(host: SweepHost): Sweep {
  // The mailboxes for which the current pass has found mail.
  const seen = new Set<Mailbox>()
  const reader = new MailReader(host)
  return new Sweep(host, {
    range: () => ({ prefix: MAIL_PREFIX }),
    pageLength: () => Math.max(PAGE_LENGTH, PAGE_FACTOR * reader.length),
    isAhead: () => host.bytes.mail > MAIL_BYTES_MAX || host.turns.lengthOf('mail') > BACKLOG_MAX,
    visit: (page, then, listingMs) =>
      extend(host, page, (listed) => {
        const wanted: MailToFetch[] = []
        for (const [mailbox, names] of byMailbox(host, listed)) {
          seen.add(mailbox)
          for (const name of select(host, mailbox, names)) wanted.push({ name, mailbox })
        }
        reader.patienceMs = READ_MS + BUSY_FACTOR * listingMs
        reader.deliver(wanted, (cut) => {
          // The next page begins after all mail of the last receiver, since `~` sorts after the
          // names in a mailbox. An entity's mail is always read from its beginning, because an
          // earlier message may have been stored meanwhile. If `order/42` has 800 messages and the
          // page ends after 500, the other 300 wait for the next pass.
          const last = receiverOfMail(cut ?? page.at(-1)!)
          then(`${mailboxOf(last)}~`, cut !== undefined)
        })
      }),
    completed() {
      // A mailbox in which a whole pass has found no mail is empty, or belongs to another node now.
      for (const [name, mailbox] of host.mailboxes)
        if (!seen.has(mailbox)) host.mailboxes.delete(name)
      seen.clear()
    },
  })
}

type MailToFetch = Pick<Mail, 'name' | 'mailbox'>

/**
 * Lengthens a full page whose last receiver has held messages. Otherwise the held messages could
 * fill every page, and hide the later mail for ever. For example, with 600 held messages the
 * mailbox is listed again with a limit of 600 + 500 names. If that request fails, `then` gets the
 * page as it was.
 */
function extend(
  host: SweepHost,
  page: readonly string[],
  then: (names: readonly string[]) => void,
): void {
  const address = receiverOfMail(page.at(-1)!)
  const held = host.mailboxes.get(nameOf(address))?.held.size ?? 0
  if (held === 0 || page.length < PAGE_LENGTH) return void then(page)
  const range = { prefix: mailboxOf(address), limit: held + PAGE_LENGTH }
  host.cx.ask(host.state, ListVariables, range, stateOptions, (outcome) => {
    const others = page.filter((name) => !name.startsWith(range.prefix))
    then(outcome.ok ? [...others, ...outcome.value.names] : page)
  })
}

/**
 * Groups the names by the mailbox of their receiver, and leaves out the receivers for which another
 * node is responsible. Creates the missing mailboxes, and notes each mailbox's oldest message.
 */
function byMailbox(host: SweepHost, names: readonly string[]): Map<Mailbox, string[]> {
  const groups = new Map<Mailbox, string[]>()
  for (const name of names) {
    const address = receiverOfMail(name)
    if (!host.reportsOn(address)) continue
    const mailbox = host.mailboxes.get(nameOf(address)) ?? new Mailbox(address, host.cx.monotonic())
    if (!groups.has(mailbox)) {
      host.mailboxes.set(nameOf(address), mailbox)
      mailbox.oldest = name
      groups.set(mailbox, [])
    }
    groups.get(mailbox)!.push(name)
  }
  return groups
}

/**
 * Returns the messages of one mailbox that are to be read and delivered now. There are none if the
 * receiver is in memory and takes no mail at present. If no node hosts the receiver's type, the
 * messages are held with that reason, so that `meseta entity stuck` shows them.
 */
function select(host: SweepHost, mailbox: Mailbox, names: readonly string[]): readonly string[] {
  const { address } = mailbox
  const nowMs = host.cx.monotonic()
  if (host.find(address)?.takesMail === false) return []
  const selected = mailbox.select(names, nowMs)
  if (host.types.has(address.entity)) return selected
  const reason = `no node hosts the type ${address.entity}`
  for (const name of selected)
    mailbox.hold(name, { type: 'a message', sender: '', reason, blocks: 'none' }, nowMs)
  return []
}

/**
 * Reads messages from the replicated state, and adapts the length of each read to its speed. A read
 * that succeeds in time doubles the length, and any other read divides it by 4, always within 32
 * to 2,048. For example, two slow reads take the first length of 250 to 62 and then to 32.
 */
class MailReader {
  /** A read that takes longer is slow. */
  patienceMs = READ_MS
  readonly #host: SweepHost
  /** The number of messages that the next read asks for. */
  #length = PAGE_LENGTH / 2

  constructor(host: SweepHost) {
    this.#host = host
  }

  get length(): number {
    return this.#length
  }

  /**
   * Reads the first messages of `wanted` with one request, and gives each to its receiver.
   * @param then gets the name of the last message that was read, if the messages were too many or
   *   too large for one read: of 400 wanted messages, a read of 250 gives the 250th name. The rest
   *   is not lost, because taking the delivered messages leads to another sweep
   * @param mayRepeat whether a failed read is tried once more, after 1 s
   */
  deliver(wanted: readonly MailToFetch[], then: (cut?: string) => void, mayRepeat = true): void {
    if (wanted.length === 0) return void then()
    const host = this.#host
    const { cx } = host
    const names = wanted.slice(0, this.#length).map(({ name }) => name)
    const startMs = cx.monotonic()
    const request = { names, allows_unreadable: true }
    cx.ask(host.state, FetchVariables, request, stateOptions, (outcome) => {
      const isFast = outcome.ok && cx.monotonic() - startMs < this.patienceMs
      const length = isFast ? 2 * this.#length : Math.floor(this.#length / 4)
      this.#length = Math.max(READ_LENGTH_MIN, Math.min(length, READ_LENGTH_MAX))
      if (!outcome.ok) {
        cx.log('warn', `could not read mail, and tries again: ${outcome.error.message}`)
        // After a second failure the sweep goes on, so that mail which cannot be read does not stop
        // all other mail. The next sweep returns to the skipped messages.
        return cx.after('read mail', RETRY_MS, () =>
          mayRepeat ? this.deliver(wanted, then, false) : then(),
        )
      }
      const { variables } = outcome.value
      const batches = new Map<Mailbox, Mail[]>()
      for (const [index, { version, value, is_unreadable }] of variables.entries()) {
        const { name, mailbox } = wanted[index]!
        if (is_unreadable) mailbox.hold(name, UNREADABLE, cx.monotonic())
        // Since the listing, the message may have been taken, or its receiver may have moved.
        if (value === undefined || !host.owns(mailbox.address)) continue
        if (!batches.has(mailbox)) batches.set(mailbox, [])
        batches.get(mailbox)!.push({ kind: 'mail', name, mailbox, version, value })
      }
      for (const [{ address }, mail] of batches) host.activate(address).deliver(mail)
      then(variables.length < wanted.length ? names[variables.length - 1] : undefined)
    })
  }
}
