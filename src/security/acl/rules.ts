/**
 * Mesos' ACL document. Each action has a list of rules, and the first matching rule decides.
 *
 * A rule with names matches only the principals and objects that it names. It grants them access,
 * and does not restrict others. A rule with NONE matches everybody and denies access.
 */

import type { Team } from '../../../protocol/access/teams.ts'
import { err, ok, type Result } from '../../../protocol/result.ts'
import { isObject } from '../../../protocol/schemas/is-object.ts'
import { type Action, actions, type ObjectField } from './actions.ts'
import { parseTeams, type Teams } from './teams.ts'

type Names = ReadonlySet<string> | 'ANY' | 'NONE'

interface Rule {
  readonly principals: Names
  readonly objects: Names
}

export interface Acls {
  /** The result if no rule matches and the document does not set one. */
  readonly permissive: boolean | undefined
  readonly rules: ReadonlyMap<string, readonly Rule[]>
  readonly teams: Teams
  /** The default team of each login that has left it, and is still in others. */
  readonly leftDefaults?: ReadonlyMap<string, string>
  /** The roles of all teams, with the settings of those from `meseta team add`. */
  readonly teamRoles: ReadonlyMap<string, Team | undefined>
}

export const noAcls: Acls = {
  permissive: undefined,
  rules: new Map(),
  teams: new Map(),
  teamRoles: new Map(),
}

/**
 * The error names the place in the document. Unknown keys are errors, because a misspelt rule must
 * not be ignored.
 */
export function parseAcls(document: unknown): Result<Acls> {
  if (!isObject(document)) return err('must be an object')
  const { permissive, teams: members = {}, ...rest } = document
  if (permissive !== undefined && typeof permissive !== 'boolean')
    return err('permissive: must be true or false')
  const teams = parseTeams(members)
  if (!teams.ok) return teams
  const all = new Map<string, Rule[]>()
  for (const [action, given] of Object.entries(rest)) {
    const field = actions.get(action)
    if (field === undefined) return err(`${action}: is not an action`)
    if (!Array.isArray(given)) return err(`${action}: must be a list of rules`)
    const rules: Rule[] = []
    for (const [index, each] of given.entries()) {
      const rule = ruleOf(each, field)
      if (!rule.ok) return err(`${action}[${index}]${rule.error}`)
      rules.push(rule.value)
    }
    all.set(action, rules)
  }
  const teamRoles = new Map(Object.keys(members as object).map((role) => [role, undefined]))
  return ok({ permissive, rules: all, teams: teams.value, teamRoles })
}

function ruleOf(given: unknown, field: ObjectField): Result<Rule> {
  if (!isObject(given)) return err(': must be an object')
  const unknownKey = Object.keys(given).find((key) => key !== 'principals' && key !== field)
  if (unknownKey !== undefined)
    return err(`.${unknownKey}: a rule may contain only principals and ${field}`)
  const principals = namesOf(given.principals)
  if (!principals.ok) return err(`.principals${principals.error}`)
  const objects = namesOf(given[field])
  return objects.ok
    ? ok({ principals: principals.value, objects: objects.value })
    : err(`.${field}${objects.error}`)
}

function namesOf(given: unknown): Result<Names> {
  if (!isObject(given))
    return err(': must be {"values": [...]}, {"type": "ANY"} or {"type": "NONE"}')
  const { type = 'SOME', values = [], ...rest } = given
  const [unknownKey] = Object.keys(rest)
  if (unknownKey !== undefined) return err(`.${unknownKey}: unknown field`)
  if (type === 'ANY' || type === 'NONE') return ok(type)
  if (type !== 'SOME') return err('.type: must be SOME, ANY or NONE')
  const isList = Array.isArray(values) && values.every((each) => typeof each === 'string')
  return isList ? ok(new Set<string>(values)) : err('.values: must be a list of strings')
}

/** The action of the deciding rule. */
export interface Decision {
  readonly allowed: boolean
  /** Its index in the list of the action. */
  readonly rule: number
  /** Set if the rule is in the list of another action. */
  readonly of?: Action
}

/**
 * Actions that reach the same things as another one, and so follow its denials: other ways to run
 * or end the commands of a user, and other views of its tasks.
 */
export const followedActions: ReadonlyMap<Action, Action> = new Map([
  ['attach_containers_input', 'run_tasks'],
  ['attach_containers_output', 'run_tasks'],
  ['launch_nested_container_sessions_as_user', 'run_tasks'],
  ['launch_nested_container_sessions_under_parent_with_user', 'run_tasks'],
  ['launch_nested_containers_as_user', 'run_tasks'],
  ['launch_nested_containers_under_parent_with_user', 'run_tasks'],
  ['launch_standalone_containers', 'run_tasks'],
  ['kill_nested_containers', 'run_tasks'],
  ['kill_standalone_containers', 'run_tasks'],
  ['remove_nested_containers', 'run_tasks'],
  ['remove_standalone_containers', 'run_tasks'],
  ['wait_nested_containers', 'view_tasks'],
  ['wait_standalone_containers', 'view_tasks'],
  ['view_containers', 'view_tasks'],
  ['view_executors', 'view_tasks'],
])

/**
 * The decision of the rules; undefined if none matches. Where an action has no matching rule, a
 * login is denied what the action that it follows denies.
 * @param principal undefined for a client without a login
 * @param object undefined for an object without a name
 */
export function decide(
  acls: Acls,
  principal: string | undefined,
  action: Action,
  object: string | undefined,
): Decision | undefined {
  const own = firstMatch(acls, principal, action, object)
  const of = followedActions.get(action)
  if (own !== undefined || principal === undefined || of === undefined) return own
  const followed = firstMatch(acls, principal, of, object)
  return followed?.allowed === false ? { ...followed, of } : undefined
}

function firstMatch(
  { rules }: Acls,
  principal: string | undefined,
  action: Action,
  object: string | undefined,
): Decision | undefined {
  const field = actions.get(action)
  const isTree = field === 'roles' || action === 'mount_host_paths'
  const isAnyone = field === 'users' && object !== undefined && isNumber(object)
  const rule = (rules.get(action) ?? []).findIndex(
    ({ principals, objects }) =>
      matches(principals, principal, false) &&
      (matches(objects, object, isTree) || (isAnyone && principals === 'NONE')),
  )
  if (rule < 0) return undefined
  const { principals, objects } = rules.get(action)![rule]!
  return { allowed: principals !== 'NONE' && objects !== 'NONE', rule }
}

/**
 * Whether a user is given by number. Only its host knows its name, so a rule that allows some names
 * does not allow it, and a rule that denies some names denies it.
 */
export function isNumber(user: string): boolean {
  return /^\+?\d+$/.test(user)
}

function matches(names: Names, name: string | undefined, isTree: boolean): boolean {
  if (names === 'ANY' || names === 'NONE') return true
  if (name === undefined) return false
  return names.has(name) || (isTree && [...names].some((each) => isBelow(name, each)))
}

/** Whether a role or a path matches a pattern such as `eng/%`. */
function isBelow(name: string, pattern: string): boolean {
  return pattern.endsWith('/%') && name.startsWith(pattern.slice(0, -1))
}
