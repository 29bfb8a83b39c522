/** What the actor of regular backups knows, and what it reports. `machine.ts` decides what it does. */
import { isDeepStrictEqual } from 'node:util'
import { type BackupsView, backupCodes } from '../../../../protocol/operator/backups.ts'
import { isNoSpace } from '../../../../src/adapters/storage/disk.ts'
import type { MissingPart } from '../../../../src/backup/file.ts'
import { readScheduleSettings, Schedule } from '../../../../src/backup/schedule.ts'
import { codeOf } from '../../../../src/base/command-error.ts'
import type { Daemon } from '../../../../src/host/daemon/context.ts'
import { ProblemLog } from '../../../../src/host/daemon/problem-log.ts'
import type { Clock } from '../../../../src/runtime/ports.ts'
import { type ConfigFile, parseConfigFile } from '../../../../src/settings/config-file.ts'

/** Between two looks at the directory, and so between two attempts. */
export const lookMs = 60_000
/** A server may need this long to start, and then as long for its first backup. */
const startMs = 60_000
const namedMax = 5

export interface BackupsArgs {
  readonly daemon: Daemon
  /** Whether all parts of the server run. */
  readonly isReady: () => boolean
  /** Called at each start of the actor. */
  readonly onStart: (state: BackupsState) => void
}

interface Failure {
  readonly failure: string
  readonly code: string
}

/** What the directory had at the last look. */
export interface Found {
  /** Of the newest complete backup. */
  readonly savedMs: number | undefined
  /** When the next backup is due, and when it is overdue. Both are 0 if it is due at once. */
  readonly dueMs: number
  readonly overdueMs: number
  /** The parts that have failed in the newest backup. */
  readonly gaps: readonly MissingPart[]
}

/** The work on one schedule. New settings replace it. */
export class Plan {
  readonly schedule: Schedule
  /** When it began, and when to look at the directory again (monotonic). */
  readonly sinceMs: number
  nextLookMs: number
  found: Found = { savedMs: undefined, dueMs: 0, overdueMs: 0, gaps: [] }
  /** The directory is not on the file system of the earlier backups. */
  misplaced: Error | undefined
  /** Attempts since the last complete backup that have copied data, and when the next may begin (monotonic). */
  attempts = 0
  retryMs = 0

  constructor(schedule: Schedule, nowMs: number) {
    this.schedule = schedule
    this.sinceMs = nowMs
    this.nextLookMs = nowMs
  }
}

export class BackupsState {
  readonly daemon: Daemon
  readonly clock: Clock
  /** Undefined if the settings are invalid, or ask for no backups. */
  plan: Plan | undefined
  readonly #isReady: () => boolean
  readonly #problems: ProblemLog
  /** Why the settings are invalid, or the last look or attempt has failed. */
  #failure: Failure | undefined

  constructor({ daemon, isReady }: BackupsArgs) {
    this.daemon = daemon
    this.clock = daemon.host.ports.clock
    this.#isReady = isReady
    this.#problems = new ProblemLog(daemon.log, 'error', 'the regular backup has failed: ')
  }

  /** From memory, so that a directory that hangs shows as a backup that ages. */
  get view(): BackupsView | undefined {
    const { plan, clock } = this
    const failure = this.#failure
    if (plan === undefined) return failure && { overdue: true, ...failure }
    const { savedMs, overdueMs, gaps } = plan.found
    const { dir } = plan.schedule.settings
    const newest = { dir, ...(savedMs !== undefined && { age_ms: clock.now() - savedMs }) }
    if (plan.misplaced !== undefined)
      return { ...newest, overdue: true, ...failureOf(plan.misplaced) }
    if (gaps.length > 0)
      return { ...newest, overdue: true, ...(failure ?? { incomplete: true, ...lackOf(gaps) }) }
    const hasTried = failure !== undefined || clock.monotonic() - plan.sinceMs > 2 * startMs
    return { ...newest, overdue: hasTried && clock.now() > overdueMs, ...failure }
  }

  get mustLook(): boolean {
    const { plan, clock } = this
    if (plan === undefined || clock.monotonic() < plan.nextLookMs) return false
    const isStarting = clock.monotonic() - plan.sinceMs < startMs && !this.#isReady()
    // A backup of a cluster that is still being restored would pass for a good one.
    return !isStarting && !this.daemon.host.shared.restoring
  }

  get isDue(): boolean {
    return this.plan !== undefined && this.clock.now() >= this.plan.found.dueMs
  }

  get mayAttempt(): boolean {
    return this.plan !== undefined && this.clock.monotonic() >= this.plan.retryMs
  }

  readSettings(): void {
    const { config, ports } = this.daemon.host
    let file: ConfigFile
    try {
      file = parseConfigFile(config, ports.files.readBytes(config))
    } catch {
      // Every command reports that. The schedule stays, like the settings of the running nodes.
      return
    }
    try {
      const settings = readScheduleSettings(file, ports.machine.env)
      if (settings !== undefined && isDeepStrictEqual(settings, this.plan?.schedule.settings))
        return
      this.plan = settings && new Plan(new Schedule(settings), this.clock.monotonic())
      this.clearFailure()
    } catch (error) {
      this.plan = undefined
      this.fail(error)
    }
  }

  fail(error: unknown): void {
    this.#problems.report(error)
    this.#failure = failureOf(error as Error)
  }

  clearFailure(): void {
    this.#problems.note('')
    this.#failure = undefined
  }
}

function failureOf(error: Error): Failure {
  return { failure: error.message, code: isNoSpace(error) ? backupCodes.full : codeOf(error) }
}

export function lackOf(gaps: readonly MissingPart[]): Pick<BackupsView, 'failure' | 'code'> {
  const named = gaps.slice(0, namedMax).map(({ name, reason }) => `${name} (${reason})`)
  const more = gaps.length > namedMax ? ` and ${gaps.length - namedMax} more` : ''
  const isFull = gaps.some(({ disk_full }) => disk_full)
  return {
    failure: `it lacks ${named.join(', ')}${more}`,
    ...(isFull && { code: backupCodes.full }),
  }
}
