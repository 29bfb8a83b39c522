/**
 * Teams and rules on the leading master. It stores them in the registry, sends each change to the
 * agents, and answers schedulers and gateways, which ask for them.
 */

import type { Policy } from '../../../protocol/access/teams.ts'
import { EndSessionsOf, UpdatePolicy } from '../../../protocol/agent/index.ts'
import { fail } from '../../../protocol/errors.ts'
import type { RegistryOperation } from '../../../protocol/master/registrar.ts'
import { domainOf } from '../../../protocol/network/domains.ts'
import type { policyCalls, TeamState } from '../../../protocol/operator/index.ts'
import { err, ok, type Result } from '../../../protocol/result.ts'
import type { AnyOf } from '../../../protocol/schemas/family.ts'
import { policyOf, teamsInAcls } from '../../../src/registry/index.ts'
import { type Context, deepFreeze } from '../../../src/runtime/index.ts'
import {
  aclsOfPolicy,
  defaultTeamOf,
  digestOfAcls,
  type May,
  parseAcls,
  teamProblem,
} from '../../../src/security/acl/index.ts'
import { store } from '../books/registry.ts'
import type { MasterState } from '../books/state.ts'
import { type Answer, invalid } from '../operator/answer.ts'

/** Each agent gets the policy in one message, and the registry writes a document in one entry. */
const documentBytesMax = 256 * 1024

/**
 * A new leader stores its `--acls` before it serves anybody, so that the rules hold under a later
 * leader without the file. Without logins they confine nobody, and remain the master's own.
 */
export function recoverPolicy(state: MasterState, cx: Context, then: () => void): void {
  const adopt = () => {
    adoptPolicy(state, cx)
    then()
  }
  const acls = state.access.authenticate ? fileOf(state, cx) : undefined
  const stored = policyOf(state.registry).acls
  if (acls === undefined || digestOfAcls(acls.document) === digestOfAcls(stored?.document)) adopt()
  else store(state, [{ type: 'SET_ACLS', acls }], cx, adopt)
}

/** This master's `--acls`, unless a document for the whole cluster replaces it. */
function fileOf({ access: { document }, registry }: MasterState, cx: Context) {
  const { acls: stored } = policyOf(registry)
  const isReplaced = stored !== undefined && stored.file_of === undefined
  return document === undefined || isReplaced ? undefined : { document, file_of: cx.node }
}

function adoptPolicy(state: MasterState, cx: Context): void {
  const { access, options } = state
  const file = fileOf(state, cx)
  const policy = { ...policyOf(state.registry), ...(file && { acls: file }) }
  state.policy = deepFreeze(structuredClone(withMemberLogins(policy, options.member_logins)))
  const acls = aclsOfPolicy(state.policy)
  if (!acls.ok) throw new Error(`the ACL document in the registry is invalid: ${acls.error}`)
  state.access = { ...access, acls: acls.value }
}

function withMemberLogins(policy: Policy, logins: readonly string[] = []): Policy {
  const { members } = policy
  const known = new Set(members.map(({ name }) => name))
  const others = logins.filter((name) => !known.has(name)).map((name) => ({ name, teams: [] }))
  return { ...policy, members: [...members, ...others] }
}

export function changePolicy(
  state: MasterState,
  call: AnyOf<typeof policyCalls>,
  answer: Answer,
  cx: Context,
): undefined {
  const operation = operationOf(state, call, cx)
  if (!operation.ok) return answer(invalid(operation.error))
  store(state, [operation.value], cx, ([decision]) => {
    if (decision?.outcome === 'refused')
      return answer(fail('CONFLICT', { problem: decision.because }))
    adoptPolicy(state, cx)
    for (const { pid, connected } of state.agents.values())
      if (connected) cx.send(pid, UpdatePolicy, { epoch: state.epoch, policy: state.policy })
    answer(ok({}))
  })
}

function operationOf(
  { access }: MasterState,
  call: AnyOf<typeof policyCalls>,
  cx: Context,
): Result<RegistryOperation> {
  switch (call.type) {
    case 'ADD_TEAM': {
      const { name, settings } = call.add_team
      const problem =
        teamProblem(name, settings) ?? domainProblem(name, [...access.acls.teamRoles.keys()])
      return problem === undefined ? ok({ type: call.type, name, settings }) : err(problem)
    }
    case 'REMOVE_TEAM':
      return ok({ ...call.remove_team, type: call.type })
    case 'ADD_MEMBER':
      return ok({ ...call.add_member, type: call.type })
    case 'REMOVE_MEMBER':
      return ok({ ...call.remove_member, type: call.type })
    case 'FORGET_MEMBER':
      return ok({ ...call.forget_member, type: call.type })
    case 'SET_ACLS': {
      const { acls: document } = call.set_acls
      if (document === undefined) {
        // Without a stored document, the leader's file applies again.
        const file = access.authenticate ? access.document : undefined
        return ok({ type: call.type, ...(file && { acls: { document: file, file_of: cx.node } }) })
      }
      const acls = parseAcls(document)
      if (!acls.ok) return err(`set_acls.acls: ${acls.error}`)
      if (Buffer.byteLength(JSON.stringify(document)) > documentBytesMax)
        return err(`set_acls.acls: must have at most ${documentBytesMax / 1024} KiB`)
      return ok({ type: call.type, acls: { document } })
    }
  }
}

/** Roles that DNS cannot tell apart would answer for each other's services. */
function domainProblem(name: string, teams: readonly string[]): string | undefined {
  if (teams.includes(name)) return undefined
  const cutLike = (role: string, other: string) =>
    role.split('/', other.split('/').length).join('/')
  const twin = teams.find((team) => {
    const own = cutLike(name, team)
    const other = cutLike(team, name)
    return own !== other && domainOf(own) === domainOf(other)
  })
  return twin && `the team ${name} would share DNS names with the team ${twin}; choose another name`
}

export function endSessions(state: MasterState, principal: string, cx: Context): object {
  for (const { pid, connected } of state.agents.values())
    if (connected) cx.send(pid, EndSessionsOf, { epoch: state.epoch, principal })
  return {}
}

export function aclsDocument({ policy }: MasterState) {
  return { acls: policy.acls?.document ?? {}, policy }
}

export function teamsDocument(state: MasterState, may: May, caller: string | undefined) {
  const default_team = caller && defaultTeamOf(state.access.acls, caller)
  const former = [...state.access.acls.teams].filter(([, roles]) => roles.length === 0)
  return {
    teams: teamStates(state).filter(({ name }) => may('view_roles', name)),
    former_members: may('view_flags', undefined) ? former.map(([name]) => name).sort() : [],
    ...(default_team && { default_team }),
  }
}

function teamStates({ policy, access: { acls } }: MasterState): TeamState[] {
  const listed = teamsInAcls(policy.acls)
  const members = new Map([...acls.teamRoles.keys()].map((role) => [role, [] as string[]]))
  for (const [login, roles] of acls.teams) for (const role of roles) members.get(role)?.push(login)
  return [...acls.teamRoles].map(([name, settings]) => ({
    name,
    members: members.get(name) ?? [],
    members_in_acls: [...(listed.get(name) ?? [])],
    ...(settings !== undefined && { settings }),
  }))
}
