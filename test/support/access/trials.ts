/** Tries each row of the access table with each login of a cluster. */
import { toUuid } from '../../../actors/gateway/v1/stream-id.ts'
import { sessionCalls } from '../../../protocol/agent/sessions.ts'
import { inRole } from '../../../protocol/work/names.ts'
import { actions } from '../../../src/security/acl/index.ts'
import { type Role, roles } from '../../../src/security/broker/roles.ts'
import * as table from '../access-table.ts'
import { assert } from '../suite.ts'
import {
  type Answer,
  type Client,
  callOf,
  type Described,
  type Login,
  type Outcome,
  of,
} from './client.ts'

/**
 * The rules restrict three operators. `dev` may run tasks only as a user of its own, `auditor` may
 * only read, and `guest` may do nothing that a rule can deny. They come first in
 * each row, while its objects are still there.
 */
export const restricted = ['guest', 'auditor', 'dev']
const isReading = (action: string) => /^(view|get|access)_/.test(action)
export const acls = Object.fromEntries(
  [...actions].map(([action, field]) => {
    const rule = (values: string[], objects: object) => ({
      principals: { values },
      [field]: objects,
    })
    const denied = isReading(action) ? ['guest'] : ['guest', 'auditor']
    const ofDev = [rule(['dev'], { values: ['dev'] }), rule(['dev'], { type: 'NONE' })]
    return [action, [rule(denied, { type: 'NONE' }), ...(action === 'run_tasks' ? ofDev : [])]]
  }),
)

/** The logins of the broker that the table needs, and their roles. */
export const brokerLogins = new Map<string, Role>([
  ...restricted.map((login) => [login, 'operator'] as const),
  ...Object.entries(table.loginOfRole).map(([role, login]) => [login, role as Role] as const),
])
/** Those of the gateway. */
export const httpLogins = ['screen', ...restricted, 'operator']

const hidden = ['answered', 'fails']

/** The outcomes that are right for a login that reaches the call. */
function expected(
  cluster: Described,
  login: string,
  { row, effect, rules }: Tried,
): readonly Outcome[] {
  const { inTeam, withoutTeam = [table.loginOfRole.member] } = cluster.members ?? {}
  const isChange = effect === 'changes' || effect === 'kills'
  const role = cluster.logins.find(({ name }) => name === login)?.role
  // Where there are teams, executors log in.
  const isOfExecutor = cluster.members !== undefined && row.includes('/api/v1/executor')
  if (effect === 'free' && !isOfExecutor) return hidden
  if (login === 'anonymous') return ['needs a login']
  if (withoutTeam.includes(login)) return row === 'GET /ping' ? ['answered'] : ['denied']
  if (isOfExecutor) return login === 'screen' ? ['denied'] : hidden
  if (rules === 'admin') return role && roles[role].account === 'nodes' ? hidden : ['denied']
  if (login === inTeam) {
    const [, outcome] = table.memberRows.find(([pattern]) => pattern.test(row)) ?? []
    if (outcome !== undefined) return [outcome]
    if (rules.startsWith('hide or')) return ['denied', 'fails']
  }
  if (login === 'guest' || login === inTeam)
    return /^(nothing|hide)/.test(rules) ? hidden : ['denied']
  if (isChange && (login === 'screen' || login === 'auditor')) return ['denied']
  if (rules.endsWith('user') && login === 'dev') return ['denied']
  return rules === 'hide' ? ['shows the task'] : [...hidden, 'shows the task']
}

interface Tried {
  /** As in `masterCall GET_STATE`, or `POST /api/v1 GET_STATE`. */
  readonly row: string
  readonly effect: string
  readonly rules: table.Rules
}

/** Collects all wrong outcomes of a trial, so that one run shows them together. */
class Findings {
  readonly #cluster: Described
  readonly #wrong: string[] = []

  constructor({ cluster }: Client) {
    this.#cluster = cluster
  }

  check(row: string, login: string, outcome: Outcome, right: readonly Outcome[]): void {
    if (!right.includes(outcome))
      this.#wrong.push(`${row} by ${login}: ${outcome}, not ${right[0]}`)
  }

  checkReached(tried: Tried, login: string, outcome: Outcome): void {
    this.check(tried.row, login, outcome, expected(this.#cluster, login, tried))
  }

  /** The last row for this kind of subject says whether the broker passes on the call. */
  checkSent(kind: string, tried: Tried, { name, role }: Login, outcome: Outcome): void {
    const senders = table.subjectRows()[kind]?.at(-1)?.[1] ?? []
    if (role === 'admin' || senders.includes(role)) this.checkReached(tried, name, outcome)
    else this.check(tried.row, name, outcome, ['unreachable'])
  }

  assertNone(): void {
    assert.is(this.#wrong.length, 0, this.#wrong.join('\n'))
  }
}

const atGateway = ({ cluster }: Client) => ['anonymous', ...cluster.tokens.keys()]

/** Reads go out together, which is much faster. Changes keep the order of the logins. */
async function forEach<T>(logins: readonly T[], effect: string, send: (login: T) => Promise<void>) {
  if (effect === 'reads' || effect === 'free') await Promise.all(logins.map(send))
  else for (const login of logins) await send(login)
}

/** A member's names stand for the work of her own team, unless she names the default role. */
const aimed = (call: Answer) => inRole(call, '*')
const isInTeam = ({ cluster }: Client, login: string) => login === cluster.members?.inTeam

const callTables = {
  masterCall: table.masterCallRows,
  agentCall: { ...table.agentCallRows, ...table.volumeCopyCallRows },
  workCall: table.workCallRows,
}

async function tryCalls(client: Client, kind: keyof typeof callTables): Promise<void> {
  const findings = new Findings(client)
  const subject = kind === 'agentCall' ? of.agentCall(client.target.agent) : of[kind]
  if (kind === 'workCall') await client.restoreWork()
  for (const [type, [effect, rules, fields]] of Object.entries(callTables[kind])) {
    if (kind === 'workCall' && effect === 'changes') await client.restoreWork()
    await forEach(client.cluster.logins, effect, async (login) => {
      const call = callOf(type, fields?.(client.target))
      const isAimed = kind === 'workCall' && isInTeam(client, login.name)
      const outcome = await client.overBroker(login.name, subject, isAimed ? aimed(call) : call)
      findings.checkSent(kind, { row: `${kind} ${type}`, effect, rules }, login, outcome)
    })
  }
  findings.assertNone()
}

/** An id cannot be used again after a teardown. */
let frameworkCount = 0

async function tryFrameworkCalls(client: Client): Promise<void> {
  const findings = new Findings(client)
  const subscribe = async () => {
    const framework_id = { value: `foreign-${++frameworkCount}` }
    const call = {
      type: 'SUBSCRIBE',
      framework_id,
      subscribe: table.foreignFramework(framework_id.value),
    }
    const { stream_id } = await client.request('admin', of.frameworkCall(framework_id.value), call)
    return { framework_id, stream_id }
  }
  let foreign = await subscribe()
  const tearDown = () =>
    client.asAdmin(of.masterCall, 'TEARDOWN', { framework_id: foreign.framework_id })
  for (const [type, fields] of Object.entries(table.frameworkCallRows)) {
    const attempt = async (send: (call: Answer) => Promise<Outcome>) => {
      const outcome = await send({
        ...callOf(type, fields(foreign.framework_id.value)),
        ...foreign,
      })
      // The other calls leave the subscription as it is.
      if (hidden.includes(outcome) && ['SUBSCRIBE', 'TEARDOWN', 'DISCONNECT'].includes(type)) {
        await tearDown()
        foreign = await subscribe()
      }
      return outcome
    }
    const tried = { row: `frameworkCall ${type}`, effect: 'changes', rules: 'user' } as const
    for (const login of client.cluster.logins) {
      const outcome = await attempt((call) =>
        client.overBroker(login.name, of.frameworkCall(call.framework_id.value), call),
      )
      findings.checkSent('frameworkCall', tried, login, outcome)
    }
    const line = 'POST /api/v1/scheduler'
    for (const login of atGateway(client)) {
      const outcome = await attempt((call) => {
        const stream = type === 'SUBSCRIBE' ? {} : { 'mesos-stream-id': toUuid(call.stream_id) }
        return client.overHttp(login, line, call, stream)
      })
      findings.checkReached({ ...tried, row: `${line} ${type}` }, login, outcome)
    }
  }
  await tearDown()
  findings.assertNone()
}

/** The calls of a family as requests to one address. */
function posted(
  target: table.Target,
  path: string,
  rows: typeof table.masterCallRows,
): table.RouteRow[] {
  return Object.entries(rows).map(([type, [effect, rules, fields]]) => [
    `POST ${path}`,
    effect,
    rules,
    callOf(type, fields?.(target)),
  ])
}

const below = (prefix: string, rows: readonly table.RouteRow[]) =>
  rows.map(([line, ...rest]): table.RouteRow => [line.replace(' ', ` ${prefix}`), ...rest])

/** The pages send only changes this way, and get no lists back. */
const fromPages = (rows: readonly table.RouteRow[]) =>
  rows.filter(([, effect]) => effect === 'changes')

const ofSessions = Object.fromEntries(
  Object.entries(table.agentCallRows).filter(([type]) =>
    sessionCalls.some(({ name }) => name === type),
  ),
)

const routeTables: Readonly<Record<string, (target: table.Target) => readonly table.RouteRow[]>> = {
  "the master's API": (target) =>
    posted(target, '/api/v1', { ...table.masterCallRows, ...table.httpMasterCallRows }),
  "an agent's API": (target) =>
    posted(target, '/agents/{agent}/api/v1', {
      ...table.agentCallRows,
      ...table.httpAgentCallRows,
    }),
  "the master's endpoints": () => table.masterRouteRows,
  "an agent's endpoints": () => below('/agents/{agent}', table.agentRouteRows),
  'the web pages': (target) => [
    ...below('/ui', table.pageRouteRows),
    ...fromPages(posted(target, '/ui/work', table.workCallRows)),
    ...fromPages(posted(target, '/ui/shell?agent={agent}', ofSessions)),
  ],
  "Marathon's routes": () => below('/v2', table.marathonRouteRows),
}

async function tryRoutes(client: Client, rows: readonly table.RouteRow[]): Promise<void> {
  const findings = new Findings(client)
  await client.restoreWork()
  for (const [line, effect, rules, body] of rows) {
    if (effect === 'changes' && /\/ui\/work|\/v2\//.test(line)) await client.restoreWork()
    if (/\/groups\/(books|versions$)/.test(line)) await client.addGroup()
    const row = `${line} ${(body as Answer)?.type ?? ''}`.trim()
    await forEach(atGateway(client), effect, async (login) => {
      const { task } = client.target
      const isMember = isInTeam(client, login)
      const role = isMember && effect !== 'reads' && line.includes('/v2/') ? '?role=*' : ''
      const sent = isMember && line.includes('/ui/work') ? aimed(body) : body
      const outcome = await client.overHttp(login, line + role, sent)
      findings.checkReached({ row, effect, rules }, login, outcome)
      if (effect === 'kills' && outcome === 'shows the task') await client.findTarget(task)
    })
  }
  findings.assertNone()
}

/** Which messages arrive when all these logins send and listen at once, as `ann to bob`. */
async function arrivals(
  client: Client,
  subject: string,
  senders: readonly string[],
  receivers: readonly string[],
): Promise<Set<string>> {
  const arrived = new Set<string>()
  // The broker handles the messages of each connection in order.
  const flush = (logins: readonly string[]) =>
    Promise.all(logins.map((login) => client.connectionOf(login).flush()))
  const subscriptions = receivers.map((to) =>
    client.connectionOf(to).subscribe(subject, {
      callback(error, message) {
        const [, from] = (!error && /^{"probe":"(.+)"}$/.exec(message.string())) || []
        if (from !== undefined) arrived.add(`${from} to ${to}`)
      },
    }),
  )
  await flush(receivers)
  for (const probe of senders)
    client.connectionOf(probe).publish(subject, JSON.stringify({ probe }))
  await flush(senders)
  await flush(receivers)
  for (const subscription of subscriptions) subscription.unsubscribe()
  return arrived
}

async function trySubjects(client: Client): Promise<void> {
  const findings = new Findings(client)
  const { logins } = client.cluster
  const names = logins.map(({ name }) => name)
  const master = logins.find(({ role }) => role === 'master')?.name
  for (const [subject, senders, receivers] of Object.values(table.subjectRows(master)).flat()) {
    const sent = await arrivals(client, subject, names, ['admin'])
    const received = await arrivals(client, subject, ['admin'], names)
    for (const { name, role } of logins) {
      const right = (allowed: readonly Role[]) => [`${role === 'admin' || allowed.includes(role)}`]
      findings.check(
        `sending to ${subject}`,
        name,
        `${sent.has(`${name} to admin`)}`,
        right(senders),
      )
      findings.check(
        `receiving from ${subject}`,
        name,
        `${received.has(`admin to ${name}`)}`,
        right(receivers),
      )
    }
  }
  findings.assertNone()
}

type Trial = readonly [title: string, run: (client: Client) => Promise<void>]

/** The whole table. */
export const trials: readonly Trial[] = [
  ...(['masterCall', 'agentCall', 'workCall'] as const).map(
    (kind): Trial => [
      `each login of the broker gets what its role and the rules allow on ${kind}`,
      (client) => tryCalls(client, kind),
    ],
  ),
  [
    'a restricted login cannot call for the framework of another, by broker or gateway',
    tryFrameworkCalls,
  ],
  ...Object.entries(routeTables).map(
    ([what, rows]): Trial => [
      `each login of a gateway gets what the rules allow on ${what}`,
      (client) => tryRoutes(client, rows(client.target)),
    ],
  ),
  // Last, because the nodes receive these messages too.
  ['the broker passes on only the messages that a role needs', trySubjects],
]
