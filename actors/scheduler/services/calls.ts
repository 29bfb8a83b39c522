/** Calls about services. */
import { type Failure, failure } from '../../../protocol/errors.ts'
import { entries } from '../../../src/paging/index.ts'
import { existingService, maySee } from '../api/access.ts'
import type { Answer, Handlers } from '../api/handlers.ts'
import { removeWorkload, type SchedulerState } from '../state.ts'
import { revert, type Service } from './reconciler.ts'
import { forgetRoute, reassignRoutes } from './routing.ts'
import { instances, serviceState } from './status.ts'
import { retainVolumes } from './storage-calls.ts'
import {
  beginUpdate,
  documentOf,
  restart,
  revertTarget,
  ServiceWorkload,
  servicePrefix,
} from './workload.ts'

type Types =
  | 'GET_SERVICES'
  | 'GET_SERVICE'
  | 'GET_VERSIONS'
  | 'GET_INSTANCES'
  | 'RETRY_SERVICE'
  | 'SCALE_SERVICE'
  | 'PROMOTE_SERVICE'
  | 'REVERT_SERVICE'
  | 'RESTART_SERVICE'
  | 'REMOVE_SERVICE'

export const serviceCalls: Handlers<Types> = {
  GET_SERVICES(state, _call, answer, caller) {
    const all = [...state.workloads.values()]
      .filter((workload) => workload instanceof ServiceWorkload)
      .filter((workload) => maySee(caller, existingService(workload)))
      .sort((a, b) => (a.record < b.record ? -1 : 1))
    answer.listed({
      get_services: { services: entries(all, (workload) => serviceState(state, workload)) },
    })
  },

  GET_SERVICE(state, { get_service: { name } }, answer) {
    withService(state, name, answer, (workload) => {
      const versions = workload.document.versions.map(({ number }) => number)
      const document = documentOf(workload.document)
      answer.done({ get_service: { service: serviceState(state, workload), document, versions } })
    })
  },

  GET_VERSIONS(state, { get_versions: { name } }, answer, caller) {
    withService(state, name, answer, ({ document: { owner, versions } }) => {
      const seen = versions.filter(({ template }) => maySee(caller, { owner, tasks: [template] }))
      const summary = seen.map(({ number, created_ms, template }) => ({
        number,
        created: created_ms / 1000,
        document: template as unknown as Record<string, unknown>,
      }))
      answer.done({ get_versions: { versions: summary } })
    })
  },

  RETRY_SERVICE(state, { retry_service: { name } }, answer) {
    changeService(state, name, answer, (service) => {
      service.failures = {}
      return undefined
    })
  },

  GET_INSTANCES(state, { get_instances: { name } }, answer) {
    withService(state, name, answer, ({ document }) =>
      answer.listed({ get_instances: { instances: instances(document, state.cx.now()) } }),
    )
  },

  SCALE_SERVICE(state, { scale_service: { name, count } }, answer) {
    changeService(state, name, answer, (service) => {
      const { scale } = service.document
      if (scale !== undefined && (count < scale.min || count > scale.max)) {
        return refusal(
          `${name} is scaled by its load, from ${scale.min} to ${scale.max} instances: change scale in its document`,
        )
      }
      service.count = count
      return undefined
    })
  },

  PROMOTE_SERVICE(state, { promote_service: { name } }, answer) {
    changeService(state, name, answer, (service) => {
      const { update } = service
      if (update === undefined || update.promoted) return refusal(`${name} has no canaries`)
      // The old version loses its instances, and could not keep up with a fixed share.
      delete service.shares
      Object.assign(update, { promoted: true, progress_ms: state.cx.now() })
      return undefined
    })
  },

  REVERT_SERVICE(state, { revert_service: { name, version } }, answer) {
    const nowMs = state.cx.now()
    changeService(state, name, answer, (service) => {
      const { update, versions, target } = service
      if (version === undefined && update?.from !== undefined) {
        service.outcome = { version: target, ended_ms: nowMs, reason: 'reverted by an operator' }
        revert(service, nowMs)
        return undefined
      }
      const wanted = revertTarget(service, version)
      if (wanted === undefined) {
        const numbers = versions.map(({ number }) => number)
        return refusal(`${name} has the versions ${numbers.join(', ')}, and runs ${target}`)
      }
      beginUpdate(service, wanted.number, nowMs)
      return undefined
    })
  },

  RESTART_SERVICE(state, { restart_service: { name } }, answer) {
    changeService(state, name, answer, (service) => {
      restart(service, state.cx.now())
      return undefined
    })
  },

  REMOVE_SERVICE(state, { remove_service: { name } }, answer) {
    withService(state, name, answer, (workload) => {
      const { whenRecorded, done } = answer.removing(workload.record)
      removeWorkload(state, workload, {
        whenRecorded: (then) => retainVolumes(state, workload, () => whenRecorded(then)),
        done,
      })
      forgetRoute(state, name)
      reassignRoutes(state)
    })
  },
}

export function refusal(problem: string): Failure {
  return failure('INVALID_MESSAGE', { problem })
}

function withService(
  state: SchedulerState,
  name: string,
  answer: Answer,
  then: (workload: ServiceWorkload) => void,
): void {
  const workload = state.workloads.get(servicePrefix + name)
  if (workload instanceof ServiceWorkload) then(workload)
  else answer.refused(failure('NOT_FOUND', { kind: 'service', id: name }))
}

/** Answers when the change is written, or with the refusal that `apply` returns. */
export function changeService(
  state: SchedulerState,
  name: string,
  answer: Answer,
  apply: (service: Service) => Failure | undefined,
): void {
  withService(state, name, answer, (workload) => {
    const problem = apply(workload.document)
    if (problem === undefined) answer.save(workload)
    else answer.refused(problem)
  })
}
