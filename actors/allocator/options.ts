/**
 * The operator's options for allocation, with their checks and defaults. An option that Mesos has
 * too has Mesos' default. settings.ts has the checked form.
 */

import { MesetaError } from '../../protocol/errors.ts'
import { parseQuantities } from '../../src/resources/index.ts'
import type { Minimum, ResourceNames } from './bundles/bundle.ts'
import { minimumOf } from './eligibility/eligibility.ts'
import type { Settings } from './settings.ts'
import { drf, type Policy } from './shares/policies.ts'
import type { RecoveryOptions } from './state.ts'
import { NOMINATION_TIMEOUT_MS } from './tuning.ts'

export interface AllocationOptions {
  /** The order in which clients are served; see `loadPolicy`. Default: weighted dominant resource fairness. */
  readonly policy?: Policy
  /** Time between two periodic runs over all agents. Default 1000. */
  readonly allocationIntervalMs?: number
  /**
   * An offer must contain at least one of these sets of scalars: `;` means and, `|` means or. So
   * `cpus:1;mem:64|gpus:1` asks for 1 CPU with 64 MB, or for a GPU. Empty: no minimum. Default
   * `cpus:0.01|mem:32`.
   */
  readonly minAllocatableResources?: string
  /**
   * Agents with gpus are offered only to frameworks with the capability GPU_RESOURCES. Default
   * true.
   */
  readonly filterGpuResources?: boolean
  /** Resource names that do not count in shares. Default none. */
  readonly fairSharingExcludedResourceNames?: readonly string[]
  /**
   * After a failover with quotas, offers start when this fraction of the agents is back. Default
   * 0.8.
   */
  readonly recoveryFactor?: number
  /** Maximum duration of this pause. Default 10 minutes. */
  readonly recoveryTimeoutMs?: number
  /**
   * The master's region. Agents elsewhere are offered only to frameworks with the capability
   * REGION_AWARE.
   */
  readonly region?: string
  /** Allocates as Mesos does, for a master that lends no offers. Default false. */
  readonly exclusiveOffers?: boolean
  /** The longest life of a nomination. 0: nominations are off. Default 1 day. */
  readonly nominationTimeoutMs?: number
  /** Whether tasks are killed for unmet guarantees, or also for fair shares. Default `off`. */
  readonly preemption?: 'off' | 'guarantees' | 'shares'
  /** Time that frameworks have to give resources back. Default 30 s. */
  readonly preemptionGraceMs?: number
}

/**
 * Completes and checks the options.
 * @throws Error if an option is invalid
 */
export function settingsOf(options: AllocationOptions): (names: ResourceNames) => Settings {
  const intervalMs = options.allocationIntervalMs ?? 1000
  if (!(intervalMs > 0)) throw new Error(`allocationIntervalMs must be above 0, not ${intervalMs}`)
  const minimums = parseMinimums(options.minAllocatableResources ?? 'cpus:0.01|mem:32')
  const { policy = drf, preemption: mode = 'off', preemptionGraceMs: graceMs = 30_000 } = options
  if (!(graceMs >= 0)) throw new Error(`preemptionGraceMs must not be below 0, as ${graceMs} is`)
  const { nominationTimeoutMs = NOMINATION_TIMEOUT_MS } = options
  if (!(nominationTimeoutMs >= 0))
    throw new Error(`nominationTimeoutMs must not be below 0, as ${nominationTimeoutMs} is`)
  return (names) => ({
    policy,
    allocationIntervalMs: intervalMs,
    minAllocatable: minimums.map((quantities): Minimum => minimumOf(quantities, names)),
    filterGpuResources: options.filterGpuResources ?? true,
    fairSharingExcluded: options.fairSharingExcludedResourceNames ?? [],
    region: options.region,
    exclusiveOffers: options.exclusiveOffers ?? false,
    nominationTimeoutMs,
    ...(mode !== 'off' && { preemption: { mode, graceMs, cost: policy.preemptionCost } }),
  })
}

/**
 * Completes and checks the options of the pause after a failover.
 * @throws Error if an option is invalid
 */
export function recoveryOf(options: AllocationOptions): RecoveryOptions {
  const { recoveryFactor: factor = 0.8, recoveryTimeoutMs: timeoutMs = 600_000 } = options
  if (!(factor >= 0 && factor <= 1))
    throw new Error(`recoveryFactor must be from 0 to 1, not ${factor}`)
  if (!(timeoutMs >= 0))
    throw new Error(`recoveryTimeoutMs must not be below 0, as ${timeoutMs} is`)
  return { factor, timeoutMs }
}

function parseMinimums(text: string): Array<ReadonlyMap<string, number>> {
  return text
    .split('|')
    .filter((item) => item.trim() !== '')
    .map((item) => {
      const quantities = parseQuantities(item)
      if (quantities.ok) return quantities.value
      throw new MesetaError('USAGE', {
        problem: `min_allocatable_resources: ${quantities.error.message}`,
      })
    })
}
