/**
 * Decisions about teams and rules. A login that has been in a team keeps its record, so that leaving
 * its last team takes all rights away, and does not give it an operator's rights.
 */
import { createHash } from 'node:crypto'
import { isDeepStrictEqual } from 'node:util'
import { type StoredAcls, type Team, teamUids } from '../../protocol/access/teams.ts'
import { aclsId, type Change, type Contents, put, remove } from './contents.ts'
import { changed, type Decisions, refused, unchanged } from './decision.ts'

/** The id follows from the name, so a team that is added again owns the files that it had. */
export function newTeam(name: string): Team {
  const uid =
    teamUids.first + (createHash('sha256').update(name).digest().readUInt32BE() % teamUids.count)
  return {
    name,
    user: { name: `team-${name.replaceAll('/', '-')}`, uid },
    own_user: true,
    users: [],
    new_privileges: false,
    capabilities: [],
    memory_limit: true,
    processes: 4096,
    hosts: [],
  }
}

/** The logins of each team in a valid document. */
export function teamsInAcls(acls: StoredAcls | undefined): ReadonlyMap<string, readonly string[]> {
  return new Map(Object.entries((acls?.document.teams ?? {}) as Record<string, string[]>))
}

type Operation =
  'ADD_TEAM' | 'REMOVE_TEAM' | 'ADD_MEMBER' | 'REMOVE_MEMBER' | 'FORGET_MEMBER' | 'SET_ACLS'

export const teams: Decisions<Operation> = {
  ADD_TEAM(contents, { name, settings }) {
    const present = contents.teams.get(name)
    const base = present ?? newTeam(name)
    const team = { ...base, ...settings, name, user: base.user }
    const other = [...contents.teams.values()].find(
      ({ user, ...each }) =>
        each.name !== name && (user.name === team.user.name || user.uid === team.user.uid),
    )
    if (other !== undefined)
      return refused(`the team ${other.name} has the Unix user that ${name} would get`)
    return isDeepStrictEqual(present, team) ? unchanged : changed([put('teams', name, team)])
  },

  REMOVE_TEAM(contents, { name }) {
    if (teamsInAcls(contents.acls.get(aclsId)).has(name))
      return refused(`the ACL document has the team ${name}: remove it there first`)
    const leaving = [...contents.members].filter(([, roles]) => roles.includes(name))
    return changed([
      ...remove(contents, 'teams', name),
      ...leaving.flatMap(([login, roles]) => keepOnly(contents, login, without(roles, name))),
    ])
  },

  ADD_MEMBER(contents, { team, name, as_default }) {
    if (!contents.teams.has(team) && !teamsInAcls(contents.acls.get(aclsId)).has(team))
      return refused(`there is no team ${team}`)
    const roles = contents.members.get(name) ?? []
    const listed = firstInAcls(contents, name)
    if (as_default && listed !== undefined && listed !== team)
      return refused(`the ACL document makes ${listed} the default team of ${name}`)
    if (as_default || contents.leftDefaults.get(name) === team)
      return changed([
        put('members', name, [team, ...without(roles, team)]),
        ...remove(contents, 'leftDefaults', name),
      ])
    return roles.includes(team) ? unchanged : changed([put('members', name, [...roles, team])])
  },

  REMOVE_MEMBER(contents, { team, name }) {
    if (teamsInAcls(contents.acls.get(aclsId)).get(team)?.includes(name))
      return refused(`the ACL document lists ${name} in ${team}: remove the name there`)
    const roles = contents.members.get(name) ?? []
    return roles.includes(team)
      ? changed(keepOnly(contents, name, without(roles, team)))
      : unchanged
  },

  FORGET_MEMBER(contents, { name }) {
    const team = contents.members.get(name)?.[0] ?? firstInAcls(contents, name)
    if (team !== undefined) return refused(`${name} is still in the team ${team}`)
    return changed(remove(contents, 'members', name))
  },

  SET_ACLS(contents, { acls }) {
    if (isDeepStrictEqual(contents.acls.get(aclsId), acls)) return unchanged
    const listed = teamsInAcls(acls)
    const remains = (team: string) => contents.teams.has(team) || listed.has(team)
    const logins = new Set([...listed.values()].flat())
    return changed([
      ...(acls === undefined ? remove(contents, 'acls', aclsId) : [put('acls', aclsId, acls)]),
      ...[...logins]
        .filter((login) => !contents.members.has(login))
        .map((login) => put('members', login, [])),
      // Members that were added to a team which only the former document had.
      ...[...contents.members]
        .filter(([, roles]) => !roles.every(remains))
        .flatMap(([login, roles]) => keepOnly(contents, login, roles.filter(remains))),
    ])
  },
}

/** If the next team became the default, a command for `db` would silently reach another database. */
function keepOnly(contents: Contents, login: string, roles: string[]): Change[] {
  const kept = put('members', login, roles)
  const team = contents.leftDefaults.get(login) ?? contents.members.get(login)?.[0]
  return team === undefined || roles.length === 0 || roles.includes(team)
    ? [kept, ...remove(contents, 'leftDefaults', login)]
    : [kept, put('leftDefaults', login, team)]
}

function firstInAcls({ acls }: Contents, login: string): string | undefined {
  return [...teamsInAcls(acls.get(aclsId))].find(([, logins]) => logins.includes(login))?.[0]
}

function without(roles: readonly string[], role: string): string[] {
  return roles.filter((each) => each !== role)
}
