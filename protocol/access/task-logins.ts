/**
 * Logins of tasks (docs/develop/task-logins.md). The scheduler signs each with a key that it uses once, and
 * records the public half. A broker accepts a login for as long as its server finds that key in the
 * scheduler's list.
 */
import Type, { type Static } from 'typebox'
import { member, validator } from '../schemas/family.ts'
import { Uint32 } from '../schemas/schema.ts'

/** What a login may be for. `reservations` is a framework that may also reserve resources and create volumes. `jobs` calls the scheduler of services and jobs. */
export const loginKinds = ['actors', 'framework', 'reservations', 'jobs'] as const

/** Marks a task that has asked for a login. Its agent then tells it how to reach the brokers. */
export const loginVariable = 'MESETA_LOGIN'
/** The credentials of a task or an executor, in its sandbox. */
export const loginFile = '.nats.creds'

/** What a task with the login of a framework must subscribe as. */
export const frameworkVariables = {
  id: 'MESETA_FRAMEWORK_ID',
  role: 'MESETA_FRAMEWORK_ROLE',
  user: 'MESETA_FRAMEWORK_USER',
  /** What its reservations and volumes must name. Absent without logins. */
  principal: 'MESETA_FRAMEWORK_PRINCIPAL',
  /** Of its service or job, for the framework's label `meseta.owner`. Absent without logins. */
  owner: 'MESETA_FRAMEWORK_OWNER',
} as const

/** Whether a framework id has the form that the masters keep for the logins of tasks: `DIGEST-NAME`. */
export function isIdOfTaskLogin(id: string): boolean {
  return /^[0-9a-f]{20}-.{1,40}$/.test(id)
}

const AccountKey = Type.String({ pattern: '^A[A-Z2-7]{55}$' })

/** Nothing in it is secret. */
export const TaskLogin = Type.Object({
  /** The public key that signed it. */
  key: AccountKey,
  /** The account of the cluster's nodes. It changes when the keys of the cluster are replaced. */
  issuer: AccountKey,
  role: Type.String(),
  /** Whether it reaches the other actors of its role. */
  actors: Type.Boolean(),
  /** Whether it reaches the scheduler and the files on agents. */
  jobs: Type.Optional(Type.Boolean()),
  /** The id of the framework that it may be. */
  framework: Type.Optional(Type.String()),
  /** The id of the lease that it belongs to. Absent for a task's. */
  lease: Type.Optional(Type.String()),
})
export type TaskLogin = Static<typeof TaskLogin>

/** Each leader counts the changes of its list from 0. */
const Revision = Type.Object({ leader: Type.String(), number: Uint32 })
export type LoginsRevision = Static<typeof Revision>

/** How long the scheduler delays its answer while the list does not change, ms. */
export const loginsHoldMs = 4000

export const GetTaskLogins = member(
  'GET_TASK_LOGINS',
  'The logins that the broker of a server must accept. It is answered when they change, or after a few seconds.',
  {
    get_task_logins: Type.Object({
      server: Type.String(),
      issuer: AccountKey,
      /** Of the cluster's authority, in PEM. */
      certificate: Type.String(),
      /** The list that its broker has. */
      loaded: Type.Optional(Revision),
      /** The leased logins in that list, if it is recent. They are not stored, so a new leader takes them over. */
      leased: Type.Optional(Type.Array(TaskLogin)),
    }),
  },
  Type.Object({
    revision: Revision,
    /** Absent if they have not changed. */
    logins: Type.Optional(Type.Array(TaskLogin)),
  }),
)

export const validateLoginsCall = validator([GetTaskLogins], { noun: 'call' })

/** Who a task is for the masters. Without a user, it may launch no tasks. */
export interface TaskPrincipal {
  readonly role: string
  readonly user?: string | undefined
  /** Whether its framework may make and remove reservations and volumes in its role. */
  readonly reserves?: boolean
  /** Whether it may run jobs in its role, and read their files. */
  readonly jobs?: boolean
}

/** No part of a role begins with `-`, so these are never mistaken for one. */
const reservingSuffix = '/-reservations'
const jobsSuffix = '/-jobs'

/**
 * `task:ROLE:USER`, the name of its login. Other logins have no colon. The name says all that it may
 * do, so a master needs no list of them.
 */
export function principalOfTask({ role, user, reserves, jobs }: TaskPrincipal): string {
  const escaped = role.replaceAll('%', '%25').replaceAll(':', '%3A')
  const marked = `${escaped}${reserves ? reservingSuffix : ''}${jobs ? jobsSuffix : ''}`
  return ['task', marked, ...(user === undefined ? [] : [user])].join(':')
}

/** Undefined for any other principal. */
export function taskOfPrincipal(principal: string | undefined): TaskPrincipal | undefined {
  if (!principal?.startsWith('task:')) return undefined
  const [, whole = '', ...user] = principal.split(':')
  const jobs = whole.endsWith(jobsSuffix)
  const marked = jobs ? whole.slice(0, -jobsSuffix.length) : whole
  const reserves = marked.endsWith(reservingSuffix)
  const role = reserves ? marked.slice(0, -reservingSuffix.length) : marked
  return {
    role: role.replaceAll('%3A', ':').replaceAll('%25', '%'),
    user: user.length === 0 ? undefined : user.join(':'),
    ...(reserves && { reserves }),
    ...(jobs && { jobs }),
  }
}

/**
 * Where an agent lists its brokers, beside the `MESETA_COMMAND` of its tasks. A task's variables keep the
 * addresses of its start, and after a restore all servers may have others.
 */
export function brokersFileBeside(command: string): string {
  return `${command}.brokers`
}
