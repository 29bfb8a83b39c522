/** The operator API of the leading master. */

import { personOf } from '../../../protocol/access/audit.ts'
import type { Format } from '../../../protocol/encoding/codec.ts'
import { type Failure, fail } from '../../../protocol/errors.ts'
import { type MasterCall, validateMasterCall } from '../../../protocol/operator/index.ts'
import { err, ok, type Result } from '../../../protocol/result.ts'
import type { Context } from '../../../src/runtime/index.ts'
import { answerList, continueList, entries, isPaged } from '../../../src/runtime/paging/index.ts'
import { refusalOfLogin } from '../../../src/security/acl/index.ts'
import { shareOfLogin } from '../../../src/security/acl/owners.ts'
import { versionInfo } from '../../../src/version.ts'
import { audited, listRecords, takeReport } from '../access/audit.ts'
import { type May, mayOf, refusalOf } from '../access/index.ts'
import { requiredPermissions } from '../access/permissions.ts'
import { aclsDocument, changePolicy, endSessions, teamsDocument } from '../access/policy.ts'
import { count } from '../books/counters.ts'
import { offerDocument } from '../books/encoding.ts'
import type { MasterState } from '../books/state.ts'
import type { Usage } from '../books/surveys.ts'
import { tearDownFramework } from '../frameworks/end.ts'
import { reportUsage } from '../usage/reports.ts'
import type { Answer } from './answer.ts'
import {
  agentsDocument,
  briefTasks,
  executorsDocument,
  frameworksDocument,
  operationsDocument,
  seenOffers,
  summaryDocument,
  tasksDocument,
} from './documents.ts'
import { deactivateAgent, drainAgent, reactivateAgent } from './drain.ts'
import { markGone } from './gone.ts'
import { grantsDocument, removeGrant, updateGrant } from './grants.ts'
import { agentHealthDocument, keepReport, listReports, reportsDocument } from './health.ts'
import { kill } from './kill.ts'
import {
  scheduleDocument,
  startMaintenance,
  statusDocument,
  stopMaintenance,
  updateSchedule,
} from './maintenance.ts'
import { answerMetrics } from './metrics.ts'
import { rescindSelected, watchOffers } from './offers.ts'
import { updateQuota } from './quota.ts'
import { changeResources } from './resources.ts'
import { accountsOf, quotasDocument, rolesDocument } from './roles.ts'
import { survey, surveyProblem } from './usage.ts'
import { removeWeights, updateWeights } from './weights.ts'
import { explainOffers } from './why.ts'

/** Handles a decoded call. It is answered once, in this turn or later. */
export function handleOperatorCall(
  state: MasterState,
  value: unknown,
  caller: string | undefined,
  callerTags: readonly string[] | undefined,
  format: Format,
  tell: Answer,
  cx: Context,
): undefined {
  const unknown = refusalOfLogin(state.access.acls, caller, callerTags)
  const call = validateMasterCall(value)
  if (!call.ok) return tell(err(unknown ?? call.error))
  const asker = { principal: caller, kind: 'operator' } as const
  const permissions = requiredPermissions(state, call.value, caller)
  const answer = audited(state, call.value, permissions, personOf(caller, value), tell, cx)
  const refusal = unknown ?? refusalOf(state, asker, permissions, cx)
  if (refusal !== undefined) return answer(err(refusal))
  count(state, `master/operator_calls/${call.value.type.toLowerCase()}`)
  if ('page_token' in call.value) {
    return answer(continueList(state.lists, call.value, format, cx))
  }
  carryOut(state, call.value, caller, mayOf(state, asker), format, answer, cx)
}

function carryOut(
  state: MasterState,
  call: MasterCall,
  caller: string | undefined,
  may: May,
  format: Format,
  answer: Answer,
  cx: Context,
): undefined {
  const { type } = call
  const share = shareOfLogin(state.access.acls, caller)
  const list = (body: object): undefined => {
    answerList(state.lists, call, { type, ...body }, format, cx, answer, share)
  }
  /** For calls that need data of the whole cluster. */
  const whenSurveyed = (then: () => void): undefined => {
    const problem = surveyProblem(state)
    if (problem !== undefined) answer(problem)
    else then()
  }
  const listUsage = (body: (usage: Usage) => Generator<void, object>): undefined => {
    const ask = function* (usage: Usage) {
      list(yield* body(usage))
    }
    return whenSurveyed(() => survey(state, ask, cx))
  }
  const frameworks = (usage: Usage) =>
    frameworksDocument(state, usage, isPaged(call), may, cx.monotonic())
  switch (type) {
    case 'GET_HEALTH':
      return answer(ok({ type, get_health: { healthy: true } }))
    case 'REPORT_HEALTH':
      return answer(ok(keepReport(state, call.report_health, cx)))
    case 'GET_HEALTH_REPORTS':
      return listReports(state, cx, (reports) =>
        answer(ok({ type, get_health_reports: reportsDocument(state, reports, caller, may, cx) })),
      )
    case 'GET_AGENT_HEALTH':
      return list({ get_agent_health: agentHealthDocument(state, cx, call.gone_among) })
    case 'GET_VERSION':
      return answer(ok({ type, get_version: { version_info: versionInfo } }))
    case 'GET_FLAGS':
      return answer(ok({ type, get_flags: { flags: flags(state) } }))
    case 'GET_ACLS':
      return answer(ok({ type, get_acls: aclsDocument(state) }))
    case 'GET_TEAMS':
      return answer(ok({ type, get_teams: teamsDocument(state, may, caller) }))
    case 'ADD_TEAM':
    case 'REMOVE_TEAM':
    case 'ADD_MEMBER':
    case 'REMOVE_MEMBER':
    case 'FORGET_MEMBER':
    case 'SET_ACLS':
      return changePolicy(state, call, answer, cx)
    case 'END_SESSIONS':
      return answer(ok(endSessions(state, call.end_sessions.principal, cx)))
    case 'GET_METRICS':
      return whenSurveyed(() =>
        answerMetrics(state, (metrics) => list({ get_metrics: { metrics } }), cx),
      )
    case 'GET_MASTER':
      return answer(ok({ type, get_master: masterDocument(state) }))
    case 'GET_STATE':
      return listUsage(function* (usage) {
        const get_frameworks = yield* frameworks(usage)
        return {
          get_state: {
            get_tasks: tasksDocument(state, may),
            get_executors: { executors: executorsDocument(state, may) },
            get_frameworks,
            get_agents: agentsDocument(state, may),
          },
          last_event: { epoch: state.epoch, sequence: state.lastEvent },
        }
      })
    case 'GET_SUMMARY':
      return listUsage(function* () {
        return { get_summary: yield* summaryDocument(state, may) }
      })
    case 'GET_AGENTS':
      return list({ get_agents: agentsDocument(state, may, call) })
    case 'GET_FRAMEWORKS':
      return listUsage(function* (usage) {
        return { get_frameworks: yield* frameworks(usage) }
      })
    case 'GET_TASKS': {
      const tasks = tasksDocument(state, may, call)
      return list({ get_tasks: call.brief ? briefTasks(tasks) : tasks })
    }
    case 'GET_EXECUTORS':
      return list({ get_executors: { executors: executorsDocument(state, may) } })
    case 'GET_ROLES':
      return listUsage(function* (usage) {
        const roles = rolesDocument(state, yield* accountsOf(state, usage))
        return { get_roles: { roles: roles.filter(({ name }) => may('view_roles', name)) } }
      })
    case 'GET_OFFERS':
      return list({
        get_offers: {
          offers: entries(seenOffers(state.offers.values(), may), (offer) => ({
            ...offerDocument(offer),
            // The framework's own copy names the role only if it has MULTI_ROLE.
            allocation_info: { role: offer.share.role },
            ...(offer.share.lent && { lent: true }),
          })),
        },
      })
    case 'GET_OPERATIONS':
      return list({ get_operations: { operations: operationsDocument(state, may) } })
    case 'RESERVE_RESOURCES':
    case 'UNRESERVE_RESOURCES':
    case 'CREATE_VOLUMES':
    case 'DESTROY_VOLUMES':
    case 'GROW_VOLUME':
    case 'SHRINK_VOLUME':
      return changeResources(state, call, caller, answer, cx)
    case 'DRAIN_AGENT':
      return drainAgent(state, call.drain_agent, answer, cx)
    case 'DEACTIVATE_AGENT':
      return deactivateAgent(state, call.deactivate_agent, answer, cx)
    case 'REACTIVATE_AGENT':
      return reactivateAgent(state, call.reactivate_agent, answer, cx)
    case 'MARK_AGENT_GONE':
      return markGone(state, call.mark_agent_gone.agent_id.value, answer, cx)
    case 'GET_MAINTENANCE_SCHEDULE':
      return list({ get_maintenance_schedule: { schedule: scheduleDocument(state) } })
    case 'GET_MAINTENANCE_STATUS':
      return list({ get_maintenance_status: { status: statusDocument(state) } })
    case 'UPDATE_MAINTENANCE_SCHEDULE':
      return updateSchedule(state, call.update_maintenance_schedule.schedule, answer, cx)
    case 'START_MAINTENANCE':
      return startMaintenance(state, call.start_maintenance.machines, answer, cx)
    case 'STOP_MAINTENANCE':
      return stopMaintenance(state, call.stop_maintenance.machines, answer, cx)
    case 'GET_QUOTA':
      return listUsage(function* (usage) {
        const configs = quotasDocument(state, yield* accountsOf(state, usage))
        const seen = configs.filter(({ role }) => may('get_quotas', role))
        return { get_quota: { status: { configs: seen } } }
      })
    case 'UPDATE_QUOTA':
      return whenSurveyed(() => updateQuota(state, call.update_quota, answer, cx))
    case 'GET_USAGE':
      return reportUsage(state, call.get_usage ?? {}, may, share, { list, answer }, cx)
    case 'GET_AUDIT':
      return listRecords(state, call.get_audit ?? {}, answer, cx)
    case 'REPORT_AUDIT':
      takeReport(state, call.report_audit, cx)
      return answer(ok({}))
    case 'GET_WEIGHTS': {
      const seen = [...state.registry.weights].filter(([role]) => may('view_roles', role))
      const weight_infos = seen.map(([role, weight]) => ({ role, weight }))
      return list({ get_weights: { weight_infos } })
    }
    case 'UPDATE_WEIGHTS':
      return updateWeights(state, call.update_weights.weight_infos, answer, cx)
    case 'REMOVE_WEIGHTS':
      return removeWeights(state, call.remove_weights.roles, answer, cx)
    case 'GET_OFFER_GRANTS':
      return list({ get_offer_grants: { grants: grantsDocument(state, may) } })
    case 'UPDATE_OFFER_GRANT':
      return updateGrant(state, call.update_offer_grant, answer, cx)
    case 'REMOVE_OFFER_GRANT':
      return removeGrant(state, call.remove_offer_grant, answer, cx)
    case 'EXPLAIN_OFFERS':
      return explainOffers(
        state,
        call.explain_offers,
        (outcome) => (outcome.ok ? list(outcome.value) : answer(outcome)),
        cx,
      )
    case 'RESCIND_OFFERS':
      return rescindSelected(state, call.rescind_offers, answer, cx)
    case 'WATCH_OFFERS':
      return answer(ok(watchOffers(state, cx)))
    case 'TEARDOWN':
      return answer(teardown(state, call.teardown.framework_id.value, cx))
    case 'KILL_TASK':
      return answer(kill(state, call.kill_task, cx))
  }
}

function masterDocument({ info, startMs, electedMs, epoch, masters }: MasterState) {
  return {
    master_info: info,
    start_time: startMs / 1000,
    elected_time: electedMs / 1000,
    epoch,
    masters,
  }
}

function flags({ options }: MasterState) {
  return Object.entries(options).map(([name, value]) => ({ name, value: String(value) }))
}

function teardown(state: MasterState, id: string, cx: Context): Result<object, Failure> {
  const framework = state.frameworks.get(id)
  if (framework === undefined) return fail('NOT_FOUND', { kind: 'framework', id })
  tearDownFramework(state, framework, cx)
  return ok({})
}
