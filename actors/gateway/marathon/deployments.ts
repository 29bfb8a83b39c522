/** `/v2/deployments` */
import { CancelDeployment, RevertService } from '../../../protocol/work/index.ts'
import type { Service } from './app-definition.ts'
import { applyDocuments, removeAll } from './apply.ts'
import { changeResponse, planOf } from './changes.ts'
import { allServices, type Dependencies } from './dependencies.ts'
import { deploymentId, isDeploying, lastDeployment, planDocument } from './deployment-state.ts'
import type { RequestContext } from './request-context.ts'
import { MarathonError, marathonResponse } from './responses.ts'
import { validationError } from './validate-body.ts'
import { revertTo, versionsOf } from './versions.ts'

export async function listDeployments({ deps }: RequestContext): Promise<Response> {
  const deploying = (await allServices(deps)).filter(isDeploying)
  const open = new Set(deploying.map((each) => deploymentId(each)))
  const groups = deps.groupDeployments.all.filter(({ parts }) =>
    [...parts.values()].some((id) => open.has(id)),
  )
  const covered = new Set(groups.flatMap(({ parts }) => [...parts.values()]))
  const single = deploying.map((each) => planOf(each)).filter(({ id }) => !covered.has(id))
  return marathonResponse(200, [...single, ...groups].map(planDocument))
}

/** Undoes a deployment with a new one. With `force`, it only ends, and its apps stay as they are. */
export async function cancelDeployment({ id, query, deps }: RequestContext): Promise<Response> {
  const group = deps.groupDeployments.all.find((each) => each.id === id)
  const present = await allServices(deps)
  // An app that has changed again since then is left alone.
  const services = present.filter((each) =>
    group === undefined
      ? id === deploymentId(each)
      : group.parts.get(each.state.name) === deploymentId(each),
  )
  if (!services.some(isDeploying))
    throw new MarathonError(404, `DeploymentPlan ${id} does not exist`)
  if (query.flag('force')) {
    for (const { state } of services.filter(isDeploying))
      await deps.ask(CancelDeployment, { cancel_deployment: { name: state.name } })
    return new Response(null, { status: 202 })
  }
  if (services.some(({ state }) => state.state === 'reverting'))
    throw validationError([{ path: '/id', problem: 'the app is already being reverted' }])
  const removed = services.filter((each) => lastDeployment(each).number === 1)
  const before = services.filter((each) => !removed.includes(each))
  for (const service of before) await undo(service, deps)
  const restored = Object.entries(group?.removed ?? {}).filter(
    ([name]) => !present.some(({ state }) => state.name === name),
  )
  await applyDocuments(Object.fromEntries(restored), deps)
  await removeAll(removed, deps)
  return changeResponse({ before, removed, created: restored.map(([name]) => name) }, deps)
}

async function undo(service: Service, deps: Dependencies): Promise<void> {
  const previous = service.deployments.at(-2)
  const versions = await versionsOf(service, deps)
  const earlier = versions.find((each) => lastDeployment(each).started === previous?.started)
  if (earlier !== undefined) return revertTo(service, earlier, deps)
  // The scheduler still knows the last version that worked.
  await deps.ask(RevertService, { revert_service: { name: service.state.name } })
}
