/**
 * `/v2/deployments` and `/v2/queue`. The scheduler has no deployments, so there is one for each
 * service that is not yet in its wanted state.
 */
import { RetryService, RevertService, type ServiceState } from '../../../protocol/work.ts'
import { appOf, idOf, type Service, versionOf } from './app-definition.ts'
import {
  allServices,
  deploymentResponse,
  pathsOf,
  requireService,
  serviceNamed,
} from './dependencies.ts'
import { deploymentOf, isDeploying } from './deployment-state.ts'
import type { RequestContext } from './request-context.ts'
import { MarathonError, marathonResponse } from './responses.ts'
import { validationError } from './validate-body.ts'

export async function listDeployments({ deps }: RequestContext): Promise<Response> {
  const services = await allServices(deps)
  const single = services.filter(({ state }) => isDeploying(state)).map(deploymentDocument)
  const ofGroups = deps.groupDeployments.current(services.map(({ state }) => state)).map((each) => {
    const steps = services
      .filter((service) => each.parts.has(deploymentOf(service.state)))
      .map((service) => ({ actions: [{ action: actionOf(service.state), app: idOf(service) }] }))
    return documentFor(each, steps)
  })
  return marathonResponse(200, [...single, ...ofGroups])
}

export function deploymentDocument(service: Service): object {
  const { state } = service
  const app = idOf(service)
  const actions = [{ action: actionOf(state), app }]
  const version = versionOf(service)
  return documentFor({ id: deploymentOf(state), version, apps: [app] }, [{ actions }])
}

function documentFor(
  { id, version, apps }: { id: string; version: string | undefined; apps: readonly string[] },
  steps: ReadonlyArray<{ readonly actions: readonly object[] }>,
): object {
  return {
    id,
    ...(version !== undefined && { version }),
    affectedApps: apps,
    affectedPods: [],
    steps,
    currentActions: steps.flatMap(({ actions }) => actions),
    currentStep: 1,
    totalSteps: steps.length,
  }
}

function actionOf({ state }: ServiceState): string {
  return state === 'starting' ? 'ScaleApplication' : 'RestartApplication'
}

const cannot = (path: string, problem: string) => validationError([{ path, problem }])

/** Reverts to the previous version. */
export async function revertDeployment({
  parts: [id],
  query,
  deps,
}: RequestContext): Promise<Response> {
  const services = await allServices(deps)
  if (
    deps.groupDeployments.current(services.map(({ state }) => state)).some((each) => each.id === id)
  )
    throw cannot('/id', 'it changes several apps: revert the deployment of each')
  const service = services.find(({ state }) => isDeploying(state) && deploymentOf(state) === id)
  if (service === undefined) throw new MarathonError(404, `DeploymentPlan ${id} does not exist`)
  const { name, state } = service.state
  if (query.flag('force')) {
    throw cannot(
      '/force',
      'a deployment cannot be stopped halfway: revert it, or change the app again',
    )
  }
  if (state === 'starting') throw cannot('/id', 'no version is replaced: scale or delete the app')
  if (state === 'reverting') throw cannot('/id', 'the app is already being reverted')
  await deps.ask(RevertService, { revert_service: { name } })
  const after = await serviceNamed(name, deps)
  return deploymentResponse(deploymentOf(after?.state ?? service.state), deps)
}

/** Apps with missing instances, and the reasons. */
export async function showQueue({ deps }: RequestContext): Promise<Response> {
  const services = await allServices(deps)
  const path = pathsOf(services)
  const queue = services.flatMap((service) => {
    const { count, reason } = service.state
    const alive = service.instances.filter(
      ({ state }) => !['ending', 'unreachable'].includes(state),
    )
    const missing = count - new Set(alive.map(({ index }) => index)).size
    if (missing <= 0) return []
    return [{ app: appOf(service, path), count: missing, ...(reason !== undefined && { reason }) }]
  })
  return marathonResponse(200, { queue })
}

/** Failed instances restart at once instead of after their pause. */
export async function resetDelay({ parts: [id = ''], deps }: RequestContext): Promise<Response> {
  const { state } = await requireService(id, deps)
  await deps.ask(RetryService, { retry_service: { name: state.name } })
  return new Response(null, { status: 204 })
}
