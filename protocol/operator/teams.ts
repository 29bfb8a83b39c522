/**
 * Operator calls for teams and rules, which Mesos does not have. They are part of the master's
 * family in operator.ts. Only an admin may change them. A change is answered once it is durable.
 */
import Type, { type Static } from 'typebox'
import { AclDocument, policyChanges, Team } from '../access/teams.ts'
import { accepted, answered } from '../schemas/calls.ts'
import { member } from '../schemas/family.ts'
import { named } from '../schemas/schema.ts'

const teamState = Type.Object({
  name: Type.String(),
  members: Type.Array(Type.String()),
  /** The members that the ACL document lists. Only a new document removes them. */
  members_in_acls: Type.Array(Type.String()),
  /** Absent for a team that only the ACL document has. */
  settings: Type.Optional(Team),
})
/** A team and its members. */
export interface TeamState extends Static<typeof teamState> {}
export const TeamState = named<TeamState>('TeamState', teamState)

export const GetTeams = answered(
  'GET_TEAMS',
  'The teams and their members. A member gets only her own teams.',
  {},
  {
    get_teams: Type.Object({
      teams: Type.Array(TeamState),
      /** Logins that are not in a team any more, and can do nothing. */
      former_members: Type.Array(Type.String()),
      /** For a member: the team of her names without a role. She may have left it. */
      default_team: Type.Optional(Type.String()),
    }),
  },
)

export const AddTeam = member(
  'ADD_TEAM',
  'Adds a team, or changes the given settings of one.',
  { add_team: Type.Object(policyChanges.ADD_TEAM) },
  accepted,
)

export const RemoveTeam = member(
  'REMOVE_TEAM',
  'Removes a team, and its members from it.',
  { remove_team: Type.Object(policyChanges.REMOVE_TEAM) },
  accepted,
)

export const AddMember = member(
  'ADD_MEMBER',
  'Adds a login to a team. From then on, it is limited to its teams.',
  { add_member: Type.Object(policyChanges.ADD_MEMBER) },
  accepted,
)

export const RemoveMember = member(
  'REMOVE_MEMBER',
  'Removes a login from a team.',
  { remove_member: Type.Object(policyChanges.REMOVE_MEMBER) },
  accepted,
)

export const ForgetMember = member(
  'FORGET_MEMBER',
  'Makes a login that has left all its teams an ordinary one again.',
  { forget_member: Type.Object(policyChanges.FORGET_MEMBER) },
  accepted,
)

export const SetAcls = member(
  'SET_ACLS',
  'Stores the ACL document of the cluster, or removes it if none is given.',
  { set_acls: Type.Object({ acls: Type.Optional(AclDocument) }) },
  accepted,
)

export const EndSessions = member(
  'END_SESSIONS',
  'Ends the sessions that a login has in tasks, on all connected agents.',
  { end_sessions: Type.Object({ principal: Type.String() }) },
  accepted,
)

export const policyCalls = [
  AddTeam,
  RemoveTeam,
  AddMember,
  RemoveMember,
  ForgetMember,
  SetAcls,
] as const

/** All of these calls, which a master accepts. */
export const teamCalls = [GetTeams, ...policyCalls, EndSessions] as const
