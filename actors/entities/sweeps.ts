/** How a host finds the entities that have work but no caller: it lists the timers that are due, and the mail. */
import type { EntityAddress } from '../../protocol/entities.ts'
import { FetchVariables, ListVariables } from '../../protocol/state.ts'
import { mebibyte } from '../../src/base/bytes.ts'
import type { Pid } from '../../src/runtime/index.ts'
import { type Activation, HORIZON_MS, type Home, type Mail } from './activation.ts'
import {
  DUE_PREFIX,
  dueName,
  MAIL_PREFIX,
  mailboxOf,
  receiverOfDue,
  receiverOfMail,
} from './record.ts'
import { stateOptions } from './storage.ts'

const PAGE_LENGTH = 500
/** A sweep pauses while more entities wait for the state, so that requests still get through. */
const BACKLOG_MAX = 500
const MAIL_BYTES_MAX = 16 * mebibyte
const PAUSE_MS = 20

export interface Swept extends Home {
  readonly state: Pid
  find(address: EntityAddress): Activation | undefined
  activate(address: EntityAddress): Activation
}

/** Takes a page of names. Calls `then` with the name after which the next page begins. */
type Visit = (names: readonly string[], then: (after: string, isCut?: boolean) => void) => void

/** Goes through the variables with a prefix, once at a time. */
export class Sweep {
  readonly #host: Swept
  readonly #range: () => { readonly prefix: string; readonly before?: string }
  readonly #visit: Visit
  #isRunning = false
  #isWanted = false

  constructor(host: Swept, range: () => { prefix: string; before?: string }, visit: Visit) {
    this.#host = host
    this.#range = range
    this.#visit = visit
  }

  request(): void {
    this.#isWanted = this.#isRunning
    if (this.#isRunning) return
    this.#isRunning = true
    this.#list({})
  }

  #list(cursor: { readonly after?: string }): void {
    const { cx, state, storage, bytes } = this.#host
    const range = { ...this.#range(), ...cursor, limit: PAGE_LENGTH }
    const end = () => {
      this.#isRunning = false
      if (this.#isWanted) this.request()
    }
    if (storage.backlog > BACKLOG_MAX || bytes.mail > MAIL_BYTES_MAX)
      cx.after(range.prefix, PAUSE_MS, () => this.#list(cursor))
    else
      cx.ask(state, ListVariables, range, stateOptions, (outcome) => {
        if (!outcome.ok || outcome.value.names.length === 0) return end()
        const { names, more } = outcome.value
        this.#visit(names, (after, isCut) => (more || isCut ? this.#list({ after }) : end()))
      })
  }
}

export function timerSweep(host: Swept): Sweep {
  const range = () => ({ prefix: DUE_PREFIX, before: dueName(host.cx.now() + HORIZON_MS) })
  return new Sweep(host, range, (names, then) => {
    for (const name of names) {
      const address = receiverOfDue(name)
      if (host.owns(address)) host.activate(address).wake(name)
    }
    then(names.at(-1)!)
  })
}

export function mailSweep(host: Swept): Sweep {
  const range = () => ({ prefix: MAIL_PREFIX })
  return new Sweep(host, range, (listed, then) => {
    const names = listed.filter((name) => {
      const address = receiverOfMail(name)
      return host.owns(address) && host.find(address)?.takesMail !== false
    })
    // An entity's mail is read from its beginning, since an earlier message may have been stored meanwhile.
    const next = (last: string, isCut = false) => then(`${mailboxOf(receiverOfMail(last))}~`, isCut)
    if (names.length === 0) return next(listed.at(-1)!)
    host.cx.ask(host.state, FetchVariables, { names }, stateOptions, (outcome) => {
      const variables = outcome.ok ? outcome.value.variables : []
      const mailboxes = new Map<Activation, Mail[]>()
      for (const [index, { version, value }] of variables.entries()) {
        if (value === undefined) continue
        const name = names[index]!
        const activation = host.activate(receiverOfMail(name))
        mailboxes.set(activation, [...(mailboxes.get(activation) ?? []), { name, version, value }])
      }
      for (const [activation, mail] of mailboxes) activation.deliver(mail)
      // Large messages come a few at a time. Taking those leads to another sweep.
      const isCut = variables.length > 0 && variables.length < names.length
      next(isCut ? names[variables.length - 1]! : listed.at(-1)!, isCut)
    })
  })
}
