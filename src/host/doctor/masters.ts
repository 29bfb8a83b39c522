/** Whether the masters can lead, and would survive the loss of one. */
import { nodeName, type Server } from '../../security/servers/server.ts'
import type { Finding } from './finding.ts'

/** A master, with the state of its replica of the registry. */
interface Master {
  readonly node: string
  /** `VOTING`, another state of a replica, or `no answer`. */
  readonly status: string
}

/** @param servers empty unless this host is one of them */
export function checkMasters(
  masters: readonly Master[],
  servers: readonly Server[] = [],
): Finding[] {
  if (masters.length === 0) return []
  const namesOf = (isSuch: (status: string) => boolean) =>
    masters.filter(({ status }) => isSuch(status)).map(({ node }) => node)
  const silent = namesOf((status) => status === 'no answer')
  const late = masters.filter(({ status }) => status !== 'VOTING' && status !== 'no answer')
  const findings: Finding[] = []
  if (silent.length > 0) findings.push(checkSilentMasters(silent, masters.length, servers))
  if (late.length > 0)
    findings.push({
      check: 'replicas',
      level: 'warn',
      what: `${late.map(({ node, status }) => `${node} is ${status.toLowerCase()}`).join(', ')}: not all masters vote`,
      next: 'They catch up by themselves. If that takes long, see: meseta log status',
    })
  if (findings.length === 0)
    findings.push({ check: 'replicas', level: 'ok', what: `masters that vote: ${masters.length}` })
  if (masters.length === 1)
    findings.push({
      check: 'redundancy',
      level: 'warn',
      what: 'there is only one master: while it is down, nothing new is started',
      next: `Run three ${servers.length > 0 ? 'servers' : 'masters'} for availability; until then, save backups: meseta backup save FILE`,
    })
  else if (masters.length % 2 === 0)
    findings.push({
      check: 'redundancy',
      level: 'warn',
      what: `${masters.length} masters answer: they survive no more failures than ${masters.length - 1} would`,
      next: 'Start the missing one, or run an odd number.',
    })
  return findings
}

export function checkSilentMasters(
  silent: readonly string[],
  count: number,
  servers: readonly Server[] = [],
): Finding {
  const names = silent.join(', ')
  const majority = Math.floor(count / 2) + 1
  const start = silent
    .map((node) => {
      const server = servers.find((each) => nodeName('master', each) === node)
      return server === undefined ? node : `the server ${server.name}`
    })
    .join(', ')
  const unit = servers.length > 0 ? 'meseta' : "'meseta*'"
  if (count - silent.length >= majority)
    return {
      check: 'replicas',
      level: 'warn',
      what: `of ${count} masters, these do not answer: ${names}`,
      next: `Start ${start}. If it runs, its log says what is wrong: journalctl -u ${unit}`,
    }
  return {
    check: 'replicas',
    level: 'bad',
    what: `there is no leader: it takes ${majority} of the ${count} masters, and these do not answer: ${names}`,
    next: `Start ${start}. If the disks are lost, see "Restoring" in docs/operate/backup.md`,
  }
}

/** @param versions of the leader and of all agents */
export function checkVersions(
  leader: string,
  agents: ReadonlyArray<string | undefined>,
): Finding[] {
  const counts = new Map<string, number>()
  for (const version of agents) {
    if (version !== undefined && version !== leader)
      counts.set(version, (counts.get(version) ?? 0) + 1)
  }
  if (counts.size === 0) return []
  const others = [...counts].map(([version, count]) => `${count} with ${version}`).join(', ')
  const what = `the master runs ${leader}; agents run other versions: ${others}`
  const next = 'Neighbouring versions work together. Finish the upgrade when you can.'
  return [{ check: 'versions', level: 'warn', what, next }]
}
