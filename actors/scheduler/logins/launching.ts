/** Gives tasks the logins that their documents ask for. Like a secret, each travels in the launch. */
import { createHash } from 'node:crypto'
import {
  frameworkVariables,
  loginFile,
  loginVariable,
  principalOfTask,
  type TaskLogin,
} from '../../../protocol/access/task-logins.ts'
import type { TaskInfo } from '../../../protocol/v1/index.ts'
import type { Volume } from '../../../protocol/v1/resources.ts'
import type { Finding } from '../../../protocol/work/index.ts'
import { shortName } from '../../../protocol/work/names.ts'
import {
  allowanceOf,
  type Capacity,
  hasSeveralTeams,
  teamOf,
} from '../../../src/security/acl/team-shares.ts'
import { issueTaskLogin, type WantedLogin } from '../../../src/security/broker/task-logins.ts'
import {
  type Login,
  loginsOf,
  type Template,
  type WorkloadDocuments,
} from '../../../src/workloads/spec.ts'
import { eachDocument } from '../../../src/workloads/uses.ts'
import type { GroupTask, LaunchHook, TaskGroup } from '../core/groups.ts'
import { loginLabel } from '../core/labels.ts'
import { because, maybe, refusalAbout } from '../core/reasons.ts'
import { rolesOfName } from '../core/roles.ts'
import type { Core } from '../core/state.ts'
import type { TaskRecord } from '../core/task-records.ts'
import type { Logins } from './list.ts'

/** Every change makes the brokers load all of them, and the JWT of an account has at most 1 MiB. */
const ROLE_LOGINS_MAX = 1000
/** A team can make any number of roles, so it also has a share. */
const teamLogins: Capacity = { total: 5000, reserved: 3000 }

const limit = `the tasks of a role can have ${ROLE_LOGINS_MAX} at once`
const unavailable =
  'only the servers of "meseta init" issue logins to tasks: store one as a secret, and name its file in the variable MESETA_NATS_CREDENTIALS'

export type LoginsState = Core & { readonly logins: Logins }

export function loginsHook(state: LoginsState): LaunchHook {
  return {
    obstacleOf: (group) => maybe('AWAITS_LOGIN', missingLoginOf(state, group)),
    select: (placed) => withinLoginLimit(state, placed),
    addTo: (info, group, task) => withLogin(state, group, task, info),
    // Many clients give up if their first login is refused.
    whenUsable(tasks, refuse, then) {
      const own = tasks.filter(({ login }) => login !== undefined)
      if (own.length === 0) return then()
      state.logins.whenAccepted((isAccepted) => {
        if (!isAccepted) {
          state.cx.log('warn', 'no broker has loaded the logins of new tasks')
          refuse(own)
        }
        then()
      })
    },
  }
}

type Asking = Pick<Template, 'login' | 'env' | 'secrets'>

/** A document may bring a login of its own, or the address of other brokers. */
function needsCredentials(document: Asking): boolean {
  if (loginsOf(document).length === 0) return false
  const given = { ...document.env, ...document.secrets }
  return !('MESETA_NATS_CREDENTIALS' in given || 'MESETA_NATS_URL' in given)
}

export function loginRefusals({ logins }: LoginsState, documents: WorkloadDocuments): Finding[] {
  const asking = eachDocument(documents).filter(({ document }) => needsCredentials(document))
  const refusal = (each: (typeof asking)[number], problem: string) =>
    refusalAbout(each, because('LOGIN_UNAVAILABLE', problem), 'login')
  const gangs = asking.flatMap((each) =>
    each.kind === 'job' && each.document.together && each.document.count > ROLE_LOGINS_MAX
      ? refusal(each, `needs ${each.document.count} logins together, but ${limit}`)
      : [],
  )
  if (logins.mode !== 'unavailable') return logins.mode === 'none' ? [] : gangs
  return [...gangs, ...asking.flatMap((each) => refusal(each, `needs a login, but ${unavailable}`))]
}

/** Why the pending tasks cannot get their logins now; undefined if they can, or need none. */
export function missingLoginOf(
  state: LoginsState,
  { name, pending, template, together }: TaskGroup,
): string | undefined {
  const { logins, roles } = state
  const [next] = pending
  if (logins.mode === 'none' || next === undefined) return undefined
  if (!needsCredentials(template(next.version))) return undefined
  if (logins.mode === 'unavailable') return `needs a login, but ${unavailable}`
  if (logins.issuer === undefined) return 'waits for a server to issue its login'
  const { main } = rolesOfName(roles, name)
  const reached = limitReached(state, logins.countByRole, main, together ? pending.length : 1)
  return reached && `waits for a login: ${reached}`
}

/** The limit that keeps a role from getting so many more logins; undefined if none does. */
export function limitReached(
  { rules: { known: teams } }: LoginsState,
  counts: ReadonlyMap<string, number>,
  role: string,
  wanted: number,
): string | undefined {
  if ((counts.get(role) ?? 0) + wanted > ROLE_LOGINS_MAX) return limit
  const team = teamOf(teams, role)
  if (team === undefined || !hasSeveralTeams(teams)) return undefined
  const { limit: most, used } = allowanceOf(teams, team, teamLogins, counts)
  return used + wanted > most ? `the tasks of the team ${team} can have ${most} at once` : undefined
}

/** Leaves out the launches that cannot get a login now. A gang cannot be split. */
export function withinLoginLimit<T extends GroupTask>(
  state: LoginsState,
  launches: readonly T[],
): T[] {
  const { logins, roles } = state
  const counts = new Map(logins.countByRole)
  const gangs = new Map<TaskGroup, boolean>()
  const reserve = ({ name }: TaskGroup, wanted: number): boolean => {
    const role = rolesOfName(roles, name).main
    if (limitReached(state, counts, role, wanted) !== undefined) return false
    counts.set(role, (counts.get(role) ?? 0) + wanted)
    return true
  }
  return launches.filter(({ group, pendingTask }) => {
    if (logins.mode === 'none' || !needsCredentials(group.template(pendingTask.version)))
      return true
    if (logins.issuer === undefined) return false
    if (!group.together) return reserve(group, 1)
    return gangs.getOrInsertComputed(group, () => reserve(group, group.pending.length))
  })
}

/** Also records the login in `task`. Init tasks and sidecars get none. */
function withLogin(
  { cx, logins, roles, defaultUser }: LoginsState,
  group: TaskGroup,
  task: TaskRecord,
  info: TaskInfo,
): TaskInfo {
  const template = group.template(task.version)
  const kinds = loginsOf(template)
  if (kinds.length === 0 || info.task_id.value !== task.task_id) return info
  const role = rolesOfName(roles, group.name).main
  // An image can give any id to any name, so its author had to be allowed root.
  const user = template.image_user === true ? 'root' : template.user || defaultUser
  const bringsLogin = logins.mode !== 'none' && !needsCredentials(template)
  // All instances of a service are one framework, so a new one takes over the tasks of the last.
  // Each task of a job is a framework of its own.
  const holder = [group.record, group.run === undefined ? '' : task.task_id]
  const wanted = wantedLogin({ name: group.name, kinds, role, user, holder, bringsLogin })
  const hasCredentials = logins.mode !== 'none' && !bringsLogin
  const variables = loginVariables(cx.cluster, kinds, wanted, group.owner, hasCredentials)
  const described = withVariables(info, variables)
  if (logins.issuer === undefined || !needsCredentials(template)) return described
  const { login, credentials } = issueTaskLogin(logins.issuer, wanted, cx.random, cx.now())
  task.login = login
  logins.add(task)
  return withCredentials(described, login, credentials)
}

interface LoginRequest {
  /** Of the service, the job or the framework. */
  readonly name: string
  readonly kinds: readonly Login[]
  readonly role: string
  readonly user: string
  /** Logins with the same holder are the same framework. */
  readonly holder: readonly string[]
  /** Such a task could not use an id that passes `isIdOfTaskLogin`. */
  readonly bringsLogin?: boolean
}

export function wantedLogin(request: LoginRequest): WantedLogin {
  const { name, kinds, role, user, holder, bringsLogin } = request
  const actors = kinds.includes('actors')
  const jobs = kinds.includes('jobs') && { jobs: true }
  if (!kinds.includes('framework')) return { role, user, actors, ...jobs }
  const reserves = kinds.includes('reservations')
  // The principal of a framework cannot change, so other rights make another framework.
  const rights = kinds.filter((kind) => kind === 'reservations' || kind === 'jobs')
  const identity = JSON.stringify([...holder, user, ...rights])
  // The digest comes first, because commands accept the start of an id.
  const digest = createHash('sha256').update(identity).digest('hex').slice(0, 20)
  const framework = `${digest}${bringsLogin ? '_' : '-'}${shortName(name).slice(0, 40)}`
  return { role, user, actors, reserves, framework, ...jobs }
}

export function loginVariables(
  cluster: string,
  kinds: readonly Login[],
  wanted: WantedLogin,
  owner: string | undefined,
  hasCredentials: boolean,
): Record<string, string> {
  return {
    [loginVariable]: kinds.join(','),
    MESETA_CLUSTER: cluster,
    // The file of the agent's host belongs to its nodes.
    MESETA_CONFIG: '/dev/null',
    ...(wanted.framework !== undefined && {
      [frameworkVariables.id]: wanted.framework,
      [frameworkVariables.role]: wanted.role,
      [frameworkVariables.user]: wanted.user,
      ...(hasCredentials && { [frameworkVariables.principal]: principalOfTask(wanted) }),
      ...(owner !== undefined && { [frameworkVariables.owner]: owner }),
    }),
  }
}

/** The document's own variables win. */
function withVariables(info: TaskInfo, added: Readonly<Record<string, string>>): TaskInfo {
  const own = info.command?.environment?.variables ?? []
  const variables = Object.entries(added)
    .filter(([name]) => !own.some((each) => each.name === name))
    .map(([name, value]) => ({ name, type: 'VALUE' as const, value }))
  return {
    ...info,
    command: { ...info.command, environment: { variables: [...variables, ...own] } },
  }
}

function withCredentials(info: TaskInfo, login: TaskLogin, credentials: string): TaskInfo {
  const secret = { type: 'VALUE', value: { data: new TextEncoder().encode(credentials) } } as const
  const file: Volume = { container_path: loginFile, mode: 'RO', source: { type: 'SECRET', secret } }
  const { container = { type: 'MESOS' }, labels } = info
  return {
    ...info,
    container: { ...container, volumes: [...(container.volumes ?? []), file] },
    labels: { labels: [...(labels?.labels ?? []), loginLabel(login)] },
  }
}
