/** The output of commands that show events as they happen. */
import { toJson } from '../../../protocol/encoding/json.ts'
import { nextSignal } from '../../base/signals.ts'
import type { OutputFormat } from '../../terminal/listing.ts'
import type { Terminal } from '../../terminal/terminal.ts'

/** `show` prints a line for an event. `ended` resolves after a signal, or after `count` lines unless that is 0. */
export function eventLines<Event>(
  { count, output }: { readonly count: number; readonly output: OutputFormat },
  terminal: Terminal,
  line: (event: Event, terminal: Terminal) => string,
) {
  const enough = Promise.withResolvers<void>()
  let left = count === 0 ? Number.POSITIVE_INFINITY : count
  const show = (event: Event) => {
    if (left === 0) return
    terminal.out(`${output === 'json' ? JSON.stringify(toJson(event)) : line(event, terminal)}\n`)
    if (--left === 0) enough.resolve()
  }
  return { show, ended: Promise.race([enough.promise, nextSignal(['SIGINT', 'SIGTERM'])]) }
}
