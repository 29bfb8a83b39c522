/** The stored plan of a container (see isolator.ts). */
import type { Ports } from '../../src/runtime/index.ts'
import { type ContainerPaths, planPath } from './paths.ts'
import { readText } from './record.ts'

/** Names of isolators and their configurations, in order. Empty for a plain process. */
export type Plan = ReadonlyArray<readonly [isolator: string, config: unknown]>

/** The planned configuration of an isolator. */
export function isolatorConfig<Config>(plan: Plan, name: string): Config | undefined {
  return plan.find(([isolator]) => isolator === name)?.[1] as Config | undefined
}

/** The plan of a container that may have been started before the agent restarted. */
export async function readPlan(run: ContainerPaths, ports: Ports): Promise<Plan> {
  const text = await readText(planPath(run), ports)
  // If the plan is incomplete, no isolator has begun.
  return text.endsWith('\n') ? (JSON.parse(text) as Plan) : []
}
