/** Problems of the regular backups of servers, and of restores. */
import { type BackupsView, backupCodes, destinationFile } from '../../protocol/operator/backups.ts'
import type { ServiceState } from '../../protocol/work/index.ts'
import { defined } from '../base/defined.ts'
import { shellWord } from '../base/input/shell.ts'
import type { Server } from '../security/servers/server.ts'
import { age } from '../terminal/times.ts'
import type { Facts } from './facts.ts'
import { daemonName, type Picture } from './picture.ts'
import { listed, type Problem, problem } from './problems.ts'
import { stepsOn } from './steps.ts'
import { adoptFirst } from './unused-volumes.ts'

/** With these errors, a backup has not reached the cluster, so its directory is not the cause. */
const clusterFailure = /^(?:CONNECTION_\w+|NO_LEADER|NO_RESPONDERS|TIMEOUT)$/

/** What to do about the unfinished restore of a service. */
export function unrestoredAdvice(service: ServiceState): string {
  const { name } = service
  if (hadNoVolumes(service))
    return `${adoptFirst(service)}It had no data before, and may run empty. If the restore no longer runs and has made this service with --as, run "meseta service rm ${name} && meseta service wipe ${name} --yes", and then that restore again. Without --as, repeat "meseta backup restore-data FILE ${name}". If you have loaded the data by hand, run "meseta backup accept ${name}".`
  const repeat = `If the restore no longer runs, repeat "meseta backup restore-data FILE ${name}"`
  const otherwise = isLost(service)
    ? `. If the host of the data may come back, wait for it: its data is newer than the backup. "meseta service info ${name}" also shows how to start empty.`
    : `, or the command with --as that made this service. To keep the data as it is, run "meseta backup accept ${name}".`
  return adoptFirst(service) + repeat + otherwise
}

/** As a copy that `--as` has made. The backup has no part under its name. */
function hadNoVolumes({ unrestored = [] }: ServiceState): boolean {
  return unrestored.every(({ homes }) => homes?.length === 0)
}

/** Whether it has no data to keep. It may run, but only on provisional volumes. */
function isLost({ unrestored = [], reasons = [] }: ServiceState): boolean {
  const waits = reasons.some(({ code }) => code === 'DATA_LOST' || code === 'DATA_UNREACHABLE')
  return unrestored.every(
    ({ lost, homes = [] }) => lost !== undefined && (waits || homes.length > 0),
  )
}

export function restoreProblems(service: ServiceState): Problem[] {
  const { name, unrestored } = service
  const cause = `the restore of the data of ${name} has not finished, so backups leave it out`
  return unrestored ? [problem('data-unrestored', name, cause, unrestoredAdvice(service))] : []
}

/** The last complete backup of a server that saves regular ones. */
export interface LastBackup {
  readonly server: string
  /** Absent if it has found none. */
  readonly age_ms?: number
}

/** The newest first. */
export function lastBackups(picture: Picture): LastBackup[] {
  const order = ({ age_ms = Number.MAX_SAFE_INTEGER }: LastBackup) => age_ms
  return [...viewsIn(picture)]
    .map(([{ name }, { age_ms }]) => defined({ server: name, age_ms }))
    .sort((a, b) => order(a) - order(b))
}

export const scheduleAdvice =
  'Set dir and passphrase_file under [backup.schedule] in the config.toml of a server.'

/** A service has data for backups that nobody makes, as after the removal of the server that made them. */
export function noBackupNotices({ servers }: Picture, facts: Facts): Problem[] {
  const { services = [], reports } = facts
  const asking = services.flatMap(({ name, has_backup }) => (has_backup ? name : []))
  // Old reports count too: a server that is down may have told that it makes them.
  const youngestFirst = reports.toSorted((a, b) => a.age_ms - b.age_ms)
  const viewOf = (server: Server) =>
    youngestFirst.find(({ node }) => node === daemonName(server))?.server
  if (asking.length === 0 || servers.length === 0 || servers.some((each) => viewOf(each)?.backups))
    return []
  const cause = `no server makes regular backups, so none has the data of ${listed(asking)}`
  const unknown = listed(servers.flatMap((each) => (viewOf(each) ? [] : each.name)))
  const unless = unknown && ` If that is set on ${unknown} already, bring that server back.`
  return [problem('no-backups', undefined, cause, scheduleAdvice + unless)]
}

/** The line of `meseta status`. It has none without a schedule. */
export function backupFacts([newest]: readonly LastBackup[] = []): Array<[string, string]> {
  if (newest === undefined) return []
  const { server, age_ms } = newest
  const text = age_ms === undefined ? 'none is complete yet' : `${age(0, age_ms)} ago, by ${server}`
  return [['last backup', text]]
}

function* viewsIn({ servers, reports }: Picture): Generator<[Server, BackupsView]> {
  for (const server of servers) {
    const view = reports.find(({ node }) => node === daemonName(server))?.server?.backups
    if (view !== undefined) yield [server, view]
  }
}

export function* backupProblems(picture: Picture): Generator<Problem> {
  for (const [server, view] of viewsIn(picture)) {
    if (!view.overdue) continue
    const { name } = server
    yield problem('backup-overdue', name, causeOf(name, view), adviceOf(picture, server, view))
  }
}

function causeOf(name: string, view: BackupsView): string {
  const { age_ms, code, failure = 'an attempt or a restore has not ended' } = view
  const last = age_ms === undefined ? '' : `. The last complete one is ${age(0, age_ms)} old`
  if (code === backupCodes.unmounted) return `${name} saves no backups, because ${failure}${last}`
  if (code === backupCodes.moved)
    return `the backups of ${name} go to another file system: ${failure}`
  if (view.incomplete) return `the newest backup of ${name} is incomplete: ${failure}${last}`
  return age_ms === undefined
    ? `${name} finds no regular backup: ${failure}`
    : `the newest backup of ${name} is ${age(0, age_ms)} old: ${failure}`
}

function adviceOf(picture: Picture, server: Server, view: BackupsView): string {
  const { name } = server
  const { dir, code = '' } = view
  const { log } = stepsOn(picture, server)
  const settings = 'The settings are under [backup.schedule] in its config.toml.'
  if (code === backupCodes.unmounted || code === backupCodes.moved) {
    const { directory = '/var/lib/meseta' } = picture.setupOf(server) ?? {}
    const record = shellWord(`${directory}/${destinationFile}`)
    return `Mount the earlier file system on ${name} again; the server notices that within a minute. If the change is intended, run "rm ${record}" there, or change dir. ${settings}`
  }
  if (code === backupCodes.full)
    return `Make room in ${dir} on ${name}. It must hold one backup more than keep, because the server deletes old ones only after it has saved a new one. ${settings} It tries again by itself.`
  if (view.incomplete)
    return `Check that the service runs and its host answers, and the field backup of its document. For more than 10 GB of files, that must be set, as to "live" or "none". The server tries again by itself, and ${log} on ${name} shows the details.`
  const checkDisk =
    dir === undefined ? '' : `Check that ${dir} on ${name} is mounted and has room. `
  const check = clusterFailure.test(code) ? `Run "meseta doctor" on ${name}. ` : checkDisk
  return `${check}${settings} It tries again each minute, and ${log} there shows the result.`
}
