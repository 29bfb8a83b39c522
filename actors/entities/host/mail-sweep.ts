/** Brings the mail in the state to the entities of this node. */
import { FetchVariables, ListVariables } from '../../../protocol/state.ts'
import { MAIL_PREFIX, mailboxOf, nameOf, receiverOfMail } from '../store/record.ts'
import { stateOptions } from '../store/storage.ts'
import { type Mail, Mailbox } from './mailbox.ts'
import { PAGE_LENGTH, Sweep, type Swept } from './sweeps.ts'

export function mailSweep(host: Swept): Sweep {
  const seen = new Set<Mailbox>()
  return new Sweep(host, {
    range: () => ({ prefix: MAIL_PREFIX }),
    visit: (page, then) =>
      extend(host, page, (listed) => {
        const wanted: Wanted[] = []
        for (const [mailbox, names] of byMailbox(host, listed)) {
          seen.add(mailbox)
          for (const name of select(host, mailbox, names)) wanted.push({ name, mailbox })
        }
        deliver(host, wanted, (cut) => {
          // An entity's mail is read from its beginning, since an earlier message may have been stored meanwhile.
          const last = receiverOfMail(cut ?? page.at(-1)!)
          then(`${mailboxOf(last)}~`, cut !== undefined)
        })
      }),
    completed() {
      for (const [name, mailbox] of host.mailboxes)
        if (!seen.has(mailbox)) host.mailboxes.delete(name)
      seen.clear()
    },
  })
}

type Wanted = Pick<Mail, 'name' | 'mailbox'>

/** A full page may end among held messages. Their mailbox is then listed again, far enough to see past them. */
function extend(
  host: Swept,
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

function byMailbox(host: Swept, names: readonly string[]): Map<Mailbox, string[]> {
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

function select(host: Swept, mailbox: Mailbox, names: readonly string[]): readonly string[] {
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

/** Many or large messages come a few at a time: `then` gets the last name. Taking those leads to another sweep. */
function deliver(host: Swept, wanted: readonly Wanted[], then: (cut?: string) => void): void {
  if (wanted.length === 0) return void then()
  const names = wanted.slice(0, PAGE_LENGTH).map(({ name }) => name)
  host.cx.ask(host.state, FetchVariables, { names }, stateOptions, (outcome) => {
    const variables = outcome.ok ? outcome.value.variables : []
    const batches = new Map<Mailbox, Mail[]>()
    for (const [index, { version, value }] of variables.entries()) {
      const { name, mailbox } = wanted[index]!
      if (value === undefined) continue
      if (!batches.has(mailbox)) batches.set(mailbox, [])
      batches.get(mailbox)!.push({ name, mailbox, version, value })
    }
    for (const [{ address }, mail] of batches) host.activate(address).deliver(mail)
    then(variables.length < wanted.length ? names[variables.length - 1] : undefined)
  })
}
