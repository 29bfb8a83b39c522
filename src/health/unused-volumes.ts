/** Volumes of a service that are not the ones in use. They may have newer data than those. */
import type { ServiceState, UnusedVolume } from '../../protocol/work/index.ts'
import { age } from '../terminal/times.ts'
import type { OrphanedVolume } from './facts.ts'
import { type Problem, problem } from './problems.ts'

const shownMax = 5
const supersededText =
  '. The volume in use was adopted in its place, and each may have writes that the other lacks'
const doubtText =
  '. The cluster was restored, so no task of it starts or restarts until you choose a volume'
const keepText = ' "meseta backup status" has the command that keeps the one in use.'

/** @param lastBackupMs the age of the last regular backup, for a service that was never restored */
export function unusedNotices(service: ServiceState, lastBackupMs?: number): Problem[] {
  const { name, unused_volumes = [], replicas, reasons = [] } = service
  const isInDoubt = reasons.some(({ code }) => code === 'DATA_IN_DOUBT')
  const newestFirst = unused_volumes.toSorted((a, b) => (a.age_ms ?? 0) - (b.age_ms ?? 0))
  const more = newestFirst.length - shownMax
  return newestFirst.slice(0, shownMax).map((unused, at) => {
    const { volume, hostname, index, age_ms } = unused
    const written = age_ms === undefined ? 'of unknown age' : `last written ${age(0, age_ms)} ago`
    const cause = `${name} does not use its volume ${volume} on ${hostname}, ${written}${comparison(unused, lastBackupMs)}${unused.superseded ? supersededText : ''}${isInDoubt ? doubtText : ''}`
    const isReplica = index !== undefined && (replicas?.count ?? 0) > Math.max(1, index)
    const when = isReplica
      ? 'It is a replica of a state, so adopt it only with the other replicas of its time:'
      : 'To go on with its data, run'
    const rest = more > 0 && at === shownMax - 1 ? ` "meseta volume ls" shows ${more} more.` : ''
    const next = `${when} "${adoptLine(name, unused)}". The volume in use then becomes unused, with all that was written to it. ${removalAdvice(volume)}${isInDoubt ? keepText : ''}${rest}`
    return problem('volume-unused', name, cause, next)
  })
}

export function orphanNotices(all: readonly OrphanedVolume[]): Problem[] {
  const more = all.length - shownMax
  return all.slice(0, shownMax).map((orphan, at) => {
    const { name, volume, hostname, storage } = orphan
    const rest = more > 0 && at === shownMax - 1 ? ` "meseta volume ls" shows ${more} more.` : ''
    if (orphan.is_kept)
      return problem(
        'volume-unused',
        name,
        `the volume ${volume} of the removed service ${name} has come back on ${hostname}`,
        `It may have newer data than a backup. To go on with its data, apply ${name} again. It counts in the limit of its role. If you need no data of ${name}, run "meseta service wipe ${name} --yes".${rest}`,
      )
    const [cause, first] =
      storage === undefined
        ? [`the removed service ${name} has left the unused`, `apply ${name} again`]
        : [`the storage ${name} does not use its`, 'create the storage if it was removed']
    const kept = `the volumes that "meseta ${storage === undefined ? `service storage ${name}` : 'storage ls'}" shows`
    const next = `It may have newer data than a backup, or than ${kept}. To go on with its data, ${first}, and run "${adoptLine(name, orphan)}". ${removalAdvice(volume)}${rest}`
    return problem('volume-unused', name, `${cause} volume ${volume} on ${hostname}`, next)
  })
}

function removalAdvice(volume: string): string {
  return `${volume} counts in the limit of its role. If you do not need it, run "meseta volume rm ${volume}".`
}

/** For advice that leads to a backup. Empty without unused volumes. */
export function adoptFirst({ name, unused_volumes = [] }: ServiceState): string {
  const first = unused_volumes.find(({ superseded }) => !superseded)
  if (first === undefined) return ''
  return `Its volume on ${first.hostname} may be newer than your backup: "${adoptLine(name, first)}" takes that. `
}

function comparison(
  { age_ms, backup_age_ms, superseded }: UnusedVolume,
  lastBackupMs?: number,
): string {
  const backupMs = backup_age_ms ?? lastBackupMs
  if (backupMs === undefined) return ''
  const which =
    backup_age_ms === undefined ? 'the last backup' : 'the backup that it was restored from'
  const newer = age_ms !== undefined && age_ms < backupMs ? ', so the volume is newer' : ''
  const verdict = age_ms === undefined ? ', and the volume may be newer' : newer
  return `; ${which} is ${age(0, backupMs)} old${superseded ? '' : verdict}`
}

export function adoptLine(
  service: string,
  { volume, index, storage }: Pick<UnusedVolume, 'volume' | 'index' | 'storage'>,
): string {
  const subject =
    storage === undefined ? `service adopt ${service} ${index}` : `storage adopt ${storage}`
  return `meseta ${subject} --volume ${volume}`
}
