/**
 * Teams and rules. The registry stores them, and the leading master gives them to agents,
 * schedulers and gateways as one policy. docs/share/teams.md describes what they mean.
 */
import Type, { type Static } from 'typebox'
import { named } from '../schemas/schema.ts'

/**
 * The ids of the users of teams: above those that distributions and systemd give to users and
 * containers, and below 2^31.
 */
export const teamUids = { first: 1_900_000_000, count: 100_000_000 } as const

/** What an administrator can change for a team. Its tasks are those in its role, or below it. */
export const teamSettings = {
  /** Whether its tasks run as the team's user, unless they name another. */
  own_user: Type.Boolean(),
  /** Whether a member's tasks run as the account that has her login's name, in place of the team's user. */
  member_users: Type.Optional(Type.Boolean()),
  /** Other users that its members may name, `root` included. */
  users: Type.Array(Type.String({ minLength: 1 })),
  /** Whether its tasks may gain privileges, as through a setuid program. */
  new_privileges: Type.Boolean(),
  /** The Linux capabilities that its tasks may ask for, as in `NET_BIND_SERVICE`. */
  capabilities: Type.Array(Type.String({ minLength: 1 })),
  /** Whether its tasks with an image must use the agent's seccomp filter. Absent: they must. */
  seccomp: Type.Optional(Type.Boolean()),
  /** Whether the kernel holds each task to the memory that it has asked for. */
  memory_limit: Type.Boolean(),
  /** The memory of `meseta run -t` without `--mem`, MB. Absent or 0: the command chooses. */
  shell_mem: Type.Optional(Type.Integer({ minimum: 0 })),
  /** Processes and threads of each task; 0: no limit. */
  processes: Type.Integer({ minimum: 0, maximum: 4_194_304 }),
  /** Its part of the files that the scheduler stores, MiB. Absent: an equal part for each team. */
  files_mib: Type.Optional(Type.Integer({ minimum: 0 })),
  /** Seconds after which a one-off job that has ended is removed. Absent or 0: never. */
  job_ttl: Type.Optional(Type.Integer({ minimum: 0 })),
  /** Host names, or patterns such as `*.shop.example`, that only its services may route. */
  hosts: Type.Array(Type.String({ minLength: 1 })),
}

const team = Type.Object({
  /** Its role. */
  name: Type.String(),
  /** The Unix user of its tasks, which no host needs to know. Its group has the same name and id. */
  user: Type.Object({ name: Type.String(), uid: Type.Integer({ minimum: 1 }) }),
  ...teamSettings,
})
/** A team from `meseta team add`. */
export interface Team extends Static<typeof team> {}
export const Team = named<Team>('Team', team)

/** A login that is in teams, or has been. Without any, it can do nothing. */
export const Member = Type.Object({
  name: Type.String(),
  teams: Type.Array(Type.String()),
  /** Its default team, if it has left that one but not all. Otherwise the first is the default. */
  left_default: Type.Optional(Type.String()),
})
export type Member = Static<typeof Member>

export const AclDocument = Type.Unsafe<Record<string, unknown>>(
  Type.Object({}, { additionalProperties: true }),
)

/** Mesos' ACL document, and where it comes from. */
export const StoredAcls = Type.Object({
  document: AclDocument,
  /**
   * The master whose `--acls` it is. The file of a later leader replaces it. Absent: it is from
   * SET_ACLS, and replaces the files of all nodes.
   */
  file_of: Type.Optional(Type.String()),
})
export type StoredAcls = Static<typeof StoredAcls>

const policy = Type.Object({
  teams: Type.Array(Team),
  members: Type.Array(Member),
  acls: Type.Optional(StoredAcls),
})
/** All that decides what a login may do. */
export interface Policy extends Static<typeof policy> {}
export const Policy = named<Policy>('Policy', policy)

const TeamName = Type.String({ minLength: 1 })
const LoginName = Type.String({ minLength: 1, maxLength: 256 })

/** The fields of the calls that change the policy, and of their operations on the registry. */
export const policyChanges = {
  /** Settings that are not given have their defaults. Repeating it changes only those given. */
  ADD_TEAM: { name: TeamName, settings: Type.Partial(Type.Object(teamSettings)) },
  REMOVE_TEAM: { name: TeamName },
  /** With `as_default`, the login's names without a role then belong to this team. */
  ADD_MEMBER: { team: TeamName, name: LoginName, as_default: Type.Optional(Type.Boolean()) },
  REMOVE_MEMBER: { team: TeamName, name: LoginName },
  /** For a login that has left all its teams. It is then an ordinary login again. */
  FORGET_MEMBER: { name: LoginName },
}

/** Brokers and gateways report these tags of a login with each call. */
export const loginTags = {
  /** It has the login role `member`, so it can do nothing without a team. */
  member: 'member',
  /** It comes from `meseta team member`, which also renews it. */
  team: 'team',
  /**
   * Its holder has only what somebody has named. A framework runs tasks as `nobody` and mounts nothing,
   * unless a rule allows more, and a gateway lends it to nobody without a login, unless it has `--open`.
   */
  restricted: 'restricted',
  /** A read-only token for HTTP that reads nothing but metrics and targets. */
  metrics: 'metrics',
  /** The same for the routes of services. */
  routes: 'routes',
} as const
