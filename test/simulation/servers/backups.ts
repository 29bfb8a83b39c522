/** What happens to the regular backups of a server, and what must hold for them. */
import { pick } from '../chance.ts'
import type { Computer } from './computer.ts'
import type { Operator } from './operator.ts'
import { type BackupDirectory, backupsPath, keep, Volume } from './twins/backups.ts'

const usualTiming = { text: 'interval_ms = "20s"', periodMs: 20_000 }
const timings = [
  usualTiming,
  { text: 'cron = "* * * * *"\nzone = "Asia/Kolkata"', periodMs: 60_000 },
]

/** Replaces the table, which is the last one in the file. */
export function scheduleBackups(
  { files, view, backups }: Computer,
  { text, periodMs } = usualTiming,
  dir = backupsPath,
): void {
  const table = `[backup.schedule]\ndir = "${dir}"\nunencrypted = true\nkeep = ${keep}\n${text}\n`
  files.rewrite(view.config, `${view.configText.split('\n[backup.schedule]')[0]}\n${table}`)
  backups.periodMs = periodMs
}

/** For a server without faults: why its backups are not as its schedule promises. */
export function lateBackupOn({ name, backups, world }: Computer): string | undefined {
  const { periodMs, intended, reported } = backups
  if (periodMs === undefined) return undefined
  const newest = intended.files.get(intended.backups.at(-1) ?? '')
  const ageMs = world.clock.now() - Date.parse(newest?.saved ?? '')
  if (!(ageMs < periodMs)) return `${name} has no recent backup`
  const isTrue = reported?.overdue === false && (reported.age_ms ?? periodMs) < periodMs
  return isTrue ? undefined : `${name} reports ${JSON.stringify(reported)} of its backups`
}

/** Each makes the backups worthless, and returns its repair. */
const mishaps: Readonly<Record<string, (directory: BackupDirectory) => () => void>> = {
  'a missing mount': (directory) => mount(directory, undefined),
  'another disk': (directory) => mount(directory, new Volume('UUID=other')),
  'a full directory'({ intended }) {
    intended.isFull = true
    return () => Object.assign(intended, { isFull: false })
  },
  'a dump that fails'(directory) {
    directory.dumpFails = true
    return () => Object.assign(directory, { dumpFails: false })
  },
}

function mount(directory: BackupDirectory, volume: Volume | undefined): () => void {
  directory.mounted = volume
  return () => Object.assign(directory, { mounted: directory.intended })
}

/** A mishap strikes at any step of a backup, or while the server is off. It must raise the alert. */
export async function disturbBackups(operator: Operator): Promise<void> {
  const { world, faults } = operator
  const server = operator.anyServer()
  const { backups, name } = server
  scheduleBackups(server, pick(world.random, timings))
  faults.arm(server, [])
  await operator.settle()
  await world.pass(world.random.int(backups.periodMs ?? 0))
  const [mishap, strike] = pick(world.random, Object.entries(mishaps))
  world.meet(mishap, name)
  if (world.oneIn(2)) server.powerOff()
  const repair = strike(backups)
  server.powerOn()
  const requireAlert = () =>
    operator.until('G7', () => (backups.reported?.overdue ? undefined : `${name} hides ${mishap}`))
  await world.pass(backups.periodMs ?? 0)
  await requireAlert()
  // Neither further attempts nor a restart may end the alert.
  await world.pass(2 * (backups.periodMs ?? 0))
  if (server.daemon !== undefined && world.oneIn(2)) server.kill(server.daemon.session)
  await world.pass(20_000)
  await requireAlert()
  repair()
}
