/**
 * A policy determines the order in which siblings are offered resources. Siblings are the top-level
 * roles, the subroles of one role, or the frameworks of one role. A policy may also say what it
 * costs to preempt a task. A custom policy is a module whose default export is a `Policy`.
 */
import { MesetaError } from '../../../protocol/errors.ts'
import { importDefault } from '../../../src/modules/find.ts'

/** What a preemption could kill: a command task, an executor with all of its tasks, or a gang. */
interface Victim {
  readonly framework: { readonly id: string; readonly name: string }
  readonly role: string
  readonly hostname: string
  readonly tasks: ReadonlyArray<{
    readonly id: string
    readonly name: string
    readonly labels: Readonly<Record<string, string>>
  }>
  /** Amounts by name, such as `{ cpus: 2, mem: 512 }`. */
  readonly resources: Readonly<Record<string, number>>
  /** Time since the victim's oldest task started. */
  readonly seconds: number
}

/** What the end of a victim costs, above 0. A victim that costs Infinity is never killed. */
export type PreemptionCost = (victim: Victim) => number

interface NamedPolicy {
  readonly name: string
  /** The victims with the lowest total cost are chosen. Default: the number of tasks. */
  readonly preemptionCost?: PreemptionCost
}

/**
 * The lowest rank comes first. Ties are broken by the lower `tie`, then by fewer allocations, then
 * by name.
 *
 * @example Weighted fair sharing that ignores small differences:
 *     export default { name: 'coarse', order: 'ranked',
 *       rank: (share, weight) => Math.floor((share / weight) * 10) }
 */
interface RankedPolicy extends NamedPolicy {
  readonly order: 'ranked'
  /**
   * `share` is the dominant share: the largest fraction of any resource of the cluster that the
   * node and its descendants hold. `weight` is the configured weight, above 0. The result must
   * depend on nothing else and must not decrease when the share increases.
   */
  readonly rank: (share: number, weight: number) => number
  /** Like `rank`, for nodes of equal rank. */
  readonly tie?: (share: number, weight: number) => number
}

/** The order is drawn for each agent, with probabilities proportional to the weights. */
interface DrawnPolicy extends NamedPolicy {
  readonly order: 'drawn'
}

export type Policy = RankedPolicy | DrawnPolicy

/**
 * Weighted dominant resource fairness (Ghodsi et al., NSDI 2011). A role with 30 % of the CPUs and
 * 10 % of the memory has a share of 0.3. At weight 2 its rank is 0.15, so it is served before a
 * role with a share of 0.2 at weight 1.
 */
export const drf: Policy = { name: 'drf', order: 'ranked', rank: (share, weight) => share / weight }

/** The larger weight is always served first. Equal weights follow dominant resource fairness. */
export const priority: Policy = {
  name: 'priority',
  order: 'ranked',
  rank: (_share, weight) => -weight,
  tie: (share) => share,
}

export const random: Policy = { name: 'random', order: 'drawn' }

const builtIn: ReadonlyMap<string, Policy> = new Map(
  [drf, priority, random].map((policy) => [policy.name, policy]),
)

/**
 * The policy called `name`, or the default export of the module with that path, URL or package name.
 * @throws MesetaError USAGE if the module is invalid
 */
export async function loadPolicy(name: string): Promise<Policy> {
  const known = builtIn.get(name)
  if (known !== undefined) return known
  const imported = await importDefault(name).catch((cause: Error) => {
    throw wrong(name, cause.message, { cause })
  })
  const loaded = withDefaultOrder(imported)
  if (!isPolicy(loaded)) {
    throw wrong(
      name,
      "the default export must be {name, order: 'ranked', rank} or {name, order: 'drawn'}, or have a function preemptionCost",
    )
  }
  return loaded
}

/** A module that has only `preemptionCost` orders the siblings by `drf`. */
function withDefaultOrder(loaded: unknown): unknown {
  if (typeof loaded !== 'object' || loaded === null) return loaded
  return 'preemptionCost' in loaded && !('order' in loaded) ? { ...drf, ...loaded } : loaded
}

function wrong(name: string, why: string, options?: ErrorOptions): MesetaError {
  return new MesetaError('USAGE', { problem: `allocator policy '${name}': ${why}` }, options)
}

function isPolicy(value: unknown): value is Policy {
  if (typeof value !== 'object' || value === null) return false
  const { name, order, rank, tie, preemptionCost } = value as Partial<
    Record<keyof RankedPolicy, unknown>
  >
  if (typeof name !== 'string') return false
  if (preemptionCost !== undefined && typeof preemptionCost !== 'function') return false
  if (order === 'drawn') return true
  const ties = tie === undefined || typeof tie === 'function'
  return order === 'ranked' && typeof rank === 'function' && ties
}
