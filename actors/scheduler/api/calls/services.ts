/** Calls about services and their traffic. */

import type { Failure } from '../../../../protocol/errors.ts'
import type { ServiceState, workServiceCalls } from '../../../../protocol/work/index.ts'
import { qualifyName, roleOfName } from '../../../../protocol/work/names.ts'
import { defined } from '../../../../src/base/defined.ts'
import { isNotable } from '../../../../src/health/service-state.ts'
import { entries } from '../../../../src/runtime/paging/index.ts'
import { isBackedUp } from '../../../../src/workloads/backup.ts'
import { imagesOf, pullPolicyOf } from '../../../../src/workloads/images.ts'
import { shadowedClaims } from '../../../../src/workloads/route-claims.ts'
import { routesOf } from '../../../../src/workloads/traffic.ts'
import { conflict, explained, invalid, maybe, notFound } from '../../core/reasons.ts'
import { afterEach } from '../../core/state.ts'
import { restoreStateOf } from '../../data/restores.ts'
import { whenWatched } from '../../data/watch.ts'
import { describeFormerDefaults } from '../../migration/defaults.ts'
import { updateWarning } from '../../placement/explain/update-room.ts'
import { onRestored } from '../../services/context.ts'
import { findDependencyCycle } from '../../services/dependencies.ts'
import { isGlobal } from '../../services/global.ts'
import { findNewest, readImage } from '../../services/images.ts'
import { removeInstances, setCount } from '../../services/scaling/indexes.ts'
import { rebalance } from '../../services/scaling/rebalance.ts'
import { hasStorage, type Service } from '../../services/service.ts'
import type { ServicesState } from '../../services/state.ts'
import { problemOfCount } from '../../services/state-replicas.ts'
import {
  completions,
  instancePorts,
  instances,
  movingCount,
  recentFailures,
  serviceDetails,
  serviceState,
  versionState,
} from '../../services/status.ts'
import { publishRoute, routeHolders } from '../../services/traffic/routing.ts'
import {
  hearProxy,
  hearReader,
  proxyCount,
  unservedPorts,
  withoutProxy,
} from '../../services/traffic/unserved.ts'
import { endDeployment, trackDeployments } from '../../services/updates/deployments.ts'
import { cancelUpdate, restart, revertTo } from '../../services/updates/updates.ts'
import { documentOf, documentOfVersion, revertTarget } from '../../services/updates/versions.ts'
import {
  type ServiceWorkload,
  serviceOf,
  servicesOf,
  serviceWorkloads,
} from '../../services/workload.ts'
import { frameworksSeenBy, mayRead, maySee, mayUse } from '../access.ts'
import type { Answer, Caller, Handlers } from '../handlers.ts'
import { accessOf } from '../network-access.ts'
import { select } from '../selection.ts'

const UNRESTORED_MAX = 1000

type Elsewhere = 'REMOVE_SERVICE' | `${string}_STORAGE`
type Types = Exclude<(typeof workServiceCalls)[number]['name'], Elsewhere>

export const serviceCalls: Handlers<ServicesState, Types> = {
  GET_SERVICES(state, { with_metrics, ...selection }, answer, caller) {
    whenFresh(state, serviceWorkloads(state), () => {
      const visible = visibleServices(state, caller)
      const describe = (each: ServiceWorkload) => {
        const entity_metrics = with_metrics && state.entityTotals.of(each, each.document.members)
        const own = {
          ...stateOf(state, each, caller, true),
          ...(entity_metrics && { entity_metrics }),
        }
        return !selection.notable || isNotable(own) ? own : undefined
      }
      const records = visible.map(({ document }) => document)
      answer.listed({
        get_services: {
          services: entries(select(visible, selection), describe),
          total: visible.length,
          ...withoutProxy(state, records),
          has_networks: true,
        },
      })
    })
  },

  GET_SERVICE(state, { get_service: { name } }, answer, caller) {
    whenFresh(state, [serviceOf(state, name) ?? []].flat(), () =>
      withService(state, name, answer, (workload) => {
        const { document: service } = workload
        const completed = completions(service)
        const previous = revertTarget(service)?.number
        answer.done({
          get_service: {
            service: stateOf(state, workload, caller),
            document: documentOf(service),
            ...defined({ folder_digest: service.folder_digest }),
            versions: service.versions.map(({ number }) => number),
            ...(previous !== undefined && previous !== service.target && { reverts_to: previous }),
            failures: recentFailures(service),
            ...(completed.length > 0 && { completed }),
            ...defined({ access: accessOf(state, service, caller) }),
            ...serviceDetails(state, service),
          },
        })
      }),
    )
  },

  GET_VERSIONS(state, { get_versions: { name } }, answer, caller) {
    withService(state, name, answer, ({ document: service }) => {
      const { owner } = service
      const versions = service.versions
        .filter(({ template }) => !caller || mayRead(caller, { owner, tasks: [template] }))
        .map((version) => versionState(service, version))
      answer.done({ get_versions: { versions } })
    })
  },

  GET_NEWEST_IMAGES(state, { get_newest_images: { name, images } }, answer) {
    state.surveyor.read({ notBeforeMs: state.cx.monotonic() }, (survey) =>
      withService(state, name, answer, (workload) => {
        if (!survey.ok) return answer.refused(survey.error)
        const document = documentOf(workload.document)
        const names = imagesOf(document).filter(
          (each) => images?.includes(each) ?? pullPolicyOf(document, each) !== 'never',
        )
        findNewest(state, workload, names, survey.value.agents, (images) =>
          answer.done({ get_newest_images: { images } }),
        )
      }),
    )
  },

  READ_IMAGE(state, { read_image: { name, image } }, answer, caller) {
    state.surveyor.read({ notBeforeMs: state.cx.monotonic() }, (survey) => {
      if (!survey.ok) return answer.refused(survey.error)
      readImage(
        state,
        name,
        image,
        survey.value.agents,
        (read_image) => answer.done({ read_image }),
        caller === undefined,
      )
    })
  },

  RETRY_SERVICE(state, { retry_service: { name } }, answer) {
    changeService(state, name, answer, (service) => {
      service.failures = {}
    })
  },

  MARK_RESTORE(state, { mark_restore: { name, index, phase, homes, saved } }, answer) {
    changeService(state, name, answer, (service) => {
      const { lost: provisional = [] } = state.data.restores.get(name)?.record ?? {}
      // A restore gives its backup's time. Without one, an operator wants to keep the present data.
      if (phase === 'done' && index === undefined && saved === undefined && provisional.length > 0)
        return conflict(
          `${name} is on provisional volumes, which are deleted unless its restore finishes: repeat "meseta backup restore-data FILE ${name}", or wait for its lost host`,
        )
      const marks = (service.unrestored ?? []).filter(
        (each) => index !== undefined && each.index !== index,
      )
      if (marks.length >= UNRESTORED_MAX && phase !== 'done')
        return invalid(`${name} already has ${UNRESTORED_MAX} unfinished restores`)
      const lost = phase === 'lost' ? state.cx.now() / 1000 : undefined
      if (phase !== 'done') marks.push(defined({ index, lost, homes: lost ? homes : undefined }))
      else if (saved !== undefined) {
        service.backup_ms = saved * 1000
        delete service.left_homes
      }
      if (marks.length === 0) delete service.unrestored
      else service.unrestored = marks
    })
  },

  GET_INSTANCES(state, { get_instances: { name } }, answer) {
    withService(state, name, answer, ({ document }) =>
      answer.listed({ get_instances: { instances: instances(document, state.cx.now()) } }),
    )
  },

  GET_INSTANCE_PORTS(state, _call, answer, caller) {
    const all = visibleServices(state, caller).flatMap(({ document }) =>
      instancePorts(state, document),
    )
    answer.listed({ get_instance_ports: { ports: entries(all, (port) => port) } })
  },

  SCALE_SERVICE(state, { scale_service: { name, count, remove } }, answer) {
    changeService(state, name, answer, (service, { demand }) => {
      const { scale } = service.document
      if (isGlobal(service))
        return invalid(
          `${name} is global, so its hosts decide its count: change place in its document`,
        )
      if (scale !== undefined && (count < scale.min || count > scale.max)) {
        return invalid(
          `${name} is scaled by ${scale.demand === undefined ? 'its load' : 'demand'}, from ${scale.min} to ${scale.max} instances: change scale in its document`,
        )
      }
      if (scale?.retire !== undefined && remove === undefined && count < service.count)
        return invalid(
          `${name} is scaled by demand, and its instances may be busy: lower scale.max in its document, and they end when they are idle`,
        )
      const problem = problemOfCount(service.document, count, service.state_holders)
      if (problem !== undefined) return invalid(`${name} ${problem}`)
      if (remove !== undefined && count < service.count) {
        if (hasStorage(service))
          return invalid(`${name} has storage, so only its last instances can be removed`)
        removeInstances(service, remove, count)
      }
      // The time without instances does not count against the deadline of an update.
      if (service.count === 0 && service.update) service.update.progress_ms = state.cx.now()
      // The new count lasts for `down_after` at least.
      if (demand !== undefined) demand.estimates.length = 0
      setCount(service, count)
    })
  },

  PROMOTE_SERVICE(state, { promote_service: { name } }, answer) {
    changeService(state, name, answer, (service) => {
      const { update } = service
      if (update === undefined || update.promoted) return invalid(`${name} has no canaries`)
      // The old version loses its instances, and could not keep up with a fixed share.
      delete service.shares
      Object.assign(update, { promoted: true, progress_ms: state.cx.now() })
    })
  },

  REVERT_SERVICE(state, { revert_service: { name, version, count, author } }, answer, caller) {
    const nowMs = state.cx.now()
    const by = caller?.principal ?? author
    changeService(state, name, answer, (service) => {
      const { update, versions, target, document: before } = service
      const wanted = revertTarget(service, version)
      const { secret } = versions.find(({ number }) => number === target) ?? {}
      if (wanted === undefined && version === undefined && secret !== undefined)
        return invalid(
          `only the secret ${secret} of ${name} has changed: to go back, set its former value with "meseta secret set ${qualifyName(secret, roleOfName(name))}"`,
        )
      if (wanted === undefined) {
        const numbers = versions.map(({ number }) => number).join(', ')
        const lack =
          version === undefined ? 'no other version that worked' : `no version ${version}`
        return invalid(`${name} has ${lack}: it has the versions ${numbers}, and runs ${target}`)
      }
      if (version === undefined && update?.from !== undefined) cancelUpdate(service, nowMs, by)
      else {
        const restored = { [name]: documentOfVersion(service, wanted) }
        const cycle = findDependencyCycle(state, restored)
        if (cycle !== undefined)
          return invalid(`each of these services would wait for the next one: ${cycle}`)
        revertTo(service, wanted, nowMs, by)
      }
      if (count !== undefined && service.document.scale === undefined) setCount(service, count)
      onRestored(state, service, before)
    })
  },

  CANCEL_DEPLOYMENT(state, { cancel_deployment: { name } }, answer) {
    changeService(state, name, answer, (service) => {
      if (!endDeployment(service, 'cancelled'))
        return invalid(`${name} has no deployment in progress`)
      if (service.update !== undefined) service.update.paused ??= 'its deployment was cancelled'
    })
  },

  RESTART_SERVICE(state, { restart_service: { name, author, images = {}, pull } }, answer, caller) {
    changeService(state, name, answer, (service) => {
      restart(service, state.cx.now(), caller?.principal ?? author, pull ? undefined : images)
    })
  },

  REBALANCE_SERVICE(state, { rebalance_service: { name } }, answer) {
    state.surveyor.read({ notBeforeMs: state.cx.monotonic() }, (survey) =>
      withService(state, name, answer, (workload) => {
        const { document: service } = workload
        if (hasStorage(service))
          return answer.refused(invalid(`${name} has storage, so its instances cannot move`))
        if (isGlobal(service))
          return answer.refused(invalid(`${name} is global, so its instances cannot move`))
        if (service.update !== undefined)
          return answer.refused(invalid(`${name} is being updated: try again afterwards`))
        if (!survey.ok) return answer.refused(survey.error)
        if (movingCount(service) === 0) rebalance(state, service)
        const moving = movingCount(service)
        answer.save(workload, () => ({ rebalance_service: { moving } }))
      }),
    )
  },

  GET_ROUTES(state, { proxy, for_proxy }, answer, caller) {
    hearReader(state, for_proxy)
    if (caller === undefined && proxy !== undefined)
      hearProxy(state, proxy.node, proxy.unserved, proxy.shared_ports)
    // Right after an election, some services have not been evaluated yet.
    for (const [record, workload] of state.workloads)
      if (!state.plans.has(record)) publishRoute(state, workload)
    const all = [...state.routes.values()]
      .filter(({ service }) => mayUse(caller, service))
      .sort((a, b) => (a.service < b.service ? -1 : 1))
    const services = [...servicesOf(state).values()]
      .filter(({ name }) => mayUse(caller, name))
      .sort((a, b) => (a.name < b.name ? -1 : 1))
    const shadowed = services.flatMap(({ name, document }) =>
      shadowedClaims(name, document, routeHolders(state)),
    )
    const unserved = services.flatMap((service) => unservedPorts(state, service))
    const routes = entries(all, (route) => route)
    const framework_id = state.driver.frameworkId
    answer.listed({
      get_routes: {
        routes,
        framework_id,
        proxies: proxyCount(state),
        ...(shadowed.length > 0 && { shadowed }),
        ...(unserved.length > 0 && { unserved }),
      },
    })
  },

  SHARE_TRAFFIC(state, { share_traffic: { name, shares } }, answer) {
    changeService(state, name, answer, (service) => {
      const { versions, members, document } = service
      if (routesOf(document).length === 0) {
        return invalid(`${name} has no route: traffic reaches its instances without proxies`)
      }
      const unknown = Object.keys(shares).find(
        (version) => !versions.some(({ number }) => String(number) === version),
      )
      if (unknown !== undefined) {
        const running = [...new Set(members.map(({ version }) => version))].sort()
        return invalid(`${name} has no version ${unknown}; it runs ${running.join(', ')}`)
      }
      const sum = Object.values(shares).reduce((total, share) => total + share, 0)
      if (sum > 100) return invalid(`the shares add up to ${sum} %`)
      if (Object.keys(shares).length === 0) delete service.shares
      else service.shares = shares
    })
  },
}

/** Calls `then` when what the master knows about these services is up to date. */
function whenFresh(state: ServicesState, all: readonly ServiceWorkload[], then: () => void): void {
  const refresh = [
    (done: () => void) => state.silentAgents.whenFresh(done),
    (done: () => void) => state.unusedVolumes.whenFresh(all, done),
    (done: () => void) => whenWatched(state.data, all, done),
  ]
  afterEach(refresh, (each, done) => each(done), then)
}

function withService(
  state: ServicesState,
  name: string,
  answer: Answer,
  then: (workload: ServiceWorkload) => void,
): void {
  const workload = serviceOf(state, name)
  if (workload !== undefined) then(workload)
  else answer.refused(notFound('service', name))
}

/** Answers when the change is written, or with the refusal that `apply` returns. */
function changeService(
  state: ServicesState,
  name: string,
  answer: Answer,
  apply: (service: Service, workload: ServiceWorkload) => Failure | undefined,
): void {
  withService(state, name, answer, (workload) => {
    const { target, update } = workload.document
    const problem = apply(workload.document, workload)
    if (problem !== undefined) return answer.refused(problem)
    trackDeployments(workload.document, state.cx.now())
    const service = workload.document
    const hasBegun =
      update === undefined && service.update !== undefined && service.target !== target
    const warning = hasBegun && updateWarning(state.placement, workload, documentOf(service))
    answer.save(workload, warning ? () => ({ warnings: [warning] }) : undefined)
  })
}

function visibleServices(state: ServicesState, caller: Caller | undefined): ServiceWorkload[] {
  return serviceWorkloads(state)
    .filter((workload) => maySee(caller, workload))
    .sort((a, b) => (a.record < b.record ? -1 : 1))
}

function stateOf(
  state: ServicesState,
  workload: ServiceWorkload,
  caller: Caller | undefined,
  isListed = false,
): ServiceState {
  const { name, unrestored } = workload.document
  const own = serviceState(state, workload, frameworksSeenBy(caller))
  const isOpen = state.data.restores.get(name)?.record.open !== undefined
  const restoring = maybe(
    'DATA_UNRESTORED',
    isOpen && !unrestored ? 'its data is being restored' : undefined,
  )
  const unused_volumes = state.unusedVolumes.describe(workload)
  return {
    ...own,
    ...describeFormerDefaults(workload),
    ...(isBackedUp(workload.document.document) && { has_backup: true }),
    ...(unused_volumes.length > 0 && { unused_volumes }),
    ...explained([...(own.reasons ?? []), restoring]),
    ...restoreStateOf(state.data, name, unrestored, isListed),
  }
}
