/**
 * X1, X2: calls of a framework affect only itself and its own tasks. A task is killed only after a
 * call on the subject of its framework, which nobody else may use, whatever else the call contains.
 * In the same way a framework ends only by its own call, or by an operator's.
 */

import type { RawCall } from '../../actors/master/intake/messages.ts'
import { decode } from '../../protocol/encoding/codec.ts'
import { untoken } from '../../protocol/subjects.ts'
import { Violation } from './history.ts'

/** Searched for before a call is decoded, because decoding is much slower. */
const kill = Buffer.from('KILL')
const teardown = Buffer.from('TEARDOWN')

interface Ends {
  readonly kill?: { readonly task_id?: { readonly value?: string } }
  readonly teardown?: { readonly framework_id?: { readonly value?: string } }
}

export class CallHistory {
  /** By framework and task. */
  readonly #kills = new Set<string>()
  readonly #teardowns = new Set<string>()

  /** A master receives a call. */
  heard({ subject, data }: Pick<RawCall, 'subject' | 'data'>): void {
    const bytes = Buffer.from(data.buffer, data.byteOffset, data.byteLength)
    const isTeardown = bytes.includes(teardown)
    if (!isTeardown && !bytes.includes(kill)) return
    const decoded = decode(data)
    const call = (decoded.ok ? decoded.value.value : undefined) as Ends | undefined
    const sender = untoken(subject.split('.').at(-2) ?? '')
    // An operator's call names the framework; a framework's call is about itself.
    const ended = sender === 'master' ? call?.teardown?.framework_id?.value : sender
    if (isTeardown) this.#teardowns.add(ended ?? '')
    else this.#kills.add(`${sender}/${call?.kill?.task_id?.value}`)
  }

  /** A master removes a framework. */
  removed(framework: string): void {
    if (!this.#teardowns.has(framework))
      throw new Violation('X1', `${framework} is removed, and nobody who may has asked for it`)
  }

  /** An agent is told to kill a task. */
  killed(framework: string, task: string): void {
    if (!this.#kills.has(`${framework}/${task}`))
      throw new Violation('X1', `${task} of ${framework} is killed, which did not ask for it`)
  }
}
