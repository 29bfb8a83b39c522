/**
 * The operator's settings for allocation, after options.ts has checked them and filled in the
 * defaults.
 */
import type { Minimum } from './bundles/bundle.ts'
import type { Policy, PreemptionCost } from './shares/policies.ts'

/** The operator's settings for allocation. */
export interface Settings {
  readonly policy: Policy
  /**
   * Time between two periodic runs over all agents. A filter lasts at least this long: with 1000, a
   * decline for 0.2 s keeps the resources from that framework for 1 s.
   */
  readonly allocationIntervalMs: number
  /** An offer must contain at least one of these minimums. Empty: any size will do. */
  readonly minAllocatable: readonly Minimum[]
  /** Agents with gpus are offered only to frameworks with the capability GPU_RESOURCES. */
  readonly filterGpuResources: boolean
  /** Resource names that do not count in shares. */
  readonly fairSharingExcluded: readonly string[]
  /**
   * The master's region. Agents elsewhere are offered only to frameworks with the capability
   * REGION_AWARE.
   */
  readonly region: string | undefined
  /**
   * Allocates as Mesos does: clients that wait are not preferred to idle clients, and freed or
   * declined resources wait for the next periodic run.
   */
  readonly exclusiveOffers: boolean
  /** The longest life of a nomination. 0: nominations are off. */
  readonly nominationTimeoutMs: number
  /** Absent: preemption is off. */
  readonly preemption?: PreemptionSettings
}

export interface PreemptionSettings {
  /** `guarantees` preempts only for unmet guarantees. `shares` also preempts for fair shares. */
  readonly mode: 'guarantees' | 'shares'
  /** Time between the inverse offer that warns a victim's framework, and the kill. */
  readonly graceMs: number
  /** What the end of a victim costs. Undefined: each task costs 1. */
  readonly cost: PreemptionCost | undefined
}
