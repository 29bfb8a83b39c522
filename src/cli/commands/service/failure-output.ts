/** Shows why the instances of an update fail. Their programs say that only in their own output. */
import type { ServiceFailure } from '../../../../protocol/work/index.ts'
import type { ClusterClient } from '../../../cluster/connection.ts'
import { lastPlainLines } from '../../../sandbox/check-failure.ts'
import { idOf } from '../../../sandbox/task-files.ts'
import { lastOutput } from '../../../submit/sandboxes.ts'
import type { Terminal } from '../../../terminal/terminal.ts'

const LINES_SHOWN = 8

/** Writes only notes, because scripts take the last line of the output for the result of the update. */
export async function noteLastErrors(
  client: ClusterClient,
  failure: ServiceFailure,
  terminal: Terminal,
): Promise<void> {
  const output = await lastOutput(client, failure, LINES_SHOWN)
  const all = lastPlainLines(output?.stderr.join('\n') ?? '')
  // A node logs in JSON, and ends with its error as plain text.
  const plain = all.filter((line) => !line.startsWith('{'))
  const lines = plain.length > 0 ? plain : all
  if (lines.length === 0) return
  terminal.note(`Last lines of stderr of ${idOf({ ...failure, part: failure.failed_part })}:`)
  for (const line of lines) terminal.note(`  ${line}`)
}
