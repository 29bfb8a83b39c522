/**
 * Every way into a cluster, and who may use it. access/trials.ts tries each row with each login.
 * test/integration/access-long.test.ts fails if the product declares a call, a route or a subject
 * that has no row.
 */
import { subjects } from '../../protocol/subjects.ts'
import type { Role } from '../../src/security/broker/roles.ts'

/** The name of a running service of another login. It appears in whatever shows its task. */
export const confidential = 'payroll'
/** A service and a job of another login, which never get a task, and are restored before each change. */
export const name = 'ledger'

/**
 * What the rules can do about a call:
 *
 * nothing   every operator may send it, and it does not show tasks
 * hide      the answer leaves out the tasks that the caller may not see
 * deny      a rule refuses it
 * admin     only an admin may send it, whatever the rules say
 * user      it runs or ends something as another user, so `run_tasks` refuses it too
 *
 * With `hide or`, a login that may not see the object is told that it does not exist.
 */
export type Rules = 'nothing' | 'hide' | 'deny' | 'admin' | 'user' | 'hide or deny' | 'hide or user'
/** Read-only logins may send only those that read. */
type Effect = 'reads' | 'changes'

/** The task of the confidential service. */
export interface Target {
  readonly agent: string
  readonly framework: string
  readonly task: string
  readonly container: string
}

type CallRow = readonly [Effect, Rules, fields?: (target: Target) => object]
type Calls = Readonly<Record<string, CallRow>>

const id = (value: string) => ({ value })
/** Calls about it are checked, and then fail without an effect. */
const absent = id('absent')
const role = 'accounts'
/** Roles that have a quota at the start. */
export const limitedRoles = ['sales', 'support'] as const
const guarantee = [{ name: 'mem', type: 'SCALAR', scalar: { value: 1 } }]
const reserved = {
  name: 'disk',
  type: 'SCALAR',
  scalar: { value: 1 },
  reservations: [{ type: 'DYNAMIC', role }],
}
const volume = {
  ...reserved,
  disk: { persistence: { id: 'v' }, volume: { container_path: 'v', mode: 'RW' } },
}
const machines = [{ hostname: 'absent' }]
const ofAgent =
  (more = {}) =>
  () => ({ agent_id: absent, ...more })
const sandbox = ({ framework, task }: Target) =>
  `/frameworks/${framework}/executors/${task}/runs/latest`

export const masterCallRows: Calls = {
  GET_HEALTH: ['reads', 'nothing'],
  GET_VERSION: ['reads', 'nothing'],
  GET_METRICS: ['reads', 'nothing'],
  GET_MASTER: ['reads', 'nothing'],
  GET_HEALTH_REPORTS: ['reads', 'nothing'],
  GET_AGENT_HEALTH: ['reads', 'nothing'],
  GET_SUMMARY: ['reads', 'nothing'],
  GET_AGENTS: ['reads', 'nothing'],
  GET_FRAMEWORKS: ['reads', 'nothing'],
  GET_EXECUTORS: ['reads', 'nothing'],
  GET_ROLES: ['reads', 'nothing'],
  GET_USAGE: ['reads', 'nothing'],
  GET_QUOTA: ['reads', 'nothing'],
  GET_WEIGHTS: ['reads', 'nothing'],
  GET_OFFER_GRANTS: ['reads', 'nothing'],
  GET_OFFERS: ['reads', 'nothing'],
  GET_OPERATIONS: ['reads', 'nothing'],
  WATCH_OFFERS: ['reads', 'nothing'],
  EXPLAIN_OFFERS: ['reads', 'nothing', ({ framework }) => ({ framework_id: id(framework) })],
  GET_STATE: ['reads', 'hide'],
  GET_TASKS: ['reads', 'hide'],
  GET_FLAGS: ['reads', 'deny'],
  GET_ACLS: ['reads', 'deny'],
  GET_AUDIT: ['reads', 'deny', () => ({ by: 'absent' })],
  GET_MAINTENANCE_SCHEDULE: ['reads', 'deny'],
  GET_MAINTENANCE_STATUS: ['reads', 'deny'],
  TEARDOWN: ['changes', 'deny', () => ({ framework_id: absent })],
  KILL_TASK: ['changes', 'deny', () => ({ task_id: absent })],
  RESCIND_OFFERS: ['changes', 'deny', () => ({ all: true })],
  RESERVE_RESOURCES: ['changes', 'deny', ofAgent({ resources: [reserved] })],
  UNRESERVE_RESOURCES: ['changes', 'deny', ofAgent({ resources: [reserved] })],
  CREATE_VOLUMES: ['changes', 'deny', ofAgent({ volumes: [volume] })],
  DESTROY_VOLUMES: ['changes', 'deny', ofAgent({ volumes: [volume] })],
  GROW_VOLUME: ['changes', 'deny', ofAgent({ volume, addition: reserved })],
  SHRINK_VOLUME: ['changes', 'deny', ofAgent({ volume, subtract: { value: 0.5 } })],
  DRAIN_AGENT: ['changes', 'deny', ofAgent()],
  DEACTIVATE_AGENT: ['changes', 'deny', ofAgent()],
  REACTIVATE_AGENT: ['changes', 'deny', ofAgent()],
  MARK_AGENT_GONE: ['changes', 'deny', ofAgent()],
  UPDATE_MAINTENANCE_SCHEDULE: ['changes', 'deny', () => ({ schedule: {} })],
  START_MAINTENANCE: ['changes', 'deny', () => ({ machines })],
  STOP_MAINTENANCE: ['changes', 'deny', () => ({ machines })],
  UPDATE_QUOTA: ['changes', 'deny', () => ({ quota_configs: [{ role }] })],
  UPDATE_WEIGHTS: ['changes', 'deny', () => ({ weight_infos: [{ role, weight: 2 }] })],
  REMOVE_WEIGHTS: ['changes', 'deny', () => ({ roles: [role] })],
  UPDATE_OFFER_GRANT: ['changes', 'deny', () => ({ role, timeout_ms: 1000 })],
  REMOVE_OFFER_GRANT: ['changes', 'deny', () => ({ role })],
  GET_TEAMS: ['reads', 'nothing'],
  ADD_TEAM: ['changes', 'admin', () => ({ name: '*', settings: {} })],
  REMOVE_TEAM: ['changes', 'admin', () => ({ name: 'absent' })],
  ADD_MEMBER: ['changes', 'admin', () => ({ team: 'absent', name: 'absent' })],
  REMOVE_MEMBER: ['changes', 'admin', () => ({ team: 'absent', name: 'absent' })],
  FORGET_MEMBER: ['changes', 'admin', () => ({ name: 'absent' })],
  SET_ACLS: ['changes', 'admin', () => ({ acls: { absent: [] } })],
  END_SESSIONS: ['changes', 'admin', () => ({ principal: 'absent' })],
  REPORT_AUDIT: ['changes', 'admin', () => ({ records: [], sent_ms: 0 })],
  REPORT_HEALTH: [
    'changes',
    'admin',
    () => ({ report: { node: 'absent', kind: 'state', host: 'absent', logs: [] } }),
  ],
}

const inTask =
  (value: string, more = {}) =>
  ({ container }: Target) => ({
    container_id: { value, parent: id(container) },
    ...more,
  })
const command = { value: 'true' }
const file = (target: Target) => ({ path: `${sandbox(target)}/stdout`, offset: 0 })

export const agentCallRows: Calls = {
  GET_HEALTH: ['reads', 'nothing'],
  GET_VERSION: ['reads', 'nothing'],
  GET_METRICS: ['reads', 'nothing'],
  GET_AGENT: ['reads', 'nothing'],
  GET_FRAMEWORKS: ['reads', 'nothing'],
  GET_EXECUTORS: ['reads', 'hide'],
  GET_OPERATIONS: ['reads', 'nothing'],
  GET_STATE: ['reads', 'hide'],
  GET_TASKS: ['reads', 'hide'],
  GET_CONTAINERS: ['reads', 'hide'],
  GET_FLAGS: ['reads', 'deny'],
  LIST_FILES: ['reads', 'deny', (target) => ({ path: sandbox(target) })],
  READ_FILE: ['reads', 'deny', file],
  FOLLOW_FILE: ['reads', 'deny', file],
  GET_SANDBOXES: ['reads', 'hide', ({ framework }) => ({ framework_ids: [framework], prefix: '' })],
  COMPARE_DIRECTORY: ['reads', 'nothing', () => ({ directory: '/', proof: '' })],
  OPEN_SESSION: ['changes', 'user', inTask('shell', { command })],
  // It discards the output that comes before its offsets.
  READ_SESSION: ['changes', 'user', inTask('shell', { stdout: 0, stderr: 0 })],
  WRITE_SESSION: ['changes', 'user', inTask('shell', { close: true })],
  LAUNCH_CONTAINER: ['changes', 'user', () => ({ container_id: id('alone'), command })],
  WAIT_CONTAINER: ['changes', 'deny', () => ({ container_id: id('alone') })],
  KILL_CONTAINER: ['changes', 'user', () => ({ container_id: id('alone') })],
  REMOVE_CONTAINER: ['changes', 'user', () => ({ container_id: id('alone') })],
  LAUNCH_NESTED_CONTAINER: ['changes', 'user', inTask('nested', { command })],
  WAIT_NESTED_CONTAINER: ['changes', 'deny', inTask('nested')],
  KILL_NESTED_CONTAINER: ['changes', 'user', inTask('nested')],
  REMOVE_NESTED_CONTAINER: ['changes', 'user', inTask('nested')],
  PRUNE_IMAGES: ['changes', 'deny'],
}

const ofCopy =
  (more = {}) =>
  () => ({ id: 'absent', ...more })

/** Calls that only the scheduler sends to agents. No gateway has them. */
export const volumeCopyCallRows: Calls = {
  OPEN_VOLUMES: [
    'changes',
    'admin',
    ofCopy({ mode: 'read', volumes: { '/data': 'absent' }, users: [], trusted: true }),
  ],
  COPY_VOLUMES: ['changes', 'admin', ofCopy({ piece: 0 })],
  SWITCH_VOLUMES: ['changes', 'admin', ofCopy({ volumes: {} })],
  MAKE_SNAPSHOTS: [
    'changes',
    'admin',
    ofCopy({ volumes: {}, name: 'a', of: 'nothing', check: true }),
  ],
  SWAP_SNAPSHOTS: ['changes', 'admin', ofCopy({ volumes: {}, take: 'a', keep: 'b' })],
  REMOVE_SNAPSHOTS: ['changes', 'admin', ofCopy({ volumes: {}, name: 'a' })],
  CHECK_ROOM: ['changes', 'admin', () => ({ reserve: 'a' })],
  STAT_VOLUMES: ['changes', 'admin', () => ({ volumes: {} })],
  CLOSE_VOLUMES: ['changes', 'admin', ofCopy()],
  INSPECT_IMAGE: [
    'changes',
    'admin',
    () => ({ image: { type: 'DOCKER' }, task: { id: 'absent' } }),
  ],
}

const level = () => ({ level: 0, duration: { nanoseconds: 1e6 } })

/** Calls that only a gateway has, for the master and for an agent. */
export const httpMasterCallRows: Calls = {
  SUBSCRIBE: ['reads', 'hide'],
  GET_METRICS: ['reads', 'deny'],
  GET_LOGGING_LEVEL: ['reads', 'nothing'],
  SET_LOGGING_LEVEL: ['changes', 'deny', level],
  LIST_FILES: ['reads', 'deny', () => ({ path: '/master' })],
  READ_FILE: ['reads', 'deny', () => ({ path: '/master/log', offset: 0 })],
  SET_QUOTA: ['changes', 'deny', () => ({ quota_request: { role: 'legal', guarantee } })],
  REMOVE_QUOTA: ['changes', 'hide or deny', () => ({ role: limitedRoles[0] })],
}
export const httpAgentCallRows: Calls = {
  GET_LOGGING_LEVEL: ['reads', 'nothing'],
  SET_LOGGING_LEVEL: ['changes', 'deny', level],
  GET_RESOURCE_PROVIDERS: ['reads', 'nothing'],
  LAUNCH_NESTED_CONTAINER_SESSION: ['changes', 'user', inTask('session', { command })],
  ATTACH_CONTAINER_OUTPUT: [
    'reads',
    'hide or deny',
    ({ container }) => ({ container_id: id(container) }),
  ],
}

/** No agent has room for it. */
export const unplaceable = { command: 'true', cpus: 1000 }
const named =
  (more = {}) =>
  () => ({ name, ...more })

export const workCallRows: Calls = {
  GET_SCHEDULER: ['reads', 'nothing'],
  GET_ROUTES: ['reads', 'nothing'],
  GET_SERVICES: ['reads', 'hide'],
  GET_INSTANCE_PORTS: ['reads', 'hide'],
  GET_JOBS: ['reads', 'hide'],
  GET_SERVICE: ['reads', 'hide', named({ name: confidential })],
  GET_VERSIONS: ['reads', 'hide or deny', named()],
  GET_NEWEST_IMAGES: ['reads', 'hide or deny', named()],
  GET_INSTANCES: ['reads', 'hide', named({ name: confidential })],
  GET_STORAGE: ['reads', 'hide or deny', named()],
  GET_JOB: ['reads', 'hide', named({ name: confidential })],
  GET_RUN: ['reads', 'hide or deny', named({ run: 1 })],
  GET_RUN_TASKS: ['reads', 'hide or deny', named({ run: 1 })],
  GET_SUBMISSION: ['reads', 'nothing', named({ key: 'absent' })],
  GET_OWNED_RUNS: ['reads', 'nothing', named({ kind: 'pool' })],
  GET_QUEUE: ['reads', 'nothing'],
  GET_NAMED_STORAGE: ['reads', 'nothing'],
  GET_SECRETS: ['reads', 'nothing'],
  GET_FILE: ['reads', 'hide or deny', named({ sha256: '0'.repeat(64), chunk: 0 })],
  SET_SECRET: ['changes', 'user', named({ value: 'eA==', plan: true })],
  REMOVE_SECRET: ['changes', 'user', named()],
  APPLY_WORK: ['changes', 'user', () => ({ work: { job: { fresh: unplaceable } } })],
  SUBMIT_RUN: ['changes', 'user', named({ name: 'submitted', document: unplaceable })],
  LEASE_LOGIN: ['changes', 'user', named()],
  READ_IMAGE: ['changes', 'user', named({ image: '/absent.tar' })],
  RETRY_SERVICE: ['changes', 'user', named()],
  MARK_RESTORE: ['changes', 'user', named({ phase: 'done' })],
  SCALE_SERVICE: ['changes', 'user', named({ count: 2 })],
  PROMOTE_SERVICE: ['changes', 'user', named()],
  REVERT_SERVICE: ['changes', 'user', named({ version: 1 })],
  RESTART_SERVICE: ['changes', 'user', named()],
  REBALANCE_SERVICE: ['changes', 'user', named()],
  START_JOB: ['changes', 'user', named()],
  RETRY_RUN: ['changes', 'user', named({ run: 1 })],
  UPDATE_RUN: ['changes', 'user', named({ run: 1, settings: {} })],
  FOLLOW_RUNS: ['changes', 'user', named()],
  SEND_FILE: ['changes', 'user', named({ sha256: '0'.repeat(64), size: 2, offset: 1, data: '' })],
  PAUSE_JOB: ['changes', 'user', named({ paused: false })],
  CANCEL_DEPLOYMENT: ['changes', 'deny', named()],
  SHARE_TRAFFIC: ['changes', 'deny', named({ shares: {} })],
  START_TRANSFER: ['changes', 'user', named({ kind: 'save', index: 0 })],
  CONTINUE_TRANSFER: ['changes', 'user', named({ id: 'absent' })],
  START_RESTORE: ['changes', 'user', named({ source: 'replaced' })],
  CONTINUE_RESTORE: ['changes', 'user', named({ id: 'absent' })],
  DISCARD_REPLACED_DATA: ['changes', 'user', named()],
  START_PROVISIONAL_VOLUMES: ['changes', 'user', named({ lost: [] })],
  CONTINUE_PROVISIONAL_VOLUMES: ['changes', 'user', named()],
  FORGET_STORAGE: ['changes', 'deny', named()],
  CREATE_STORAGE: ['changes', 'deny', named({ size: 1 })],
  FORGET_NAMED_STORAGE: ['changes', 'deny', named()],
  RELEASE_RUNS: ['changes', 'deny', named({ keys: ['released'] })],
  STOP_RUN: ['changes', 'deny', named({ run: 1 })],
  REMOVE_SERVICE: ['changes', 'deny', named()],
  REMOVE_JOB: ['changes', 'deny', named()],
}

/** A framework of root without a principal, as the scheduler of services is. */
export const foreignFramework = (framework: string) => ({
  framework_info: { id: id(framework), name: 'foreign', user: 'root', failover_timeout: 600 },
  suppressed_roles: ['*'],
})
const uuid = Buffer.alloc(16).toString('base64')
const ofExecutor = { agent_id: absent, executor_id: absent }

/** The fields of each call. All are sent for a foreign framework, whose id is the argument. */
export const frameworkCallRows: Readonly<Record<string, (framework: string) => object>> = {
  SUBSCRIBE: foreignFramework,
  UPDATE_FRAMEWORK: foreignFramework,
  TEARDOWN: () => ({}),
  DISCONNECT: () => ({}),
  ACCEPT: () => ({ offer_ids: [absent] }),
  DECLINE: () => ({ offer_ids: [absent] }),
  ACCEPT_INVERSE_OFFERS: () => ({ inverse_offer_ids: [absent] }),
  DECLINE_INVERSE_OFFERS: () => ({ inverse_offer_ids: [absent] }),
  REVIVE: () => ({}),
  SUPPRESS: () => ({}),
  REQUEST: () => ({}),
  KILL: () => ({ task_id: absent }),
  SHUTDOWN: () => ofExecutor,
  MESSAGE: () => ({ ...ofExecutor, data: uuid }),
  ACKNOWLEDGE: () => ({ agent_id: absent, task_id: absent, uuid }),
  ACKNOWLEDGE_OPERATION_STATUS: () => ({ agent_id: absent, operation_id: absent, uuid }),
  RECONCILE: () => ({}),
  RECONCILE_OPERATIONS: () => ({}),
  READ_TASK_FILE: () => ({ task_id: absent, path: 'stdout' }),
  LIST_TASK_FILES: () => ({ task_id: absent, path: '.' }),
}

/**
 * A request, as `GET /state`. `{agent}`, `{task}`, `{container}`, `{framework}` and `{sandbox}` stand
 * for those of the target. `free`: it needs no login. `kills`: it ends the target.
 */
export type RouteRow = readonly [
  request: string,
  effect: Effect | 'free' | 'kills',
  rules: Rules,
  body?: unknown,
]

const form = (field: string, value: object) =>
  new URLSearchParams({ slaveId: 'absent', [field]: JSON.stringify([value]) })

/** Without the APIs whose calls have rows of their own. */
export const masterRouteRows: readonly RouteRow[] = [
  ['GET /health', 'free', 'nothing'],
  ['GET /livez', 'free', 'nothing'],
  ['GET /readyz', 'free', 'nothing'],
  ['GET /redirect', 'free', 'nothing'],
  ['GET /version', 'free', 'nothing'],
  ['GET /ping', 'reads', 'nothing'],
  ['GET /state', 'reads', 'hide'],
  ['GET /frameworks', 'reads', 'hide'],
  ['GET /tasks', 'reads', 'hide'],
  ['GET /state-summary', 'reads', 'nothing'],
  ['GET /slaves', 'reads', 'nothing'],
  ['GET /roles', 'reads', 'nothing'],
  ['GET /weights', 'reads', 'nothing'],
  ['GET /quota', 'reads', 'nothing'],
  ['GET /flags', 'reads', 'deny'],
  ['GET /maintenance/schedule', 'reads', 'deny'],
  ['GET /maintenance/status', 'reads', 'deny'],
  ['GET /metrics', 'reads', 'deny'],
  ['GET /metrics/snapshot', 'reads', 'deny'],
  ['GET /prometheus/targets', 'reads', 'hide'],
  ['GET /traefik', 'reads', 'nothing'],
  ['GET /files/debug', 'reads', 'deny'],
  ['GET /files/browse?path=/master', 'reads', 'deny'],
  ['GET /files/read?path=/master/log', 'reads', 'deny'],
  ['GET /files/download?path=/master/log', 'reads', 'deny'],
  ['POST /logging/toggle?level=0&duration=1ms', 'changes', 'deny'],
  ['POST /reserve', 'changes', 'deny', form('resources', reserved)],
  ['POST /unreserve', 'changes', 'deny', form('resources', reserved)],
  ['POST /create-volumes', 'changes', 'deny', form('volumes', volume)],
  ['POST /destroy-volumes', 'changes', 'deny', form('volumes', volume)],
  ['POST /teardown', 'changes', 'deny', new URLSearchParams({ frameworkId: 'absent' })],
  ['PUT /weights', 'changes', 'deny', [{ role, weight: 2 }]],
  ['POST /quota', 'changes', 'deny', { role: 'press', guarantee }],
  [`DELETE /quota/${limitedRoles[1]}`, 'changes', 'hide or deny'],
  ['POST /maintenance/schedule', 'changes', 'deny', {}],
  ['POST /machine/down', 'changes', 'deny', machines],
  ['POST /machine/up', 'changes', 'deny', machines],
]

/** Below `/agents/ID`. */
export const agentRouteRows: readonly RouteRow[] = [
  ['GET /health', 'free', 'nothing'],
  ['GET /version', 'free', 'nothing'],
  // Executors have no logins, as in Mesos by default.
  ['POST /api/v1/executor', 'free', 'nothing', { type: 'HEARTBEAT' }],
  ['GET /state', 'reads', 'hide'],
  ['GET /flags', 'reads', 'deny'],
  ['GET /containers', 'reads', 'deny'],
  ['GET /monitor/statistics', 'reads', 'deny'],
  ['GET /metrics', 'reads', 'deny'],
  ['GET /metrics/snapshot', 'reads', 'deny'],
  ['GET /files/debug', 'reads', 'deny'],
  ['GET /files/browse?path={sandbox}', 'reads', 'deny'],
  ['GET /files/read?path={sandbox}/stdout', 'reads', 'deny'],
  ['GET /files/read?path=/slave/log', 'reads', 'deny'],
  ['GET /files/download?path={sandbox}/stdout', 'reads', 'deny'],
  ['POST /logging/toggle?level=0&duration=1ms', 'changes', 'deny'],
]

const app = { cmd: 'true', cpus: 1000 }
const fresh = { id: '/team/fresh', ...app }
const changed = { id: `/${name}`, ...app, mem: 64 }

/** Below `/v2`. */
export const marathonRouteRows: readonly RouteRow[] = [
  ['GET /info', 'reads', 'nothing'],
  ['GET /leader', 'reads', 'nothing'],
  ['GET /events', 'reads', 'nothing'],
  ['GET /queue', 'reads', 'nothing'],
  ['GET /deployments', 'reads', 'nothing'],
  ['GET /groups/versions', 'reads', 'nothing'],
  ['GET /groups/versions/2020-01-01T00:00:00.000Z', 'reads', 'nothing'],
  ['GET /apps', 'reads', 'hide'],
  ['GET /apps/*', 'reads', 'hide'],
  ['GET /apps/*/tasks', 'reads', 'hide'],
  ['GET /groups', 'reads', 'hide'],
  ['GET /groups/apps', 'reads', 'hide'],
  ['GET /tasks', 'reads', 'hide'],
  [`GET /apps/${confidential}`, 'reads', 'hide'],
  [`GET /apps/${confidential}/tasks`, 'reads', 'hide'],
  [`GET /apps/${name}/versions`, 'reads', 'hide or deny'],
  [`GET /apps/${name}/versions/2020-01-01T00:00:00.000Z`, 'reads', 'hide or deny'],
  ['POST /apps', 'changes', 'user', fresh],
  ['PUT /apps', 'changes', 'user', [changed]],
  ['PATCH /apps', 'changes', 'hide or user', [changed]],
  [`PUT /apps/${name}`, 'changes', 'user', changed],
  [`PATCH /apps/${name}`, 'changes', 'hide or user', { instances: 3 }],
  [`POST /apps/${name}/restart`, 'changes', 'hide or user'],
  [`DELETE /queue/${name}/delay`, 'changes', 'hide or user'],
  ['DELETE /deployments/{deployment}', 'changes', 'hide or user'],
  ['POST /groups', 'changes', 'user', { id: '/team', apps: [fresh] }],
  ['PUT /groups/team', 'changes', 'user', { apps: [fresh] }],
  ['PUT /groups/books/versions/2020-01-01T00:00:00.000Z', 'changes', 'hide or deny'],
  ['DELETE /groups/books', 'changes', 'hide or deny'],
  [`DELETE /apps/${name}`, 'changes', 'hide or deny'],
  [`DELETE /apps/${confidential}/tasks`, 'kills', 'hide or deny'],
  [`DELETE /apps/${confidential}/tasks/{task}`, 'kills', 'hide or deny'],
  ['POST /tasks/delete', 'kills', 'hide or deny', { ids: ['{task}'] }],
]

/** Below `/ui`, without `work` and `shell`, which take the calls above. */
export const pageRouteRows: readonly RouteRow[] = [
  ['GET /app.js', 'free', 'nothing'],
  ['GET /session', 'reads', 'nothing'],
  ['GET /event?id=1', 'reads', 'nothing'],
  ['GET /why?framework={framework}', 'reads', 'nothing'],
  ['GET /usage?agent={agent}&container={container}', 'reads', 'nothing'],
  ['GET /find?q=pay', 'reads', 'hide'],
  ['GET /tasks?keys=/{framework}/{task}/0', 'reads', 'nothing'],
  ['GET /files?agent={agent}&path={sandbox}', 'reads', 'deny'],
  ['GET /file?agent={agent}&path={sandbox}/stdout', 'reads', 'deny'],
  ['GET /download?agent={agent}&path={sandbox}/stdout', 'reads', 'deny'],
  ['GET /live?at=/', 'reads', 'nothing'],
  ['GET /live?at=/agents', 'reads', 'nothing'],
  ['GET /live?at=/agents/{agent}', 'reads', 'hide'],
  ['GET /live?at=/frameworks', 'reads', 'nothing'],
  ['GET /live?at=/frameworks/{framework}', 'reads', 'hide'],
  ['GET /live?at=/tasks', 'reads', 'hide'],
  ['GET /live?at=/services', 'reads', 'hide'],
  [`GET /live?at=/services/${name}`, 'reads', 'hide or deny'],
  // It needs the same rights as LEASE_LOGIN.
  [`GET /live?at=/entities/${name}`, 'changes', 'hide or user'],
  ['GET /live?at=/jobs', 'reads', 'hide'],
  [`GET /live?at=/jobs/${name}`, 'reads', 'hide or deny'],
  ['GET /live?at=/sandboxes/{agent}@host/unknown-task/output', 'reads', 'nothing'],
  ['GET /live?at=/queue', 'reads', 'nothing'],
  ['GET /live?at=/offers', 'reads', 'nothing'],
  ['GET /live?at=/roles', 'reads', 'nothing'],
  ['GET /live?at=/maintenance', 'reads', 'deny'],
  ['GET /live?at=/log', 'reads', 'nothing'],
  ['GET /live?at=/actors?node=scheduler', 'reads', 'nothing'],
  ['GET /live?at=/actors?node=scheduler%26tab=log', 'reads', 'deny'],
  ['GET /live?at=/events', 'reads', 'nothing'],
  ['GET /live?at=/metrics', 'reads', 'deny'],
]

/**
 * The member of a team is refused all that a rule can deny, because none of it belongs to her team.
 * These rows differ.
 */
export const memberRows: ReadonlyArray<readonly [row: RegExp, outcome: string]> = [
  // These tell about other roles.
  [/^workCall GET_(SERVICE|INSTANCES|JOB|SUBMISSION|OWNED_RUNS)$/, 'denied'],
  [/ (GET_METRICS|EXPLAIN_OFFERS)$|\/ui\/why|\/actors/, 'denied'],
  // Maintenance concerns her tasks too.
  [/ GET_MAINTENANCE_|^GET .*\/maintenance/, 'answered'],
  // What these name does not exist.
  [/ (KILL_TASK|(WAIT|KILL|REMOVE)_CONTAINER)$/, 'fails'],
  // A page that says that it does not exist, and an empty list of killed tasks.
  [/at=\/(services|entities|jobs)\/|\/tasks\/delete/, 'answered'],
]

/** The login of each role. Nodes that run in the test's cluster have these names. */
export const loginOfRole: Readonly<Record<Role, string>> = {
  master: 'm1',
  agent: 'a1',
  node: 'gateway',
  proxy: 'proxy',
  executor: 'runner',
  admin: 'admin',
  operator: 'operator',
  member: 'teammate',
  framework: 'shop',
}

/** The roles other than `admin` whose messages arrive, and those that receive the messages of others. */
type SubjectRow = readonly [subject: string, senders: readonly Role[], receivers: readonly Role[]]

const of = subjects('meseta')
const executor = { agent: 'A', framework: 'F', executor: 'E', container: 'C' }

/** By the name in protocol/subjects.ts. Several rows if the names in a subject matter. */
export const subjectRows = (
  master = loginOfRole.master,
): Readonly<Record<string, readonly SubjectRow[]>> => ({
  masterCall: [[of.masterCall, ['master', 'node', 'operator', 'member'], ['master']]],
  agentCall: [[of.agentCall('A'), ['node', 'operator', 'member'], ['agent']]],
  workCall: [[of.workCall, ['node', 'operator', 'member'], ['node']]],
  workEvent: [[of.workEvent, ['node'], ['node', 'proxy', 'operator']]],
  workRoutes: [[of.workRoutes, ['proxy'], ['node']]],
  workLogins: [[of.workLogins, [], ['node']]],
  workFile: [[of.workFile, ['agent'], ['node']]],
  workNames: [[of.workNames, ['agent'], ['node']]],
  namesEvent: [[of.namesEvent, ['node'], ['agent']]],
  leader: [[of.leader, ['agent', 'node', 'operator', 'member'], ['master']]],
  frameworkCall: [
    [of.frameworkCall('shop'), ['node', 'operator', 'framework'], ['master']],
    [of.frameworkCall('other'), ['node', 'operator'], ['master']],
  ],
  frameworkEvent: [
    [of.frameworkEvent('shop'), ['master'], ['node', 'operator', 'framework']],
    [of.frameworkEvent('other'), ['master'], ['node', 'operator']],
  ],
  offers: [[of.offers('other'), ['master'], ['node', 'operator']]],
  event: [
    [of.event('task', 'T'), ['master'], ['node', 'operator']],
    [of.event('leader', 'L'), ['master'], ['agent', 'node', 'operator', 'member', 'framework']],
  ],
  executorCall: [[of.executorCall(executor), ['node', 'executor'], ['agent']]],
  executorEvent: [[of.executorEvent(executor), ['agent'], ['node', 'executor']]],
  pid: [
    [of.pid(master, 'log'), [], ['master']],
    [of.pid('a1', 'agent'), ['master', 'node'], ['agent']],
    [of.pid('scheduler', 'scheduler-state'), ['node'], []],
  ],
  near: [[of.near(master, 'log'), ['master'], ['master']]],
  vouched: [
    [of.vouched('a1', master, 'master'), ['agent'], ['master']],
    [of.vouched('a2', master, 'master'), [], ['master']],
  ],
  nodeActors: [[of.nodeActors('scheduler'), ['node'], []]],
  nodeLog: [[of.nodeLog('a1'), ['node'], ['agent']]],
})
