/**
 * The regular backups of a server. The files say when the next one is due, so neither a restart nor
 * a long downtime upsets the schedule.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { rm } from 'node:fs/promises'
import { dirname, resolve } from 'node:path'
import { createInterface } from 'node:readline'
import { isDeepStrictEqual } from 'node:util'
import Type, { type Static } from 'typebox'
import type { BackupsView } from '../../../protocol/operator/backups.ts'
import type { Log } from '../../runtime/ports.ts'
import { pinOf } from '../../security/servers/join-tokens.ts'
import { type ConfigFile, readConfigFile } from '../../settings/config-file.ts'
import { resolveSettings, section } from '../../settings/settings.ts'
import { ownCommand } from '../processes/command-lines.ts'
import { type BackupFile, BackupFiles, failuresIn } from './backup-files.ts'
import type { Host } from './host.ts'

const hourMs = 3_600_000

export const dataTimeoutSetting = {
  data_timeout_ms: Type.Integer({
    description: 'time limit for saving the data of one service or instance',
    default: hourMs,
    minimum: 1000,
    maximum: 7 * 24 * hourMs,
    flag: 'data-timeout',
  }),
}

export const scheduleSection = section(
  'backup_schedule',
  Type.Object({
    dir: Type.String({ description: 'directory for regular backups; empty: none', default: '' }),
    interval_ms: Type.Integer({
      description: 'time between two backups',
      default: 24 * hourMs,
      minimum: 10_000,
      flag: 'interval',
    }),
    keep: Type.Integer({ description: 'number of backups to keep', default: 14, minimum: 1 }),
    ...dataTimeoutSetting,
    passphrase_file: Type.String({ description: 'file with their passphrase', default: '' }),
    unencrypted: Type.Boolean({ description: 'save keys without encryption', default: false }),
  }),
)
type Schedule = Static<typeof scheduleSection.schema>

/** Between two looks at the settings. */
const settingsMs = 5000
/** Between two looks at the directory, and so between two attempts. */
const lookMs = 60_000
/** A server may need this long to start, and then as long for its first backup. */
const startMs = 60_000
/** The command names each part that it begins. It hangs if it is silent this much longer than a part may take. */
const silenceMs = 1_800_000

export class RegularBackups {
  readonly #host: Host
  readonly #log: Log
  /** Undefined if the settings are invalid, or ask for no backups. */
  #schedule: Schedule | undefined
  /** When it got that schedule, and when to look at the directory again (monotonic). */
  #sinceMs = 0
  #nextMs = 0
  #newestMs: number | undefined
  #failure: string | undefined
  /** What the newest backup lacks. */
  #gaps: string | undefined
  /** Attempts since the last complete backup that have copied data, and when the next may begin (monotonic). */
  #attempts = 0
  #retryMs = 0

  constructor(host: Host, log: Log) {
    this.#host = host
    this.#log = log
  }

  /** From memory, so that a directory that hangs shows as a backup that ages. */
  get view(): BackupsView | undefined {
    const failure = this.#failure === undefined ? undefined : { failure: this.#failure }
    if (this.#schedule === undefined) return failure && { overdue: true, ...failure }
    const { dir, interval_ms } = this.#schedule
    const age_ms = this.#newestMs === undefined ? undefined : Date.now() - this.#newestMs
    const isLate = age_ms === undefined || age_ms > interval_ms + Math.min(interval_ms, hourMs)
    const hasTried = failure !== undefined || performance.now() - this.#sinceMs > 2 * startMs
    const newest = { dir, ...(age_ms !== undefined && { age_ms }) }
    if (this.#gaps === undefined) return { ...newest, overdue: isLate && hasTried, ...failure }
    return { ...newest, overdue: true, ...(failure ?? { incomplete: true, failure: this.#gaps }) }
  }

  /**
   * Saves a backup if one is due. It never rejects: `view` shows a failure.
   * @returns the time until the next look
   */
  async look(isReady: () => boolean, signal: AbortSignal): Promise<number> {
    try {
      this.#readSchedule()
      const isStarting = performance.now() - this.#sinceMs < startMs && !isReady()
      // A backup of a cluster that is still being restored would pass for a good one.
      if (this.#schedule !== undefined && !isStarting && !this.#host.shared.restoring)
        await this.#saveIfDue(this.#schedule, signal)
    } catch (error) {
      const { message } = error as Error
      if (message !== this.#failure && !signal.aborted)
        this.#log.write('error', `the regular backup has failed: ${message}`)
      this.#failure = message
    }
    return settingsMs
  }

  #readSchedule(): void {
    let file: ConfigFile | undefined
    try {
      file = readConfigFile(this.#host.config, {})
    } catch {
      // Every command reports that. The schedule stays, like the settings of the running nodes.
      return
    }
    const before = this.#schedule
    this.#schedule = undefined
    const schedule = scheduleOf(this.#host, file)
    if (schedule === undefined || !isDeepStrictEqual(schedule, before)) {
      this.#sinceMs = this.#nextMs = performance.now()
      this.#newestMs = this.#failure = this.#gaps = undefined
      this.#attempts = this.#retryMs = 0
    }
    this.#schedule = schedule
  }

  async #saveIfDue(schedule: Schedule, signal: AbortSignal): Promise<void> {
    const { dir, interval_ms, keep } = schedule
    if (performance.now() < this.#nextMs) return
    this.#nextMs = performance.now() + Math.min(lookMs, interval_ms / 2)
    const files = new BackupFiles(dir, ownerOf(this.#host))
    const newest = await this.#readNewest(files)
    if (!newest?.isComplete || Date.now() - newest.savedMs >= interval_ms) {
      if (performance.now() < this.#retryMs) return
      await this.#attempt(schedule, files.draft, signal)
      const path = await files.add(Date.now(), keep, interval_ms)
      await this.#readNewest(files)
      if (this.#gaps !== undefined) this.#log.write('error', `saved ${path}, but ${this.#gaps}`)
      else {
        this.#attempts = this.#retryMs = 0
        this.#log.write('info', `saved the backup ${path}`)
      }
    }
    this.#failure = undefined
  }

  async #readNewest(files: BackupFiles): Promise<BackupFile | undefined> {
    const all = await files.list(Date.now())
    const [newest] = all
    this.#newestMs = all.find(({ isComplete }) => isComplete)?.savedMs
    this.#gaps = newest?.isComplete === false ? await failuresIn(newest) : undefined
    return newest
  }

  /** Copying data loads the services, and stops some. So the pauses between such attempts grow. */
  async #attempt(schedule: Schedule, draft: string, signal: AbortSignal): Promise<void> {
    let hasCopied = false
    // A server that crashed may have left one, which the command would protect.
    await rm(draft, { force: true })
    try {
      await save(this.#host, schedule, draft, signal, (line) => {
        hasCopied ||= line.includes('data:')
        this.#log.write('info', `backup: ${line}`)
      })
    } finally {
      if (hasCopied)
        this.#retryMs =
          performance.now() + Math.min(schedule.interval_ms, lookMs * 4 ** this.#attempts++)
    }
  }
}

/** @throws if the settings are invalid */
function scheduleOf({ config }: Host, file: ConfigFile | undefined): Schedule | undefined {
  const given = resolveSettings(scheduleSection, { flags: new Map(), env: process.env, file })
  if (given.dir === '') return undefined
  if ((given.passphrase_file === '') !== given.unencrypted)
    throw new Error('a backup has all keys, so set either passphrase_file or unencrypted = true')
  const complete = (path: string) => path && resolve(dirname(config), path)
  return { ...given, dir: complete(given.dir), passphrase_file: complete(given.passphrase_file) }
}

/**
 * A restore changes the id of a server, and new keys change the pin. Either makes a backup due at
 * once, and none from before is ever deleted.
 */
function ownerOf(host: Host): string {
  const pin = Buffer.from(pinOf(host.file?.certificate ?? ''), 'base64url')
  return `${host.requireServer().id}-${pin.toString('hex', 0, 4)}`
}

/** In a process of its own, because the encryption takes seconds, and a write may hang. */
async function save(
  host: Host,
  schedule: Schedule,
  file: string,
  signal: AbortSignal,
  onLine: (line: string) => void,
): Promise<void> {
  const { cluster, nats_url, nats_credentials } = host.connection
  const [program = '', ...args] = ownCommand([
    ...['backup', 'save', file, '--force', '--no-stale', `--config=${host.config}`],
    ...[`--cluster=${cluster}`, `--nats=${nats_url}`, `--nats-credentials=${nats_credentials}`],
    `--data-timeout=${schedule.data_timeout_ms}ms`,
    `--passphrase-file=${schedule.passphrase_file}`,
    schedule.unencrypted ? '--unencrypted' : '--no-unencrypted',
  ])
  const child = spawn(program, args, {
    signal,
    killSignal: 'SIGKILL',
    stdio: ['ignore', 'ignore', 'pipe'],
  })
  const watchdog = setTimeout(() => child.kill('SIGKILL'), silenceMs + schedule.data_timeout_ms)
  let failure: string | undefined
  createInterface(child.stderr).on('line', (line) => {
    watchdog.refresh()
    failure ??= /(?<=^error: ).*/.exec(line)?.[0]
    if (failure === undefined) onLine(line)
  })
  const [code, killedBy] = await once(child, 'close').finally(() => clearTimeout(watchdog))
  // An incomplete backup is still a file, which says what it lacks.
  if (code === 0 || failure?.startsWith('INCOMPLETE:')) return
  throw new Error(failure ?? `"meseta backup save" ended with ${killedBy ?? code}`)
}
