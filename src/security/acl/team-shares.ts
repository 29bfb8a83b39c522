/**
 * The one rule for everything bounded that teams share. A part of each total is reserved, in equal
 * shares for the teams and one more for the roles outside them. A team may take whatever the others
 * neither hold nor have reserved. docs/share/teams.md lists the totals.
 */
import { roleOfName } from '../../../protocol/work/names.ts'
import type { Acls } from './index.ts'
import { ownerOfRole } from './owners.ts'

export interface Capacity {
  readonly total: number
  /** The part of the total that is divided into shares. */
  readonly reserved: number
  /** Shares that an administrator has set, by team. The others divide the rest. */
  readonly given?: ReadonlyMap<string, number>
}

/** Undefined until a master has listed the teams. */
type Teams = Pick<Acls, 'teamRoles'> | undefined

/** Pairs of a role and an amount that it holds. A role may occur many times. */
export type Holdings = Iterable<readonly [role: string, amount: number]>

export interface Allowance {
  /** The most that the team may hold, given what the others hold now. */
  readonly limit: number
  readonly used: number
}

/** The nearest team at or above a role. */
export function teamOf(teams: Teams, role: string): string | undefined {
  return (teams && ownerOfRole(teams, role)) || undefined
}

/** The only team of a cluster takes from no other, so it may have what the cluster can. */
export function hasSeveralTeams(teams: Teams): boolean {
  return (teams?.teamRoles.size ?? 0) > 1
}

/** The team of a service, a job or a secret, by its full name. */
export function teamOfName(
  { roles }: { readonly roles: { readonly main: string } },
  teams: Teams,
  name: string,
): string | undefined {
  return teamOf(teams, roleOfName(name) ?? roles.main)
}

/** The key `undefined` stands for the roles outside the teams. */
export function sumByTeam(teams: Teams, holdings: Holdings): Map<string | undefined, number> {
  const sums = new Map<string | undefined, number>()
  for (const [role, amount] of holdings) {
    const team = teamOf(teams, role)
    sums.set(team, (sums.get(team) ?? 0) + amount)
  }
  return sums
}

/** @param team undefined for the roles outside the teams */
export function allowanceOf(
  teams: Teams,
  team: string | undefined,
  { total, reserved, given = new Map() }: Capacity,
  holdings: Holdings,
): Allowance {
  const parties = [undefined, ...(teams?.teamRoles.keys() ?? [])]
  const rest = [...given.values()].reduce((left, share) => left - share, reserved)
  const equal = Math.max(0, rest) / (parties.length - given.size)
  const shareOf = (each: string | undefined) => given.get(each ?? '') ?? equal
  const used = sumByTeam(teams, holdings)
  const left = parties
    .filter((each) => each !== team)
    .reduce((sum, each) => sum - Math.max(used.get(each) ?? 0, shareOf(each)), total)
  return { limit: Math.max(Math.ceil(shareOf(team)), Math.floor(left)), used: used.get(team) ?? 0 }
}
