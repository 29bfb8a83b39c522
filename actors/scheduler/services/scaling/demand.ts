/**
 * Scales a service by the demand of an engine. Its commands `demand` and `retire` run inside an
 * instance, with the rights of the login that applied them, and never on the host of the scheduler.
 */

import { err, type Result } from '../../../../protocol/result.ts'
import { type Acls, isWithin, mayDo } from '../../../../src/security/acl/index.ts'
import { type ScaleDocument, serviceToRunIn, timesOf } from '../../../../src/workloads/scale.ts'
import { commandOf } from '../../../../src/workloads/task-info.ts'
import { publishEvent } from '../../core/requests.ts'
import { rolesOfName } from '../../core/roles.ts'
import { saveWorkload, scheduleEvaluation } from '../../core/state.ts'
import { markDirty } from '../../core/tables.ts'
import type { TaskRecord } from '../../core/task-records.ts'
import { excerptOf, exec } from '../exec.ts'
import { preemptInstance, preemptionOf } from '../preemption.ts'
import { isReady, type Service } from '../service.ts'
import type { ServicesState } from '../state.ts'
import { type Demand, type ServiceWorkload, serviceOf } from '../workload.ts'
import { enoughFor, stabilized } from './autoscale-policy.ts'
import { doesAnotherRoleWait } from './contention.ts'
import {
  dropInstances,
  lineOf,
  parseDemand,
  parseRetired,
  removeRetired,
  retirable,
  vacantIndexes,
} from './demand-policy.ts'
import { setCount } from './indexes.ts'

const SESSION_ACTIONS = [
  'launch_nested_container_sessions_under_parent_with_user',
  'launch_nested_container_sessions_as_user',
  'attach_containers_input',
  'attach_containers_output',
] as const

/** One question for the demand, and the change that follows. */
interface Round {
  readonly workload: ServiceWorkload
  readonly demand: Demand
  /** Ends it, with what went wrong. */
  readonly done: (problem?: string) => void
}

/** Begins to ask for the demand if the document says so, and ends when it no longer does. */
export function followDemand(state: ServicesState, workload: ServiceWorkload): void {
  if (scaleOf(state, workload) === undefined || workload.demand !== undefined) return
  const demand: Demand = { estimates: [], isRetiring: false }
  const timer = `demand ${state.cx.newId()}`
  workload.demand = demand
  const round = () => {
    const scale = scaleOf(state, workload)
    if (scale === undefined) {
      workload.demand = undefined
      return
    }
    const done = (problem?: string) => {
      report(state, workload.document.name, demand, problem)
      state.cx.after(timer, timesOf(scale).intervalMs, round)
    }
    askForDemand(state, { workload, demand, done })
  }
  state.cx.after(timer, 0, round)
}

/** Undefined if the service has been removed, or does not scale by demand. */
function scaleOf(state: ServicesState, workload: ServiceWorkload): ScaleDocument | undefined {
  const { scale } = workload.document.document
  const exists = state.workloads.get(workload.record) === workload
  return exists && scale?.demand !== undefined ? scale : undefined
}

/** For a login that has joined a team after it applied the document, and for records that do not say. */
function recordMembership(state: ServicesState, workload: ServiceWorkload): void {
  const { owner, scaled_by = owner ?? '', scaled_by_member } = workload.document
  if (scaled_by_member || !state.rules.known?.teams.has(scaled_by)) return
  workload.document.scaled_by_member = true
  saveWorkload(state, workload)
}

function askForDemand(state: ServicesState, round: Round): void {
  const { workload, demand, done } = round
  recordMembership(state, workload)
  run(state, workload.document, 'demand', {}, '', (output) => {
    const scale = scaleOf(state, workload)
    if (scale === undefined) return done()
    const answer = output.ok ? parseDemand(output.value) : output
    if (!answer.ok) {
      // It may have been high meanwhile.
      demand.estimates.length = 0
      return done(`demand ${answer.error}`)
    }
    const { name, count } = workload.document
    const needed = Math.min(scale.max, Math.max(scale.min, answer.value))
    const { downAfterMs, giveBackAfterMs = downAfterMs } = timesOf(scale)
    const nowMs = state.cx.now()
    const steady = stabilized(demand.estimates, needed, count, nowMs, downAfterMs)
    const wanted = Math.min(scale.max, steady)
    const least = enoughFor(demand.estimates, nowMs, giveBackAfterMs)
    demand.wanted = Math.min(answer.value, 2 ** 32 - 1)
    if (least >= wanted) return resize(state, round, wanted)
    doesAnotherRoleWait(state.placement, name, (waits) => {
      // Somebody may have changed the service while the master was asked.
      if (scaleOf(state, workload) !== scale || workload.document.count !== count) done()
      else resize(state, round, waits ? least : wanted)
    })
  })
}

function resize(state: ServicesState, round: Round, wanted: number): void {
  const { workload, done } = round
  const { count, document } = workload.document
  if (wanted < count && document.scale?.retire !== undefined)
    return void shrink(state, round, wanted)
  if (wanted !== count) change(state, workload, (service) => setCount(service, wanted))
  done()
}

function shrink(state: ServicesState, { workload, demand, done }: Round, wanted: number): void {
  const { document: service } = workload
  const vacant = vacantIndexes(service).slice(0, service.count - wanted)
  if (vacant.length > 0) change(state, workload, () => dropInstances(service, vacant))
  const surplus = service.count - wanted
  const asked = retirable(service)
  if (surplus === 0 || asked.length === 0) return void done()
  demand.isRetiring = true
  askToRetire(state, workload, asked, surplus, (retired, problem) => {
    demand.isRetiring = false
    const scale = scaleOf(state, workload)
    if (scale !== undefined && retired.length > 0)
      change(state, workload, (present) => {
        removeRetired(present, retired)
        setCount(present, Math.max(present.count, scale.min))
      })
    markDirty(state, workload.record)
    scheduleEvaluation(state)
    done(problem)
  })
}

/** Ends each preempted instance as soon as the engine lets it go. When its time is up, it ends anyway. */
export function retirePreempted(
  state: ServicesState,
  workload: ServiceWorkload,
  pauseMs = 0,
): void {
  state.cx.after(`retire preempted ${workload.record}`, pauseMs, () => {
    const { document: service } = workload
    const scale = scaleOf(state, workload)
    const asked = service.members.filter(
      ({ task_id, ending }) => ending !== true && preemptionOf(service, task_id) !== undefined,
    )
    if (scale?.retire === undefined || asked.length === 0) return
    askToRetire(state, workload, asked, asked.length, (retired, problem) => {
      if (problem !== undefined)
        state.cx.log('warn', `${service.name} cannot retire what is preempted`, { reason: problem })
      const left = retired.filter(({ task_id }) => state.tasks.has(task_id))
      for (const task of left) preemptInstance(workload.document, task, state.cx.now())
      if (left.length > 0) saveWorkload(state, workload)
      retirePreempted(state, workload, timesOf(scale).intervalMs)
    })
  })
}

/** Lets the engine move its work off up to `surplus` of these tasks, and tells which ones may end. */
function askToRetire(
  state: ServicesState,
  { document: service }: ServiceWorkload,
  asked: readonly TaskRecord[],
  surplus: number,
  then: (retired: readonly TaskRecord[], problem?: string) => void,
): void {
  const input = asked.map((task) => `${lineOf(service.name, task)}\n`).join('')
  const variables = {
    MESETA_SCALE_SURPLUS: String(surplus),
    MESETA_SCALE_PREEMPTED: String(
      asked.every(({ task_id }) => preemptionOf(service, task_id) !== undefined),
    ),
  }
  run(state, service, 'retire', variables, input, (output) => {
    if (!output.ok) return then([], `retire ${output.error}`)
    const { tasks, unknown } = parseRetired(service.name, output.value, asked)
    const problem =
      unknown[0] && `retire printed "${excerptOf(unknown[0])}", which names no instance`
    then(tasks.slice(0, surplus), problem)
  })
}

function run(
  state: ServicesState,
  { name, owner, scaled_by = owner, scaled_by_member, count, document: { scale } }: Service,
  which: 'demand' | 'retire',
  more: Readonly<Record<string, string>>,
  input: string,
  then: (output: Result<string>) => void,
): void {
  const other = serviceToRunIn(name, scale)
  const workload = serviceOf(state, other)
  const host = workload?.document
  const [task] = (host?.members ?? [])
    .filter((each) => isReady(host as Service, each) && state.containers.has(each))
    .sort((a, b) => a.index - b.index)
  const container = task && state.containers.get(task)
  if (!scale || !workload || !task || !container) {
    then(err(`cannot run in ${other}, which ${host ? 'has no ready instance' : 'does not exist'}`))
    return
  }
  const values = { MESETA_SCALE_SERVICE: name, MESETA_SCALE_COUNT: String(count), ...more }
  const variables = Object.entries(values).map(([name, value]) => ({ name, value }))
  const command = { ...commandOf(scale[which]), environment: { variables } }
  const { timeoutMs } = timesOf(scale)
  const runFor = (principal: string | undefined) =>
    exec(
      state.cx,
      { agentId: task.agent_id, container, principal, command, input, timeoutMs },
      then,
    )
  const { user, image_user } = workload.templateOf(task)
  const runsAs = image_user ? 'root' : user || state.defaultUser
  const role = rolesOfName(state.roles, name).main
  if (scaled_by === undefined) runFor(undefined)
  else
    state.rules.read((acls) => {
      if (!acls.ok)
        return scaled_by_member
          ? then(err(`could not run: ${acls.error.message}`))
          : runFor(scaled_by)
      const teams = acls.value.teams.get(scaled_by)
      const hasLeft = teams === undefined ? scaled_by_member : !isWithin(teams, role)
      if (!hasLeft) return runFor(scaled_by)
      // Rules for a forgotten name may be meant for its next holder, so they grant nothing.
      const logins = teams === undefined ? [scaled_by, ''] : [scaled_by]
      if (logins.every((each) => mayEnterAsMember(acls.value, each, role, runsAs)))
        return runFor(undefined)
      then(
        err(
          `could not run: ${scaled_by} has left the team, which may not enter tasks of ${runsAs}`,
        ),
      )
    })
}

/**
 * Whether a login could enter an instance of this user if it were in the team of a role. Agents refuse
 * a former member, or take her for an operator, so the scheduler checks in their place.
 */
function mayEnterAsMember(acls: Acls, principal: string, role: string, user: string): boolean {
  const nearest = [...acls.teamRoles.keys()]
    .filter((team) => isWithin([team], role))
    .sort()
    .slice(-1)
  const asMember = { acls: { ...acls, teams: new Map([[principal, nearest]]) }, authenticate: true }
  return SESSION_ACTIONS.every((action) =>
    mayDo(asMember, { principal, kind: 'operator' }, [action, user]),
  )
}

function change(
  state: ServicesState,
  workload: ServiceWorkload,
  apply: (service: Service) => void,
): void {
  const { document: service } = workload
  const { name, count: from, update } = service
  apply(service)
  const to = service.count
  // The time without instances does not count against the deadline of an update.
  if (from === 0 && update !== undefined) update.progress_ms = state.cx.now()
  saveWorkload(state, workload, () => {
    if (to === from) return
    state.cx.log('info', `${name} is scaled by demand`, { from, to })
    publishEvent(state, { type: 'SERVICE_SCALED', service_scaled: { service: name, from, to } })
  })
}

/** Tells only of changes, because a round takes a few seconds. */
function report(state: ServicesState, service: string, demand: Demand, reason?: string): void {
  const before = demand.problem
  demand.problem = reason
  if (reason === undefined) {
    if (before !== undefined)
      publishEvent(state, { type: 'SCALING_RESUMED', scaling_resumed: { service } })
  } else if (withoutNumbers(reason) !== withoutNumbers(before)) {
    state.cx.log('warn', `${service} cannot be scaled by demand`, { reason })
    publishEvent(state, { type: 'SCALING_FAILED', scaling_failed: { service, reason } })
  }
}

/** The same error may have another time or id in each round. */
function withoutNumbers(text = ''): string {
  return text.replaceAll(/\w*\d\w*/g, '')
}
