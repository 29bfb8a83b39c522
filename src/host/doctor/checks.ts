/** The checks of this host, tried once. They need neither its daemon nor the cluster. */
import { existsSync } from 'node:fs'
import { hostname } from 'node:os'
import { checkProblems } from '../../health/checks.ts'
import { diskFailed } from '../../health/hosts.ts'
import { HostChecks, hasFailed } from '../checks/checks.ts'
import type { Host } from '../files/host.ts'
import type { Finding } from './finding.ts'
import { findingOf } from './health.ts'
import { stateDirectories } from './host.ts'

const passed: Readonly<Record<string, string>> = {
  disk: 'the disks of this host take writes',
  names: 'the names of services resolve on this host',
  policy: 'this host keeps its tasks from the closed ports of other teams and projects',
  forwarding: 'net.ipv4.ip_forward is on, as the containers of this host need',
  proxy: 'the proxy of this host answers',
  peer: 'this host reaches the instances on other hosts',
}

/** The resolver works, but a task's own file is a mount, which needs a file of the host to cover. */
const noResolvConf: Finding = {
  check: 'host-names',
  level: 'warn',
  what: 'this host has no /etc/resolv.conf, so tasks without an image may not resolve the names of services',
  next: 'Create the file, even an empty one. Then restart the tasks that have started without it.',
}

export async function tryHost(own: Host): Promise<Finding[]> {
  const checks = new HostChecks(own)
  const outcomes = await checks.run(stateDirectories).finally(() => checks.close())
  const host = own.file?.name ?? hostname()
  const failures = outcomes.filter(hasFailed).map((each) => ({ ...each, host }))
  const disk = failures.find(({ check }) => check === 'disk')
  const fine = Object.entries(passed).filter(([kind]) => {
    const all = outcomes.filter(({ check }) => check === kind)
    return all.length > 0 && !all.some(hasFailed)
  })
  return [
    ...fine.map(
      ([kind, what]): Finding =>
        kind === 'names' && !existsSync('/etc/resolv.conf')
          ? noResolvConf
          : { check: `host-${kind}`, level: 'ok', what },
    ),
    ...(disk
      ? [{ ...findingOf(diskFailed(host, disk.target, disk.error)), level: 'bad' as const }]
      : []),
    ...[...checkProblems(failures)].map(findingOf),
  ]
}
