/** Marathon's answer to all changes: the id of a deployment, and the new version. */
import { idOf, type Service } from './app-definition.ts'
import { currentTime, type Dependencies, serviceNamed } from './dependencies.ts'
import {
  actionsOf,
  deploymentId,
  isDeploying,
  lastDeployment,
  type Plan,
  removalId,
  timeOf,
} from './deployment-state.ts'
import { marathonResponse } from './responses.ts'

/** What a request has done. */
export interface Change {
  /** The services that it may have changed, as they were before. */
  readonly before?: readonly Service[]
  /** Names of new services. */
  readonly created?: readonly string[]
  readonly removed?: readonly Service[]
  /** The path, if the request was about a group. */
  readonly group?: string
}

export function planOf(service: Service, deployment = lastDeployment(service)): Plan {
  return {
    id: deploymentId(service, deployment),
    version: timeOf(deployment.started),
    actions: actionsOf(idOf(service), service, deployment),
  }
}

export function removalPlan(service: Service, version: string): Plan {
  return {
    id: removalId(service),
    version,
    actions: [{ action: 'StopApplication', app: idOf(service) }],
  }
}

/** Scripts wait until no deployment has the id of the answer, or for an event with it. */
export async function changeResponse(
  change: Change,
  deps: Dependencies,
  status = 200,
  headers: Readonly<Record<string, string>> = {},
): Promise<Response> {
  const { id, version } = await planOfChange(change, deps)
  const deployment = { 'marathon-deployment-id': id }
  return marathonResponse(status, { version, deploymentId: id }, { ...headers, ...deployment })
}

async function planOfChange(change: Change, deps: Dependencies): Promise<Plan> {
  const { before = [], created = [], removed = [], group } = change
  const earlier = new Map(before.map((each) => [each.state.name, deploymentId(each)]))
  const read = [...earlier.keys(), ...created].map((name) => serviceNamed(name, deps))
  const after = (await Promise.all(read)).filter((each) => each !== undefined)
  const changed = after.filter(
    (each) => isDeploying(each) || deploymentId(each) !== earlier.get(each.state.name),
  )
  const plans = [
    ...changed.map((each) => planOf(each)),
    ...removed.map((each) => removalPlan(each, currentTime(deps))),
  ]
  const single = group === undefined && plans.length === 1 ? plans[0] : undefined
  if (single !== undefined && changed.length === 1) return single
  const versions = [...after.map((each) => planOf(each)), ...plans].map(({ version }) => version)
  const plan = single ?? {
    id: deps.groupDeployments.newId(group ?? '/', deps.clock.now()),
    version: versions.sort().at(-1) ?? currentTime(deps),
    actions: plans.flatMap(({ actions }) => actions),
  }
  deps.groupDeployments.add({
    ...plan,
    group,
    parts: new Map(changed.map((each) => [each.state.name, deploymentId(each)])),
    // Without parts it has ended, and cannot be cancelled.
    removed: Object.fromEntries(
      (changed.length > 0 ? removed : []).map(({ state, document }) => [state.name, document]),
    ),
  })
  return plan
}
