/**
 * Backups that the leader writes: one file a day, with the registry as of the operators' last
 * change. Old files are deleted. If the directory is not writable, the only effect is a warning.
 */
import { backupOf, backupText } from '../../src/registry/backup.ts'
import type { Change, Kind } from '../../src/registry/index.ts'
import type { Context } from '../../src/runtime/index.ts'
import type { RegistrarState } from './state.ts'

/** Number of files to keep. */
const KEPT = 14
const DAY_MS = 86_400_000
/** Changes often arrive together. */
const SETTLE_MS = 1000

/** Operators' decisions. Agents are not included, because they register again by themselves. */
const decisions: ReadonlySet<Kind> = new Set([
  'weights',
  'quotas',
  'offerGrants',
  'machines',
  'deactivated',
  'drains',
  'gone',
])

/** Writes the first backup of this leader, and one each day. */
export function backUpDaily(state: RegistrarState, cx: Context): void {
  if (state.backupDir !== '') backUpSoon(cx, state, SETTLE_MS)
}

/** Writes a backup if operators have changed anything. */
export function backUpChanges(
  state: RegistrarState,
  changes: readonly Change[],
  cx: Context,
): void {
  if (state.backupDir !== '' && changes.some(({ kind }) => decisions.has(kind)))
    backUpSoon(cx, state, SETTLE_MS)
}

function backUpSoon(cx: Context, state: RegistrarState, afterMs: number): void {
  cx.after('backup', afterMs, () => {
    // A pending write may not be chosen, so wait for it.
    if (state.appending > 0) backUpSoon(cx, state, SETTLE_MS)
    else {
      write(state, cx)
      backUpSoon(cx, state, DAY_MS)
    }
  })
}

function write({ backupDir, contents, position }: RegistrarState, cx: Context): void {
  const { disk } = cx.ports
  const nowMs = cx.now()
  const text = backupText(backupOf(contents, { cluster: cx.cluster, position, nowMs }))
  const day = new Date(nowMs).toISOString().slice(0, 10)
  const file = `${backupDir}/registry-${day}.json`
  const save = async () => {
    await disk.makeDirectory(backupDir)
    await disk.writeFile(`${file}.new`, new TextEncoder().encode(text), 0o600)
    await disk.rename(`${file}.new`, file)
    const files = (await disk.list(backupDir)).filter((name) =>
      /^registry-\d{4}-\d\d-\d\d\.json$/.test(name),
    )
    for (const kept of files.slice(-KEPT)) await disk.setMode?.(`${backupDir}/${kept}`, 0o600)
    for (const old of files.slice(0, -KEPT)) await disk.unlink(`${backupDir}/${old}`)
  }
  cx.job(save, (outcome) => {
    if (!outcome.ok)
      cx.log('warn', 'could not write a backup of the registry', {
        file,
        reason: outcome.error.message,
      })
  })
}
