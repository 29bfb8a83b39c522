/**
 * Keeps a team from getting traffic that is meant for another role, through a route that proxies
 * prefer or an equal name in DNS. The later document is refused, even an administrator's, so
 * no traffic changes hands. Only what a call adds is checked.
 */

import type { Failure } from '../../../protocol/errors.ts'
import { domainNameOf, serviceDomain } from '../../../protocol/network/domains.ts'
import type { WorkCall } from '../../../protocol/work/index.ts'
import { roleOfName } from '../../../protocol/work/names.ts'
import { isBelow } from '../../../src/base/input/url-path.ts'
import { type Acls, isWithin } from '../../../src/security/acl/index.ts'
import { teamOfName } from '../../../src/security/acl/team-shares.ts'
import { conflict, withRefusals } from '../core/reasons.ts'
import type { ServicesState } from '../services/state.ts'
import { sharedPorts } from '../services/traffic/unserved.ts'
import { servicesOf } from '../services/workload.ts'
import { mayUse } from './access.ts'
import {
  closestMatch,
  grantsTo,
  hostsOf,
  type Reached,
  routedBy,
  SHARED_PORTS,
  wantedBy,
} from './foreign-hosts.ts'
import type { Caller } from './handlers.ts'
import { isInTeam } from './needs.ts'

type Rule = ReturnType<typeof hostsOf>[number]

/** A service, with the ways to reach it. */
interface Party {
  readonly name: string
  readonly team: string | undefined
  readonly granted: readonly string[]
  readonly rules: readonly Rule[]
  /** Full names in DNS. */
  readonly names: readonly string[]
}

/** Whether a call in the default role needs the teams for `refusalOfCapture`. */
export function mayMeetTeams(state: ServicesState, call: WorkCall): boolean {
  const documents = call.type === 'APPLY_WORK' ? Object.values(wantedBy(state, call) ?? {}) : []
  // They have not been parsed yet.
  const isReached = documents.some((each) => each?.route ?? each?.routes ?? each?.aliases)
  if (!isReached && call.type !== 'REVERT_SERVICE') return false
  return [...servicesOf(state).keys()].some((name) => roleOfName(name) !== undefined)
}

export function refusalOfCapture(
  state: ServicesState,
  acls: Acls,
  call: WorkCall,
  caller: Caller | undefined,
): Failure | undefined {
  const wanted = wantedBy(state, call)
  if (acls.teamRoles.size === 0 || Object.keys(wanted).length === 0) return undefined
  const reported = sharedPorts(state)
  const shared = reported.length > 0 ? reported : SHARED_PORTS
  const partyOf = (name: string, documents: ReadonlyArray<Reached | undefined>): Party => {
    const team = teamOfName(state, acls, name)
    const rules = documents.flatMap((each) => hostsOf(each, shared))
    const granted = rules.length === 0 ? [] : grantsTo(acls, (role) => isWithin([role], team))
    const aliases = documents.flatMap((each) => each?.aliases ?? [])
    const names = aliases.map((alias) => `${alias.toLowerCase()}.${serviceDomain(name)}`)
    return { name, team, granted, rules, names: [domainNameOf(name), ...names] }
  }
  const present = [...servicesOf(state).values()].map((each) => partyOf(each.name, routedBy(each)))
  const isMember = caller !== undefined && isInTeam(caller)
  const others = present.filter(({ name }) =>
    isMember ? !mayUse(caller, name) : !Object.hasOwn(wanted, name),
  )
  const byName = new Map(present.map((each) => [each.name, each]))
  const routed = present.flatMap(({ team, rules }) => rules.map((rule) => ({ ...rule, team })))
  const byHost = Map.groupBy(routed, ({ host }) => host)
  for (const [name, document] of Object.entries(wanted)) {
    const own = addedTo(byName.get(name), partyOf(name, [document]))
    const isHeld = ({ host, path }: Rule) =>
      byHost.get(host)?.some((each) => each.team === own.team && isBelow(path, each.path))
    // A further path takes nothing if the team gets its requests already.
    const taking = { ...own, rules: own.rules.filter((rule) => !isHeld(rule)) }
    for (const other of others.filter(({ team }) => team !== own.team)) {
      const problem =
        equalName(own, other, isMember) ??
        (isMember ? gain(taking, other) : undefined) ??
        loss(own, other, isMember)
      // The catalogue would cut a long command short.
      if (problem === undefined) continue
      const message = `service.${name}: ${problem}.`
      return withRefusals({ ...conflict(problem), message }, [
        { code: 'ROUTE_REFUSED', message, kind: 'service', name },
      ])
    }
  }
  return undefined
}

function addedTo(before: Party | undefined, after: Party): Party {
  const claims = new Set(before?.rules.map(({ claim }) => claim))
  const names = new Set(before?.names)
  return {
    ...after,
    rules: after.rules.filter(({ claim }) => !claims.has(claim)),
    names: after.names.filter((name) => !names.has(name)),
  }
}

/** The alias `pay.shop` of the default role has the full name of `shop/pay`. */
function equalName(own: Party, other: Party, isMember: boolean): string | undefined {
  const name =
    own.names.find((each) => answersTo(other, each)) ??
    other.names.find((each) => answersTo(own, each))
  const holder = isMember ? 'a service of another role' : other.name
  return name && `${holder} has the name ${name}. Choose another name or alias`
}

/** Any instance counts, because a service may grow. */
function answersTo({ name: service, names }: Party, name: string): boolean {
  if (names.includes(name)) return true
  const whole = name.replace(/^([^.]+)-\d+\./, '$1.')
  return names.includes(whole) && whole === domainNameOf(service)
}

function gain(own: Party, other: Party): string | undefined {
  const [rule] = captureBy(own, other) ?? []
  if (rule === undefined) return undefined
  return `a service of another role gets requests for ${rule.words}. Ask an administrator for ${grantOf(own, rule)}`
}

function loss(own: Party, other: Party, isMember: boolean): string | undefined {
  // The grant of all hosts gives a team only the names that the others have left.
  const granted = own.granted.filter((host) => host !== '*')
  const [theirs, rule] = captureBy(other, { ...own, granted }) ?? []
  if (theirs === undefined || rule === undefined) return undefined
  return isMember
    ? `a route of another team would take requests from ${rule.claim}. Ask an administrator to grant that team its host names, or to remove its route`
    : `${other.name} routes ${theirs.claim}, and would take requests from ${rule.claim}. Remove that route, or allow it with ${grantOf(other, theirs)}`
}

/** The option replaces the whole list. */
function grantOf({ team, granted }: Party, { host }: Rule): string {
  return `"meseta team add ${team} --hosts '${[...granted, host].join(',')}'"`
}

/** A rule of a team that takes requests without a grant, and the rule that loses them. */
function captureBy(taker: Party, loser: Party): readonly [Rule, Rule] | undefined {
  if (taker.team === undefined) return undefined
  for (const lost of loser.rules) {
    // Otherwise a team could close all host names to the others by itself.
    if (loser.team !== undefined && closestMatch(loser.granted, lost.host) === 0) continue
    const taking = taker.rules.find(
      (rule) =>
        closestMatch([lost.host], rule.host) > closestMatch(taker.granted, rule.host) &&
        winsSomePath(rule, lost),
    )
    if (taking !== undefined) return [taking, lost]
  }
  return undefined
}

/** `wider` matches its host. Among equal claims the first wins, and the others get a warning. */
function winsSomePath({ host, path }: Rule, wider: Rule): boolean {
  if (host === wider.host) return path !== wider.path && isBelow(path, wider.path)
  return isBelow(path, wider.path) || isBelow(wider.path, path)
}
