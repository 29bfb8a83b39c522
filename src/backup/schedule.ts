/** The table `[backup.schedule]` of a server's settings, and when its backups are due. */
import { dirname, resolve } from 'node:path'
import Type, { type Static } from 'typebox'
import { usage } from '../base/command-error.ts'
import type { ConfigFile, Environment } from '../settings/config-file.ts'
import { resolveSettings, section } from '../settings/settings.ts'
import { parseSchedule, zone } from '../workloads/schedule-syntax.ts'

const hourMs = 3_600_000
const usualIntervalMs = 24 * hourMs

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
    cron: Type.String({ description: 'when to save them, as in "0 3 * * *"', default: '' }),
    zone: Type.String({ description: 'time zone of cron', default: 'UTC' }),
    interval_ms: Type.Optional(
      Type.Integer({
        description: 'time between two backups, in place of cron (default: 24h)',
        minimum: 10_000,
        flag: 'interval',
      }),
    ),
    keep: Type.Integer({ description: 'number of backups to keep', default: 14, minimum: 1 }),
    ...dataTimeoutSetting,
    passphrase_file: Type.String({ description: 'file with their passphrase', default: '' }),
    unencrypted: Type.Boolean({ description: 'save keys without encryption', default: false }),
  }),
)

/** Its paths are absolute. */
export type ScheduleSettings = Static<typeof scheduleSection.schema>

/** Undefined if the settings ask for no backups. @throws CommandError USAGE */
export function readScheduleSettings(
  file: ConfigFile,
  env: Environment,
): ScheduleSettings | undefined {
  const given = resolveSettings(scheduleSection, { flags: new Map(), env, file })
  if (given.dir === '') return undefined
  if ((given.passphrase_file === '') !== given.unencrypted)
    throw usage('a backup has all keys, so set either passphrase_file or unencrypted = true')
  const complete = (path: string) => path && resolve(dirname(file.path), path)
  return { ...given, dir: complete(given.dir), passphrase_file: complete(given.passphrase_file) }
}

/** All times are in ms since the Unix epoch. */
export class Schedule {
  readonly settings: ScheduleSettings
  /** When the backup that follows one of this time is due. */
  readonly dueAfter: (savedMs: number) => number

  /** @throws CommandError USAGE */
  constructor(settings: ScheduleSettings) {
    const { cron, interval_ms = usualIntervalMs } = settings
    this.settings = settings
    this.dueAfter = cron === '' ? (savedMs) => savedMs + interval_ms : cronTimes(settings)
  }

  /** The time between the next two backups. */
  periodAfter(timeMs: number): number {
    const dueMs = this.dueAfter(timeMs)
    return this.dueAfter(dueMs) - dueMs
  }

  /** When the backup that follows one of this time should have ended. */
  overdueAfter(savedMs: number): number {
    return this.dueAfter(savedMs) + Math.min(this.periodAfter(savedMs), hourMs)
  }
}

function cronTimes(settings: ScheduleSettings): Schedule['dueAfter'] {
  if (settings.interval_ms !== undefined) throw usage('set either cron or interval_ms, not both')
  const zoneName = zone.read(settings.zone)
  if (!zoneName.ok) throw usage(`zone ${zoneName.error[0]?.problem}`)
  const rule = parseSchedule(settings.cron, zoneName.value)
  if (!rule.ok) throw usage(`cron: ${rule.error}`)
  if (rule.value.kind !== 'cron')
    throw usage(`cron: "${settings.cron}" is not like "0 3 * * *". For a period, set interval_ms`)
  const { cron } = rule.value
  if (cron.nextRun(new Date(0)) === null) throw usage('cron: there is no such day')
  return (savedMs) => cron.nextRun(new Date(savedMs))?.getTime() ?? Number.POSITIVE_INFINITY
}
