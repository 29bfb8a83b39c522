/** Checks the services and jobs of a project against each other. */
import { countOf } from './deploy.ts'
import { type Group, lateMembers, membersOf, needsOf, routesOf, storageOf } from './documents.ts'
import type { Member } from './members.ts'
import { nameOf } from './site.ts'
import type { Findings } from './value.ts'

/** Each comes after those that it needs. */
export function ordered(groups: readonly Group[], findings: Findings): Group[] {
  const done = new Set<Group>()
  const visit = (group: Group, trail: readonly Group[]) => {
    if (done.has(group)) return
    for (const [other, { at }] of needsOf(group, groups)) {
      if (trail.includes(other)) findings.refuse(at.at, `waits for ${group.main.key} in turn`)
      else visit(other, [...trail, group])
    }
    done.add(group)
  }
  for (const group of groups) visit(group, [])
  return [...done]
}

/** What only one service can have, and what a service expects of another. */
export function checkGroups(
  groups: readonly Group[],
  members: readonly Member[],
  findings: Findings,
): void {
  const holders = new Map<string, string>()
  const earlier = (thing: string, holder: string) => {
    if (!holders.has(thing)) holders.set(thing, holder)
    return holders.get(thing) === holder ? undefined : holders.get(thing)
  }
  for (const group of groups) {
    const { key, value } = group.main
    const twin = earlier(`name ${nameOf(key).toLowerCase()}`, key)
    if (twin !== undefined) findings.refuse(value.at, `would have the same name as ${twin}`)
    for (const { at, claim, fields } of routesOf(group)) {
      const other = earlier(`port ${claim}`, `${key}:${fields.port.slice('tcp'.length)}`)
      if (other !== undefined)
        findings.refuse(at.at, `publishes ${fields.listen}, which leads to ${other}`)
    }
    for (const { at, source, target } of storageOf(group)) {
      const other = source && earlier(`volume ${source}`, `${key} at ${target}`)
      if (other)
        findings.refuse(
          at.at,
          `shares ${source} with ${other}, but one instance has that data for itself: save the service that has it, remove and wipe only that one ("meseta service rm", "meseta service wipe"), apply, and restore it`,
        )
    }
    if (group.kind === 'service') checkAnonymous(group, findings)
    for (const sidecar of group.sidecars) {
      const order = lateMembers(group).includes(sidecar)
        ? `after ${key}, and restarts with it. The ports of both are served once both are healthy`
        : `before ${key}, and restarts with it. If it or its health check needs ${key}, add "depends_on: { ${key}: { condition: service_healthy } }"`
      findings.warn(sidecar.value.at, `becomes a sidecar of ${key}: it starts ${order}`)
    }
    for (const step of group.init) checkInit(step, group, findings)
  }
  for (const member of members) {
    if (!groups.some((group) => membersOf(group).includes(member)))
      findings.refuse(member.value.at, 'joins the network of a service that has none of its own')
    for (const { at, key, condition, isWeak } of member.dependencies) {
      const other = members.find((each) => each.key === key)
      if (condition === 'service_healthy' && other?.health === undefined)
        findings.warn(at.at, 'has no health check: it counts as healthy once it runs')
      const isStopped = ({ value }: Member) => findings.attempt(() => countOf(value)) === 0
      if (other !== undefined && isStopped(other) && !isStopped(member))
        findings.warn(at.at, `has no replicas: ${member.key} waits until it gets one`)
      if (isWeak && condition !== 'service_started')
        findings.warn(at.at, 'is waited for even if it fails, although it is not required')
    }
  }
}

/** In Docker, each container has its anonymous volumes for itself. */
function checkAnonymous(group: Group, findings: Findings): void {
  const members = membersOf(group)
  const kept = storageOf(group)
  for (const { key, mounts } of members) {
    for (const own of mounts.own.filter(({ source }) => source === undefined)) {
      const { at, target } = own
      const isShared = kept.some((each) => each !== own && each.target === target)
      if (kept.includes(own) && !isShared) continue
      const result = isShared ? 'both write to one directory' : `what ${key} writes there is lost`
      findings.warn(
        at.at,
        `has a volume at ${target}, where a service on the same network has a mount too: ${result}. For data, use a named volume or another path`,
      )
    }
  }
}

function checkInit(step: Member, group: Group, findings: Findings): void {
  const { value, joins, dependencies } = step
  const { key } = group.main
  findings.warn(value.at, `becomes an init task of ${key}: it runs whenever an instance starts`)
  if (joins !== undefined && joins !== key)
    findings.refuse(
      value.at,
      `would run in the network of ${key}, which waits for it, and not in that of ${joins}: let ${key} join ${joins} too, or remove this network_mode`,
    )
  const late = lateMembers(group)
  const after = group.sidecars.filter((each) => late.includes(each) || !late.includes(step))
  for (const { at, key } of dependencies)
    if (after.some((each) => each.key === key))
      findings.warn(at.at, `is not waited for: it is a sidecar that starts after ${step.key}`)
}
