/** The shared network of a task group. An empty container holds it while the group lives. */
import type { ContainerInfo } from '../../protocol/v1/container.ts'
import type { Ports } from '../../src/runtime/index.ts'
import type { Means } from './host/support.ts'
import type { Wants } from './isolator.ts'
import { hasNetwork } from './isolators/network.ts'
import { setupPath } from './paths.ts'
import { planOf, prepare, problemOf, readPlan, undo } from './pipeline.ts'
import type { Run } from './run.ts'

/**
 * The container with the network.
 * @param run of the group
 */
export function networkOwner(run: Run): Run {
  return { sandbox: run.sandbox, control: `${setupPath(run)}/shared` }
}

function wantsOf({ type, network_infos }: ContainerInfo): Wants {
  const container = { type, ...(network_infos !== undefined && { network_infos }) }
  return { command: undefined, container, resources: [] }
}

/** What this agent cannot do for it. */
export function sharedNetworkProblem(container: ContainerInfo, means: Means): string | undefined {
  return problemOf(wantsOf(container), means)
}

/** Creates it, unless it exists from before the agent restarted. */
export async function makeSharedNetwork(
  owner: Run,
  container: ContainerInfo,
  means: Means,
  ports: Ports,
  signal: AbortSignal,
): Promise<void> {
  if (await hasNetwork(owner, ports)) return
  // It was not completed.
  await undo(await readPlan(owner, ports), owner, ports)
  const wants = wantsOf(container)
  const plan = planOf(wants, means, owner)
  if (!plan.ok) throw new Error(plan.error)
  const user = { ids: undefined, variables: {} }
  await prepare(plan.value, { run: owner, wants, user, means, ports, signal })
}
