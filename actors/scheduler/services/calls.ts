/** Calls about services. */
import { type Failure, failure } from '../../../protocol/errors.ts'
import { entries } from '../../../src/paging/index.ts'
import { maySee, presentService } from '../api/access.ts'
import type { Answer, Handlers } from '../api/calls.ts'
import { type Desk, leave } from '../state.ts'
import { revert, type Service } from './reconciler.ts'
import { forgetRoute } from './routing.ts'
import { instances, serviceState } from './status.ts'
import { keepHomes } from './storage-calls.ts'
import { begin, documentOf, restart, revertTarget, ServiceWork, servicePrefix } from './workload.ts'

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
  GET_SERVICES(desk, _call, answer, caller) {
    const all = [...desk.work.values()]
      .filter((work) => work instanceof ServiceWork)
      .filter((work) => maySee(caller, presentService(work)))
      .sort((a, b) => (a.record < b.record ? -1 : 1))
    answer.listed({ get_services: { services: entries(all, (work) => serviceState(desk, work)) } })
  },

  GET_SERVICE(desk, { get_service: { name } }, answer) {
    withService(desk, name, answer, (work) => {
      const versions = work.document.versions.map(({ number }) => number)
      const document = documentOf(work.document)
      answer.done({ get_service: { service: serviceState(desk, work), document, versions } })
    })
  },

  GET_VERSIONS(desk, { get_versions: { name } }, answer, caller) {
    withService(desk, name, answer, ({ document: { owner, versions } }) => {
      const seen = versions.filter(({ template }) => maySee(caller, { owner, tasks: [template] }))
      const told = seen.map(({ number, created_ms, template }) => ({
        number,
        created: created_ms / 1000,
        document: template as unknown as Record<string, unknown>,
      }))
      answer.done({ get_versions: { versions: told } })
    })
  },

  RETRY_SERVICE(desk, { retry_service: { name } }, answer) {
    change(desk, name, answer, (service) => {
      service.failures = {}
      return undefined
    })
  },

  GET_INSTANCES(desk, { get_instances: { name } }, answer) {
    withService(desk, name, answer, ({ document }) =>
      answer.listed({ get_instances: { instances: instances(document, desk.cx.now()) } }),
    )
  },

  SCALE_SERVICE(desk, { scale_service: { name, count } }, answer) {
    change(desk, name, answer, (service) => {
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

  PROMOTE_SERVICE(desk, { promote_service: { name } }, answer) {
    change(desk, name, answer, (service) => {
      const { update } = service
      if (update === undefined || update.promoted) return refusal(`${name} has no canaries`)
      // The old version loses its instances, and could not keep up with a fixed share.
      delete service.shares
      Object.assign(update, { promoted: true, progress_ms: desk.cx.now() })
      return undefined
    })
  },

  REVERT_SERVICE(desk, { revert_service: { name, version } }, answer) {
    const nowMs = desk.cx.now()
    change(desk, name, answer, (service) => {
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
      begin(service, wanted.number, nowMs)
      return undefined
    })
  },

  RESTART_SERVICE(desk, { restart_service: { name } }, answer) {
    change(desk, name, answer, (service) => {
      restart(service, desk.cx.now())
      return undefined
    })
  },

  REMOVE_SERVICE(desk, { remove_service: { name } }, answer) {
    withService(desk, name, answer, (work) => {
      const { noted, done } = answer.removing(work.record)
      leave(desk, work, { noted: (then) => keepHomes(desk, work, () => noted(then)), done })
      forgetRoute(desk, name)
    })
  },
}

export function refusal(problem: string): Failure {
  return failure('INVALID_MESSAGE', { problem })
}

export function withService(
  desk: Desk,
  name: string,
  answer: Answer,
  then: (work: ServiceWork) => void,
): void {
  const work = desk.work.get(servicePrefix + name)
  if (work instanceof ServiceWork) then(work)
  else answer.refused(failure('NOT_FOUND', { kind: 'service', id: name }))
}

/** Answers when the change is written, or with the refusal that `make` returns. */
export function change(
  desk: Desk,
  name: string,
  answer: Answer,
  make: (service: Service) => Failure | undefined,
): void {
  withService(desk, name, answer, (work) => {
    const problem = make(work.document)
    if (problem === undefined) answer.changed(work)
    else answer.refused(problem)
  })
}
