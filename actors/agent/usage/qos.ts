/**
 * QoS controllers decide which executors on revocable resources must end, so that others get their
 * resources back. A custom controller is a module whose default export is a `QosController`.
 */
import { importDefault } from '../../../src/modules/find.ts'
import { isRevocable, quantitiesOf } from '../../../src/resources/index.ts'
import type { AgentOptions } from '../options.ts'
import type { AgentUsage, ExecutorUsage } from './usage.ts'

/**
 * @example No revocable work on Sundays:
 *     export default { name: 'sunday', corrections: ({ executors }) =>
 *       new Date().getDay() === 0 ? executors.filter((e) => e.resources.some((r) => r.revocable)) : [] }
 */
export interface QosController {
  readonly name: string
  /** Executors to kill. Ignored if the executor has a new container by then. */
  readonly corrections: (
    usage: AgentUsage,
  ) => readonly Correction[] | Promise<readonly Correction[]>
}

export type Correction = Pick<ExecutorUsage, 'framework_id' | 'executor_id'> &
  Partial<Pick<ExecutorUsage, 'container_id'>>

export const noopController: QosController = { name: 'noop', corrections: () => [] }

/**
 * While the host uses more than `threshold` (0 to 1) of the agent's cpus or memory, ends the
 * youngest executor with revocable resources, one at each check.
 */
export function usageController(threshold: number): QosController {
  return {
    name: 'usage',
    corrections({ host, total, executors }) {
      if (host === undefined) return []
      const all = quantitiesOf(total)
      const tight =
        host.cpus * 1000 > threshold * (all.get('cpus') ?? 0) ||
        host.memMb * 1000 > threshold * (all.get('mem') ?? 0)
      const youngest = executors.findLast(({ resources }) => resources.some(isRevocable))
      return tight && youngest !== undefined ? [youngest] : []
    },
  }
}

/**
 * The controller named in the options: a built-in one, or the default export of a module.
 * @throws Error that describes the problem with the module
 */
export async function loadController({
  qos_controller: name,
  qos_threshold,
}: AgentOptions): Promise<QosController> {
  if (name === 'noop') return noopController
  if (name === 'usage') return usageController(qos_threshold)
  const loaded = await importDefault(name)
  const { name: own, corrections } = (loaded ?? {}) as Partial<Record<keyof QosController, unknown>>
  if (typeof own === 'string' && typeof corrections === 'function') return loaded as QosController
  throw new Error(`the default export of ${name} must be {name, corrections}`)
}
