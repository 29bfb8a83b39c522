/**
 * The file with the hosts whose agents are offered: one per line, with comments after `#`. The
 * master reads it periodically, so operators only need to edit it. While it is unreadable, the last
 * list applies.
 */
import { UpdateWhitelist } from '../../../protocol/allocator/index.ts'
import { err } from '../../../protocol/result.ts'
import { decodeText } from '../../../src/base/input/file-text.ts'
import type { Context } from '../../../src/runtime/index.ts'
import type { MasterState } from '../books/state.ts'

const INTERVAL_MS = 5000

/** Watches the file, if the option is set. Nothing is offered before the file was read. */
export function watchWhitelist(state: MasterState, cx: Context): void {
  if (state.options.whitelist === '') return
  cx.send(state.allocator, UpdateWhitelist, { hostnames: [] })
  look(state, '', cx)
}

/** Reads the file. `before` is its previous text. */
function look(state: MasterState, before: string, cx: Context): void {
  const path = state.options.whitelist
  const { disk } = cx.ports
  cx.job(
    () => disk.readFile(path),
    (outcome) => {
      const read = outcome.ok ? decodeText(outcome.value) : err(outcome.error.message)
      if (!read.ok) cx.log('warn', 'could not read the whitelist', { path, reason: read.error })
      const text = read.ok ? read.value : before
      if (text !== before) {
        cx.send(state.allocator, UpdateWhitelist, { hostnames: hostnamesIn(text) })
      }
      cx.after('whitelist', INTERVAL_MS, () => look(state, text, cx))
    },
  )
}

/** Commas and spaces are separators too, because host names do not contain any. */
function hostnamesIn(text: string): string[] {
  const names = text.replaceAll(/#.*/g, '').split(/[\s,;]+/)
  return names.filter((name) => name !== '')
}
