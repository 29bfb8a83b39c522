/** What `meseta backup save` tells the daemon that has started it, over Node's IPC channel. */
import { backupCodes } from '../../protocol/operator/backups.ts'
import { type CommandError, codeOf } from '../base/command-error.ts'

export type SaveEvent =
  /** It begins to copy the data of a service. */
  | { readonly type: 'copying'; readonly part: string }
  /** It has written no file. */
  | { readonly type: 'failed'; readonly code: string; readonly message: string }
  /** It has written the file, which names the parts that it lacks. */
  | { readonly type: 'saved' }

/** Resolves when the event is sent, because the process may exit next. Without a channel, it does nothing. */
export function reportToParent(event: SaveEvent): Promise<void> {
  return new Promise((resolve) => {
    if (process.send === undefined) resolve()
    else process.send(event, () => resolve())
  })
}

/** Reports whether `save` succeeds. */
export async function reportOutcome<T>(save: () => Promise<T>): Promise<T> {
  try {
    const saved = await save()
    await reportToParent({ type: 'saved' })
    return saved
  } catch (error) {
    const { message, details } = error as CommandError
    const code = details?.disk_full ? backupCodes.full : codeOf(error)
    await reportToParent({ type: 'failed', code, message })
    throw error
  }
}
