/** The permissions that calls of frameworks and operators require, in the terms of the ACLs. */

import { taskOfPrincipal } from '../../../protocol/access/task-logins.ts'
import type { MasterCall } from '../../../protocol/operator/index.ts'
import type { Call } from '../../../protocol/scheduler/index.ts'
import type { OfferOperation, Resource, TaskInfo } from '../../../protocol/v1/index.ts'
import {
  equalReservations,
  reservationRole,
  topReservation,
  upgrade,
} from '../../../src/resources/index.ts'
import {
  allocatedRole,
  permissionsForContainer,
  permissionsForMetrics,
} from '../../../src/security/acl/index.ts'
import type { Agent, Framework, MasterState } from '../books/state.ts'
import { rolesOf } from '../frameworks/validation.ts'
import type { Body } from '../operator/answer.ts'
import { ownersOf, taskIn } from '../operator/kill.ts'
import { selectOffers } from '../operator/offers.ts'
import { operationOf } from '../operator/resource-calls.ts'
import { weightRole } from '../operator/weights.ts'
import type { Permission } from './index.ts'
import {
  permissionsForServiceStorage,
  reservedRolesOf,
  resourcesOfOperation,
} from './service-storage.ts'

export function permissionsForSubscription(info: Framework['info']): Permission[] {
  return rolesOf(info).map((role) => ['register_frameworks', role])
}

/** A user for each command, because the agent runs those without one as the framework's. */
export function permissionsForTask(
  { info }: Framework,
  task: Pick<TaskInfo, 'command' | 'container' | 'executor'>,
): Permission[] {
  const { command, container, executor } = task
  if (container === undefined && executor === undefined)
    return [['run_tasks', command?.user || info.user]]
  const commands = [command, executor?.command].filter((each) => each !== undefined)
  const users = commands.length > 0 ? commands.map(({ user }) => user) : [undefined]
  return [
    ...users.map((user): Permission => ['run_tasks', user || info.user]),
    ...permissionsForContainer(container),
    ...permissionsForContainer(executor?.container),
  ]
}

/**
 * The permissions that a login needs to call for a framework that is not its own. It can end the
 * framework's tasks, and use its user and its roles.
 */
export function permissionsForOtherPrincipal(framework: Framework, call: Call): Permission[] {
  const { principal } = framework.info
  const infos = [framework.info]
  if (call.type === 'SUBSCRIBE') infos.push(call.subscribe.framework_info)
  if (call.type === 'UPDATE_FRAMEWORK') infos.push(call.update_framework.framework_info)
  const operations = call.type === 'ACCEPT' ? (call.accept.operations ?? []) : []
  const tasks = operations.flatMap(({ launch, launch_group: group }) => [
    ...(launch?.task_infos ?? []),
    ...(group?.task_group.tasks ?? []).map((task) => ({ ...task, executor: group!.executor })),
  ])
  return [
    ['teardown_frameworks', principal],
    ...infos.flatMap((info): Permission[] => [
      ['run_tasks', info.user],
      ...permissionsForSubscription(info),
    ]),
    ...operations.flatMap(permissionsForOperation),
    ...tasks.flatMap((task) => permissionsForTask(framework, task)),
  ]
}

/** The permissions that an operation on resources requires. */
function permissionsForOperation(operation: OfferOperation): Permission[] {
  const { reserve, unreserve, create, destroy, grow_volume, shrink_volume } = operation
  const each = (
    list: readonly Resource[] = [],
    permissionFor: (resource: Resource) => Permission,
  ) => list.map((resource) => permissionFor(upgrade(resource)))
  const resized = [grow_volume?.volume, shrink_volume?.volume].filter((each) => each !== undefined)
  return [
    ...permissionsForReservation(reserve),
    ...each(unreserve?.resources, (one) => [
      'unreserve_resources',
      topReservation(one)?.principal,
      undefined,
      reservationRole(one),
    ]),
    ...each(create?.volumes, (one) => ['create_volumes', reservationRole(one)]),
    ...each(destroy?.volumes, (one) => [
      'destroy_volumes',
      one.disk?.persistence?.principal,
      undefined,
      reservationRole(one),
    ]),
    ...each(resized, (one) => ['resize_volumes', reservationRole(one)]),
  ]
}

/** The same, with those for the resources of services. */
export function permissionsForOperationOn(
  agent: Agent | undefined,
  operation: OfferOperation,
  principal: string | undefined,
): Permission[] {
  return [
    ...permissionsForOperation(operation),
    ...reservedRolesOf(operation).map((role): Permission => ['use_role', role]),
    ...permissionsForServiceStorage(resourcesOfOperation(operation), agent, principal),
  ]
}

/** What a framework with the login of a task may ask, to learn why it gets no offers. */
const callsOfTasks: ReadonlyArray<MasterCall['type']> = [
  'GET_AGENTS',
  'GET_QUOTA',
  'EXPLAIN_OFFERS',
]

/** Calls that need one permission, whatever they name. */
const actions: Partial<Record<MasterCall['type'], Permission[0]>> = {
  GET_FLAGS: 'view_flags',
  DRAIN_AGENT: 'drain_agents',
  DEACTIVATE_AGENT: 'deactivate_agents',
  REACTIVATE_AGENT: 'reactivate_agents',
  MARK_AGENT_GONE: 'mark_agents_gone',
  GET_MAINTENANCE_SCHEDULE: 'get_maintenance_schedules',
  GET_MAINTENANCE_STATUS: 'get_maintenance_statuses',
  UPDATE_MAINTENANCE_SCHEDULE: 'update_maintenance_schedules',
  START_MAINTENANCE: 'start_maintenances',
  STOP_MAINTENANCE: 'stop_maintenances',
}

/** The permissions that a call of an operator requires. Lists are filtered instead, by `mayOf`. */
export function requiredPermissions(
  state: MasterState,
  call: MasterCall,
  caller?: string,
): Permission[] {
  const task = taskOfPrincipal(caller)
  if (task !== undefined && (task.user === undefined || !callsOfTasks.includes(call.type)))
    return [['use_operator_api', undefined, 'it is the login of a task']]
  switch (call.type) {
    case 'GET_ACLS':
      // Schedulers and gateways need them, and have no name in the rules.
      return caller === undefined ? [] : [['view_flags', undefined]]
    case 'REPORT_HEALTH':
      return [['change_teams_and_rules', undefined, 'only nodes report their health']]
    case 'REPORT_AUDIT':
      return [['change_teams_and_rules', undefined, 'only nodes and admins report records']]
    case 'GET_AUDIT':
      return [
        inAllRoles(
          'read the audit log',
          'it shows all teams, so only operators and admins read it',
        ),
        ['access_mesos_logs', undefined],
      ]
    case 'GET_METRICS':
      return permissionsForMetrics(state.access.acls, caller)
    case 'ADD_TEAM':
    case 'REMOVE_TEAM':
    case 'ADD_MEMBER':
    case 'REMOVE_MEMBER':
    case 'FORGET_MEMBER':
    case 'SET_ACLS':
    case 'END_SESSIONS':
      return [['change_teams_and_rules', undefined, 'only a login of the role admin may']]
    case 'TEARDOWN':
      return permissionsForFrameworks([state.frameworks.get(call.teardown.framework_id.value)])
    case 'KILL_TASK': {
      const owners = ownersOf(state, call.kill_task)
      if (!state.access.acls.teams.has(caller ?? ''))
        return permissionsForFrameworks(owners, taskWithoutPrincipal)
      // The tasks in its role belong to the team, whichever framework has launched them.
      const { value } = call.kill_task.task_id
      return owners.map((owner) => ['use_role', allocatedRole(taskIn(owner, value))])
    }
    case 'EXPLAIN_OFFERS':
      return permissionsForExplanation(state, call.explain_offers)
    case 'RESCIND_OFFERS':
      return permissionsForRescinding(state, call.rescind_offers)
    case 'UPDATE_QUOTA':
      return call.update_quota.quota_configs.map(({ role }) => ['update_quotas', role])
    case 'UPDATE_WEIGHTS':
      return call.update_weights.weight_infos.map(({ role }) => [
        'update_weights',
        weightRole(role),
      ])
    case 'REMOVE_WEIGHTS':
      return call.remove_weights.roles.map((role) => ['update_weights', weightRole(role)])
    case 'UPDATE_OFFER_GRANT':
      return permissionsForGrant(call.update_offer_grant.role)
    case 'REMOVE_OFFER_GRANT':
      return permissionsForGrant(call.remove_offer_grant.role)
    case 'RESERVE_RESOURCES':
    case 'UNRESERVE_RESOURCES':
    case 'CREATE_VOLUMES':
    case 'DESTROY_VOLUMES':
    case 'GROW_VOLUME':
    case 'SHRINK_VOLUME': {
      const { agentId, operation } = operationOf(call)
      return permissionsForOperationOn(state.agents.get(agentId), operation, caller)
    }
    default: {
      const action = actions[call.type]
      return action === undefined ? [] : [[action, undefined]]
    }
  }
}

/** A rule may let a team set the weights of its own roles. Exclusive offers cost other teams, so no rule allows them. */
function permissionsForGrant(role: string): Permission[] {
  return [
    inAllRoles(
      'grant or revoke exclusive offers',
      'they affect all teams, so only operators and admins may do that',
    ),
    ['update_weights', role, 'granting or revoking exclusive offers needs that permission'],
  ]
}

/** A permission that no member of a team has. */
function inAllRoles(words: string, reason: string): Permission {
  return ['use_role', undefined, reason, undefined, words]
}

const frameworkWithoutPrincipal = 'the framework has no principal, or does not exist'
const offerWithoutPrincipal = 'no such offer is held, or its framework has no principal'
const taskWithoutPrincipal =
  'the task is unknown, or its framework has no principal, as with all services and jobs. To end tasks of your own, use "meseta service restart" or "meseta job stop"'

/**
 * To interfere with frameworks. If there are none, only a rule for all frameworks permits the call,
 * so that its answer tells others nothing.
 */
function permissionsForFrameworks(
  frameworks: readonly (Framework | undefined)[],
  reason = frameworkWithoutPrincipal,
): Permission[] {
  const principals = new Set(frameworks.map((framework) => framework?.info.principal))
  if (principals.size === 0) principals.add(undefined)
  const roles = new Set(frameworks.flatMap((framework) => framework?.roles ?? []))
  return [
    ...[...principals].map(
      (principal): Permission =>
        principal === undefined
          ? ['teardown_frameworks', principal, reason]
          : ['teardown_frameworks', principal],
    ),
    ...[...roles].map((role): Permission => ['use_role', role]),
  ]
}

/** A call that names a framework concerns that framework, even while it holds no offers. */
function permissionsForRescinding(
  state: MasterState,
  selection: Body<'RESCIND_OFFERS'>,
): Permission[] {
  const { framework_id } = selection
  if (framework_id !== undefined)
    return permissionsForFrameworks([state.frameworks.get(framework_id.value)])
  const offers = selectOffers(state, selection)
  const holders = offers.ok ? offers.value.map(({ framework }) => framework) : []
  return permissionsForFrameworks(holders, offerWithoutPrincipal)
}

function permissionsForExplanation(
  { frameworks }: MasterState,
  { framework_id, framework_info }: Body<'EXPLAIN_OFFERS'>,
): Permission[] {
  const info = frameworks.get(framework_id?.value ?? '')?.info ?? framework_info
  return (info === undefined ? [] : rolesOf(info)).map((role) => ['use_role', role])
}

/**
 * A reservation needs permission for its role. An operator may also move reserved resources from the
 * stack of `source` to another one, which needs permission for each reservation that this removes or
 * adds.
 */
function permissionsForReservation({
  source = [],
  resources = [],
}: NonNullable<OfferOperation['reserve']> = {}): Permission[] {
  if (source.length === 0)
    return resources.map((one) => ['reserve_resources', reservationRole(upgrade(one))])
  // All resources of a list have the same stack, or the call is invalid.
  const former = stackOf(source)
  const next = stackOf(resources)
  const differs = former.findIndex((one, index) => {
    const other = next[index]
    return other === undefined || !equalReservations(one, other)
  })
  const kept = differs === -1 ? former.length : differs
  return [
    ...former
      .slice(kept)
      .map(
        ({ principal, role }): Permission => ['unreserve_resources', principal, undefined, role],
      ),
    ...next.slice(kept).map(({ role }): Permission => ['reserve_resources', role]),
  ]
}

function stackOf([first]: readonly Resource[]) {
  return (first && upgrade(first).reservations) ?? []
}
