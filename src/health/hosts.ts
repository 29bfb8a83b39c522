/** Problems of hosts: disks and clocks. */
import { type DiskSpace, isFull, isNearlyFull } from '../../protocol/agent/disk-space.ts'
import { clockToleranceMs } from '../../protocol/operator/index.ts'
import { mebibyte } from '../base/bytes.ts'
import { durationText } from '../terminal/times.ts'
import type { Failure } from './checks.ts'
import { contentsText, freeingAdvice } from './disk-contents.ts'
import type { Agents } from './facts.ts'
import type { Picture } from './picture.ts'
import { listed, type Problem, problem } from './problems.ts'

export function spaceText({ free, path }: DiskSpace): string {
  return `${Math.floor(free / mebibyte)} MB are free in ${path}`
}

/** The name of a node's server, or else of its host. */
function hostOf({ reports, serverOf }: Picture, node: string): string {
  return (
    serverOf(node)?.name ?? reports.find((each) => each.node === node && each.host)?.host ?? node
  )
}

/** One problem for each host, because its replicas usually share a disk. */
export function* diskProblems(
  picture: Picture,
  failures: readonly Failure[],
  known: Agents | undefined,
): Generator<Problem> {
  const measured = picture.reports.flatMap(({ node, disk }) => (disk ? [{ node, disk }] : []))
  const latest = [...Map.groupBy(measured, ({ node }) => node).values()].map(([each]) => each!)
  const failed = picture.logs.flatMap(({ members }) => members.filter((each) => each.disk_error))
  const tried = failures
    .filter(({ check }) => check === 'disk')
    .map(({ host, target: path, error: message }) => {
      return { node: host, disk_error: { code: 'IO', path, message } }
    })
  const all = [...latest, ...failed, ...tried] as Array<
    Partial<(typeof latest)[0] & (typeof failed)[0]>
  >
  for (const [host, own] of Map.groupBy(all, ({ node = '' }) => hostOf(picture, node))) {
    const [error] = own.flatMap(({ disk_error }) => disk_error ?? [])
    // The shortest path is the directory of the whole server.
    const disks = own
      .flatMap(({ disk }) => disk ?? [])
      .sort((a, b) => a.path.length - b.path.length)
    const full = disks.find(isFull)
    const low = disks.find(isNearlyFull)
    const agent = known?.agents.find(
      ({ hostname, full_disk }) =>
        hostname?.split('.')[0] === host && full && full_disk?.total === full.total,
    )
    const next = `Free space on ${host}, or enlarge its disk. ${agent ? freeingAdvice(agent) : ''}Nothing needs a restart.`
    if (full !== undefined || error?.code === 'NO_SPACE') {
      const detail = full ? spaceText(full) : `there is no space for ${error?.path}`
      yield problem(
        'disk-full',
        host,
        `the disk of ${host} is full: ${detail}${agent ? contentsText(agent) : ''}`,
        next,
      )
    } else if (error !== undefined) yield diskFailed(host, error.path, error.message)
    else if (low !== undefined) {
      const cause = `the disk of ${host} is nearly full: ${spaceText(low)}`
      yield problem('disk-nearly-full', host, cause, next)
    }
  }
}

export function diskFailed(host: string, path: string, error: string): Problem {
  return problem(
    'disk-failed',
    host,
    `${host} cannot write to its disk: ${error}`,
    `Make ${path} writable on ${host}; "dmesg" there shows errors of the disk. If it hangs, or has become read-only after an error, repair it and reboot. The host's nodes go on by themselves.`,
  )
}

/** The leader's clock may be the wrong one, so all are compared with the median. */
export function* clockProblems(picture: Picture, known: Agents | undefined): Generator<Problem> {
  const { active = 0, agents = [] } = known ?? {}
  const offsets = new Map<string, number>()
  const hostnames = new Set<string>()
  for (const { node, host, clock_ms } of picture.reports.toReversed()) {
    if (clock_ms === undefined) continue
    offsets.set(hostOf(picture, node), clock_ms)
    hostnames.add(host)
  }
  const off = agents.filter(({ clock_ms }) => clock_ms !== undefined)
  for (const { hostname = '', clock_ms = 0 } of off)
    if (!hostnames.has(hostname)) offsets.set(hostname, clock_ms)
  // Agents with the leader's time are not listed. Some may run on the hosts that are counted already.
  const others = Array<number>(Math.max(0, active - off.length - hostnames.size)).fill(0)
  const sorted = [...offsets.values(), ...others].sort((a, b) => a - b)
  const middle = [Math.floor, Math.ceil].map((round) => sorted[round((sorted.length - 1) / 2)] ?? 0)
  const [median = 0] = middle.sort((a, b) => Math.abs(a) - Math.abs(b))
  const wrong = [...offsets].filter(([, ms]) => Math.abs(ms - median) > clockToleranceMs)
  const cause = (hosts: string, ms: number) =>
    `the clock of ${hosts} is ${durationText(Math.round(Math.abs(ms) / 1000) * 1000)} ${ms > 0 ? 'ahead of' : 'behind'} the others`
  const next = (hosts: string) =>
    `Synchronize it: "timedatectl set-ntp true" on ${hosts}, which needs systemd-timesyncd or chrony. Certificates, logins and the schedules of jobs depend on it.`
  const shown = wrong.slice(0, hostsMax)
  for (const [host, ms] of shown)
    yield problem('clock-skew', host, cause(host, ms - median), next(host))
  const more = wrong.slice(hostsMax).map(([host]) => host)
  if (more.length > 0)
    yield problem(
      'clock-skew',
      undefined,
      `the clocks of ${listed(more)} are wrong too`,
      next('each'),
    )
}

const hostsMax = 7
