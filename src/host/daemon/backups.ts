/**
 * The regular backups of a server. The files say when the next one is due, so neither a restart nor
 * a long downtime upsets the schedule.
 */
import { execFile } from 'node:child_process'
import { dirname, resolve } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import Type, { type Static } from 'typebox'
import type { BackupsView } from '../../../protocol/operator/backups.ts'
import type { Log } from '../../runtime/ports.ts'
import { pinOf } from '../../security/servers/join-tokens.ts'
import { type ConfigFile, readConfigFile } from '../../settings/config-file.ts'
import { resolveSettings, section } from '../../settings/settings.ts'
import { ownCommand } from '../processes/command-lines.ts'
import { BackupFiles } from './backup-files.ts'
import type { Host } from './host.ts'
import { pauseUnless } from './service.ts'

const hourMs = 3_600_000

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
const saveTimeoutMs = 1_800_000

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
    return { dir, ...(age_ms !== undefined && { age_ms }), overdue: isLate && hasTried, ...failure }
  }

  /** @param isReady whether all nodes of the server run */
  async run(isReady: () => boolean, signal: AbortSignal): Promise<void> {
    while (await pauseUnless(signal, settingsMs)) await this.look(isReady, signal)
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
      this.#newestMs = this.#failure = undefined
    }
    this.#schedule = schedule
  }

  async #saveIfDue(schedule: Schedule, signal: AbortSignal): Promise<void> {
    const { dir, interval_ms, keep } = schedule
    if (performance.now() < this.#nextMs) return
    this.#nextMs = performance.now() + Math.min(lookMs, interval_ms / 2)
    const files = new BackupFiles(dir, ownerOf(this.#host))
    this.#newestMs = (await files.list(Date.now()))[0]?.savedMs
    if (Date.now() - (this.#newestMs ?? 0) >= interval_ms) {
      await save(this.#host, schedule, files.draft, signal)
      const path = await files.add(Date.now(), keep)
      this.#newestMs = Date.now()
      this.#log.write('info', `saved the backup ${path}`)
    }
    this.#failure = undefined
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
function save(host: Host, schedule: Schedule, file: string, signal: AbortSignal): Promise<void> {
  const { cluster, nats_url, nats_credentials } = host.connection
  const [program = '', ...args] = ownCommand([
    ...['backup', 'save', file, '--force', '--no-stale', `--config=${host.config}`],
    ...[`--cluster=${cluster}`, `--nats=${nats_url}`, `--nats-credentials=${nats_credentials}`],
    `--passphrase-file=${schedule.passphrase_file}`,
    schedule.unencrypted ? '--unencrypted' : '--no-unencrypted',
  ])
  const options = { signal, timeout: saveTimeoutMs, killSignal: 'SIGKILL' } as const
  return new Promise((done, fail) => {
    execFile(program, args, options, (error, _, stderr) => {
      if (error === null) return done()
      const said = /(?<=^error: ).*/m.exec(stderr)?.[0]
      fail(new Error(said ?? `"meseta backup save" ended with ${error.signal ?? error.code}`))
    })
  })
}
