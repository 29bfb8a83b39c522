/**
 * Resource estimators decide how many allocated but idle resources to offer as revocable. A custom
 * estimator is a module whose default export is a `ResourceEstimator`.
 */
import type { Resource } from '../../../protocol/v1/resources.ts'
import { importDefault } from '../../../src/modules/find.ts'
import { quantitiesOf, type Resources, resources, subtract } from '../../../src/resources/index.ts'
import type { AgentOptions } from '../options.ts'
import type { AgentUsage } from './usage.ts'

/**
 * @example Half a processor, day and night:
 *     export default { name: 'half', estimate: () => [
 *       { name: 'cpus', type: 'SCALAR', scalar: { value: 0.5 }, revocable: {} }] }
 */
export interface ResourceEstimator {
  readonly name: string
  /** Revocable resources to offer in addition to those that revocable tasks already hold. */
  readonly estimate: (usage: AgentUsage) => readonly Resource[] | Promise<readonly Resource[]>
}

export const noopEstimator: ResourceEstimator = { name: 'noop', estimate: () => [] }

/** Always the same amount. */
export function fixedEstimator(list: readonly Resource[]): ResourceEstimator {
  const all = resources(list.map((resource) => ({ ...resource, revocable: {} })))
  return { name: 'fixed', estimate: ({ revocable }) => subtract(all, revocable) }
}

/** Smaller steps would only invalidate offers. */
const STEP_MILLIS = { cpus: 100, mem: 32_000 } as const

/**
 * Cpus and memory that tasks hold but the host does not use, minus `headroom`, a fraction of the
 * total (0 to 1). Resources that nobody holds are offered anyway, and count as used.
 */
export function usageEstimator(headroom: number): ResourceEstimator {
  return {
    name: 'usage',
    estimate({ host, total, allocated }) {
      if (host === undefined) return []
      const all = quantitiesOf(total)
      const held = quantitiesOf(allocated)
      const busy = { cpus: host.cpus * 1000, mem: host.memMb * 1000 }
      return (['cpus', 'mem'] as const).flatMap((name) => {
        const idle = (held.get(name) ?? 0) - busy[name] - headroom * (all.get(name) ?? 0)
        const millis = Math.floor(idle / STEP_MILLIS[name]) * STEP_MILLIS[name]
        return millis > 0 ? [revocable(name, millis / 1000)] : []
      })
    },
  }
}

function revocable(name: string, value: number): Resource {
  return { name, type: 'SCALAR', scalar: { value }, revocable: {} }
}

/**
 * The estimator named in the options: a built-in one, or the default export of a module.
 * @param given resources of `fixed`
 * @throws Error that describes the problem with the module
 */
export async function loadEstimator(
  { resource_estimator: name, oversubscription_headroom }: AgentOptions,
  given: Resources,
): Promise<ResourceEstimator> {
  if (name === 'noop') return noopEstimator
  if (name === 'fixed') return fixedEstimator(given)
  if (name === 'usage') return usageEstimator(oversubscription_headroom)
  const loaded = await importDefault(name)
  const { name: own, estimate } = (loaded ?? {}) as Partial<
    Record<keyof ResourceEstimator, unknown>
  >
  if (typeof own === 'string' && typeof estimate === 'function') return loaded as ResourceEstimator
  throw new Error(`the default export of ${name} must be {name, estimate}`)
}
