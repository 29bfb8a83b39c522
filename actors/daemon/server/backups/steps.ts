/** The steps that the states of regular backups wait for. */
import { isDeepStrictEqual } from 'node:util'
import { backupCodes } from '../../../../protocol/operator/backups.ts'
import type { SaveEvent } from '../../../../src/backup/progress.ts'
import { CommandError, codeOf } from '../../../../src/base/command-error.ts'
import { defined } from '../../../../src/base/defined.ts'
import { invariant } from '../../../../src/base/invariant.ts'
import type { Host } from '../../../../src/host/files/host.ts'
import type { FileSystem } from '../../../../src/host/ports/backups.ts'
import {
  changeOf,
  type Destination,
  readDestination,
  saveDestination,
  unmounted,
  updateDestination,
} from './destination.ts'
import { BackupFiles } from './files.ts'
import { type BackupsState, type Found, lackOf, lookMs, type Plan } from './state.ts'

/** The command names each part that it begins. It hangs if it is silent this much longer than a part may take. */
const silenceMs = 1_800_000

/** Finds out where the directory is, and what it has. @throws if no backup may go there */
export async function look(state: BackupsState, signal: AbortSignal): Promise<void> {
  const { plan, files } = workOf(state)
  const { clock, daemon } = state
  const { host } = daemon
  const { schedule } = plan
  const { dir } = schedule.settings
  const pauseMs = Math.min(lookMs, schedule.periodAfter(clock.now()) / 2)
  plan.nextLookMs = clock.monotonic() + pauseMs
  const known = readDestination(host, dir)
  // After a start, only the record tells the age of backups that are out of reach.
  if (plan.found.savedMs === undefined && known?.saved_ms !== undefined)
    plan.found = foundAt(plan, known.saved_ms)
  const [file_system, all] = await readMounted(state, known, () => files.list(clock.now()))
  const [newest] = all
  const gaps = newest?.isComplete === false ? await files.failuresIn(newest) : []
  signal.throwIfAborted()
  const saved_ms = all.find(({ isComplete }) => isComplete)?.savedMs
  plan.found = { ...foundAt(plan, saved_ms), gaps, ...(gaps.length > 0 && { dueMs: 0 }) }
  noteChange(state, known && changeOf(known, file_system, all))
  if (plan.misplaced === undefined && newest !== undefined)
    updateDestination(host, defined({ dir, file_system, saved_ms }))
  const untilDueMs = plan.found.dueMs - clock.now()
  if (untilDueMs > 0) plan.nextLookMs = Math.min(plan.nextLookMs, clock.monotonic() + untilDueMs)
}

function foundAt({ schedule }: Plan, savedMs: number | undefined): Found {
  if (savedMs === undefined) return { savedMs, dueMs: 0, overdueMs: 0, gaps: [] }
  const dueMs = schedule.dueAfter(savedMs)
  const overdueMs = schedule.overdueAfter(savedMs)
  return { savedMs, dueMs, overdueMs, gaps: [] }
}

/** Reads something from the directory, and tells on which file system that was. */
async function readMounted<T>(
  state: BackupsState,
  known: Destination | undefined,
  read: () => Promise<T>,
): Promise<[FileSystem, T]> {
  const before = await requireMounted(state, known)
  const result = await read()
  if (isDeepStrictEqual(await requireMounted(state, known), before)) return [before, result]
  throw new CommandError('CONFLICT', 'the mount of the directory has just changed')
}

/** Backups beneath a missing mount would fill the server's own disk, and be lost with it. */
async function requireMounted(
  state: BackupsState,
  known: Destination | undefined,
): Promise<FileSystem> {
  const { plan } = workOf(state)
  const present = await state.daemon.ports.backups.disk.fileSystemOf(plan.schedule.settings.dir)
  const problem = known && unmounted(known, present)
  if (problem !== undefined) {
    plan.misplaced = problem
    throw problem
  }
  // Otherwise the old alert would hide a failure of the next step.
  if (codeOf(plan.misplaced) === backupCodes.unmounted) plan.misplaced = undefined
  return present
}

function noteChange(state: BackupsState, change: Error | undefined): void {
  const { plan } = workOf(state)
  if (change !== undefined && change.message !== plan.misplaced?.message)
    state.daemon.log.write('error', change.message)
  plan.misplaced = change
}

/** Writes the draft. Copying data loads the services, and stops some, so the pauses after such attempts grow. */
export async function save(state: BackupsState, signal: AbortSignal): Promise<void> {
  const { plan, files } = workOf(state)
  const { clock, daemon } = state
  const { settings } = plan.schedule
  // A server that crashed may have left one, which the command would protect.
  await daemon.ports.backups.disk.remove(files.draft)
  const hung = new AbortController()
  const limitMs = silenceMs + settings.data_timeout_ms
  const watch = () => clock.setTimeout(() => hung.abort(), limitMs)
  let watchdog = watch()
  const events: SaveEvent[] = []
  let firstLine = ''
  const listener = {
    onEvent(event: SaveEvent) {
      events.push(event)
      clock.clearTimeout(watchdog)
      watchdog = watch()
    },
    onOutput(line: string) {
      firstLine ||= line
      daemon.log.write('info', `backup: ${line}`)
    },
  }
  const args = [files.draft, ...flagsOf(daemon.host, plan)]
  const end = await daemon.ports.backups
    .save(args, listener, AbortSignal.any([signal, hung.signal]))
    .catch((error) => (hung.signal.aborted ? 'SIGKILL, because it hung' : Promise.reject(error)))
    .finally(() => clock.clearTimeout(watchdog))
  if (events.some(({ type }) => type === 'copying')) {
    const untilNextMs = plan.schedule.dueAfter(clock.now()) - clock.now()
    plan.retryMs = clock.monotonic() + Math.min(untilNextMs, lookMs * 4 ** plan.attempts++)
  }
  const last = events.at(-1)
  if (last?.type === 'failed') throw new CommandError(last.code, last.message)
  if (last?.type === 'saved') return
  // A command that cannot read its settings ends before its first event.
  const said = last === undefined && firstLine !== '' ? `: ${firstLine}` : ''
  throw new CommandError('COMMAND_FAILED', `"meseta backup save" ended with ${end}${said}`)
}

function flagsOf({ config, connection }: Host, { schedule: { settings } }: Plan): string[] {
  const { cluster, nats_url, nats_credentials } = connection
  return [
    ...['--force', '--no-stale', `--config=${config}`],
    ...[`--cluster=${cluster}`, `--nats=${nats_url}`, `--nats-credentials=${nats_credentials}`],
    `--data-timeout=${settings.data_timeout_ms}ms`,
    `--passphrase-file=${settings.passphrase_file}`,
    settings.unencrypted ? '--unencrypted' : '--no-unencrypted',
  ]
}

/** Makes the draft a backup, and deletes those that are no longer needed. */
export async function store(state: BackupsState, signal: AbortSignal): Promise<void> {
  const { plan, files } = workOf(state)
  const { clock, daemon } = state
  const { host, log, ports } = daemon
  const { dir, keep } = plan.schedule.settings
  const known = readDestination(host, dir)
  const { disk } = ports.backups
  // The mount may have gone while the command started.
  const [file_system] = await readMounted(state, known, () => disk.headerOf(files.draft)).catch(
    async (error) => {
      await disk.remove(files.draft)
      throw error
    },
  )
  signal.throwIfAborted()
  // The record comes first, so that no crash leaves a backup without one.
  if (known === undefined) saveDestination(host, { dir, file_system })
  // Not a whole period, or a backup that ends a little earlier than yesterday's would replace that.
  const path = await files.add(clock.now(), keep, plan.schedule.periodAfter(clock.now()) / 2)
  await look(state, signal)
  const { gaps } = plan.found
  if (gaps.length > 0) return log.write('error', `saved ${path}, but ${lackOf(gaps).failure}`)
  plan.attempts = 0
  plan.retryMs = 0
  log.write('info', `saved the backup ${path}`)
}

function workOf({ plan, daemon: { host, ports } }: BackupsState) {
  invariant(plan !== undefined, 'the settings are read only between the steps')
  const { dir } = plan.schedule.settings
  return { plan, files: new BackupFiles(ports.backups.disk, dir, ownerOf(host)) }
}

/**
 * A restore changes the id of a server, and new keys change the pin. Either makes a backup due at
 * once, and none from before is ever deleted.
 */
function ownerOf(host: Host): string {
  const pin = Buffer.from(host.ports.certificates.pinOf(host.file?.certificate ?? ''), 'base64url')
  return `${host.requireServer().id}-${pin.toString('hex', 0, 4)}`
}
