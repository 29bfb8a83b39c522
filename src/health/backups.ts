/** Problems of the regular backups of servers, and of restores. */
import type { ServiceState } from '../../protocol/work/index.ts'
import { age } from '../terminal/times.ts'
import { daemonName, type Picture } from './picture.ts'
import { type Problem, problem } from './problems.ts'
import { stepsOn } from './steps.ts'

/** With these errors, a backup has not reached the cluster, so its directory is not the cause. */
const clusterFailure = /^(?:CONNECTION_\w+|NO_LEADER|NO_RESPONDERS|TIMEOUT):/

export function unrestoredAdvice(service: string): string {
  return `If the restore no longer runs, repeat "meseta backup restore-data FILE ${service}". To keep the data as it is, run "meseta backup accept ${service}".`
}

export function restoreProblems({ name, unrestored }: ServiceState): Problem[] {
  const cause = `the restore of the data of ${name} has not finished, so backups leave it out`
  return unrestored ? [problem('data-unrestored', name, cause, unrestoredAdvice(name))] : []
}

export function* backupProblems(picture: Picture): Generator<Problem> {
  for (const server of picture.servers) {
    const { backups } =
      picture.reports.find(({ node }) => node === daemonName(server))?.server ?? {}
    if (!backups?.overdue) continue
    const { name } = server
    const { dir, age_ms, failure = 'an attempt or a restore has not ended' } = backups
    if (backups.incomplete) {
      const last = age_ms === undefined ? '' : `. The last complete one is ${age(0, age_ms)} old`
      yield problem(
        'backup-overdue',
        name,
        `the newest backup of ${name} is incomplete: ${failure}${last}`,
        `Check that the service runs, and the field backup of its document. The server tries again, and ${stepsOn(picture, server).log} there shows the errors of a dump command.`,
      )
      continue
    }
    const state =
      age_ms === undefined
        ? `${name} finds no regular backup`
        : `the newest backup of ${name} is ${age(0, age_ms)} old`
    const checkDisk =
      dir === undefined ? '' : `Check that ${dir} on ${name} is mounted and has room. `
    const check = clusterFailure.test(failure) ? `Run "meseta doctor" on ${name}. ` : checkDisk
    yield problem(
      'backup-overdue',
      name,
      `${state}: ${failure}`,
      `${check}The settings are under [backup.schedule] in its config.toml. It tries again each minute, and ${stepsOn(picture, server).log} there shows the result.`,
    )
  }
}
