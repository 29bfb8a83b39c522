/**
 * Says which resources a framework may be offered at all. Three things restrict that:
 * - capabilities, which a framework declares to opt in to GPUs, other regions, revocable resources,
 *   shared volumes and refined reservations,
 * - reservations, which are only for their role and its subroles,
 * - the minimum size of an offer.
 */

import type { AgentCapabilityType } from '../../../protocol/v1/agent.ts'
import type { FrameworkCapabilityType, OfferFilters } from '../../../protocol/v1/framework.ts'
import {
  filter,
  hasRefinedReservations,
  isAllocatableTo,
  isHierarchical,
  isReserved,
  isRevocable,
  isShared,
  isUnreserved,
  toMillis,
} from '../../../src/resources/index.ts'
import {
  type Bundle,
  bundleOf,
  type Minimum,
  type ResourceNames,
  Trait,
} from '../bundles/bundle.ts'
import type { Agent, AgentProfile, Client } from '../model.ts'
import type { Settings } from '../settings.ts'

/**
 * Capabilities of frameworks that affect offers, as bits. The first three have the bits of the
 * corresponding traits of a bundle, so one AND finds the resources that a framework must not see.
 */
const Capability = {
  REVOCABLE_RESOURCES: Trait.REVOCABLE,
  SHARED_RESOURCES: Trait.SHARED,
  RESERVATION_REFINEMENT: Trait.REFINED,
  GPU_RESOURCES: 16,
  REGION_AWARE: 32,
  MULTI_ROLE: 64,
} as const

const capabilityBits: Readonly<Record<string, number>> = Capability

/** Traits of resources that are offered only to frameworks with the capability of the same bit. */
const OPT_IN = Trait.REVOCABLE | Trait.SHARED | Trait.REFINED

export function capabilityMask(capabilities: readonly FrameworkCapabilityType[]): number {
  let mask = 0
  for (const capability of capabilities) mask |= capabilityBits[capability] ?? 0
  return mask
}

/** Most agents share this profile, which saves a run a cache miss for each agent. */
const PLAIN: AgentProfile = { needs: 0, bars: 0, flatRolesOnly: false }

/**
 * What the agent requires of frameworks. An agent with 1 GPU and 64 CPUs is offered only to
 * frameworks with GPU_RESOURCES, so that other tasks do not use up the CPUs that the GPU needs.
 */
export function profileOf(
  { domain, capabilities }: Pick<Agent, 'domain' | 'capabilities'>,
  total: Bundle,
  settings: Settings,
): AgentProfile {
  const region = domain?.fault_domain?.region.name
  const hasGpus = total.resources.some((resource) => resource.name === 'gpus')
  const remote = region !== undefined && settings.region !== undefined && region !== settings.region
  const knows = (capability: AgentCapabilityType) => capabilities?.includes(capability) ?? true
  const profile = {
    needs:
      (hasGpus && settings.filterGpuResources ? Capability.GPU_RESOURCES : 0) |
      (remote ? Capability.REGION_AWARE : 0),
    bars: knows('MULTI_ROLE') ? 0 : Capability.MULTI_ROLE,
    flatRolesOnly: !knows('HIERARCHICAL_ROLE'),
  }
  return profile.needs === 0 && profile.bars === 0 && !profile.flatRolesOnly ? PLAIN : profile
}

export function minimumOf(quantities: Iterable<readonly [string, number]>, names: ResourceNames) {
  return [...quantities].map(([name, millis]) => [names.number(name), millis] as const)
}

/** A framework's own minimums for a role; undefined if it has none. */
export function minimumsOf(
  filters: OfferFilters | undefined,
  names: ResourceNames,
): readonly Minimum[] | undefined {
  const list = filters?.min_allocatable_resources
  if (list === undefined) return undefined
  return (list.quantities ?? []).map(({ quantities = {} }) =>
    minimumOf(
      Object.entries(quantities).map(([name, { value }]) => [name, toMillis(value)] as const),
      names,
    ),
  )
}

/**
 * Whether the framework has all capabilities that the agent requires, and none that the agent bars.
 */
export function suits({ profile: { needs, bars } }: Agent, { framework }: Client): boolean {
  const { capabilities } = framework
  return (needs & ~capabilities) === 0 && (bars & capabilities) === 0
}

/**
 * Describes a capability that prevents offers of the agent to the framework; undefined if there is
 * none.
 */
export function missingCapability(agent: Agent, client: Client): string | undefined {
  const { needs, bars, flatRolesOnly } = agent.profile
  const { capabilities } = client.framework
  for (const [name, bit] of Object.entries(Capability)) {
    if ((needs & bit & ~capabilities) !== 0)
      return `the agent requires frameworks with the capability ${name}`
    if ((bars & bit & capabilities) !== 0)
      return `the framework has the capability ${name}, which the agent does not support`
  }
  return flatRolesOnly && isHierarchical(client.role)
    ? 'the agent does not support hierarchical roles'
    : undefined
}

/**
 * The resources that a role may use. Role `eng/web` may use unreserved resources, its own
 * reservations, and the reservations of `eng`. An allocation for a guarantee (`toGuarantee`) leaves
 * out the reservations of `eng`.
 */
export function usableByRole(
  left: Bundle,
  role: string,
  toGuarantee: boolean,
  names: ResourceNames,
): Bundle {
  if ((left.traits & Trait.RESERVED) === 0) return left
  const allowed = filter(left.resources, (resource) =>
    toGuarantee
      ? isUnreserved(resource) || isReserved(resource, role)
      : isAllocatableTo(resource, role),
  )
  return allowed.length === left.resources.length ? left : bundleOf(allowed, names)
}

/** The bundle without resources that the framework has not opted in to. */
export function stripIncapableResources(
  { framework }: Client,
  bundle: Bundle,
  names: ResourceNames,
): Bundle {
  const hidden = bundle.traits & OPT_IN & ~framework.capabilities
  if (hidden === 0) return bundle
  const shown = filter(
    bundle.resources,
    (resource) =>
      !(
        ((hidden & Trait.REVOCABLE) !== 0 && isRevocable(resource)) ||
        ((hidden & Trait.SHARED) !== 0 && isShared(resource)) ||
        ((hidden & Trait.REFINED) !== 0 && hasRefinedReservations(resource))
      ),
  )
  return bundleOf(shown, names)
}

/** The part of a bundle that the client can be offered. */
export function usableBy(client: Client, bundle: Bundle, names: ResourceNames): Bundle {
  return stripIncapableResources(client, usableByRole(bundle, client.role, false, names), names)
}

/**
 * Whether the bundle reaches one of the minimums. With `cpus:0.01|mem:32`, a bundle of 64 MB
 * without CPUs does. Without minimums, any bundle does that is not empty.
 */
export function isAllocatable(bundle: Bundle, minimums: readonly Minimum[]): boolean {
  return minimums.length === 0 ? bundle.resources.length > 0 : reachesAny(bundle.millis, minimums)
}

/** Whether amounts, indexed by the number of the resource name, reach one of the minimums. */
export function reachesAny(amounts: Float64Array, minimums: readonly Minimum[]): boolean {
  for (const minimum of minimums) if (reaches(amounts, minimum)) return true
  return false
}

function reaches(amounts: Float64Array, minimum: Minimum): boolean {
  for (const [number, millis] of minimum) {
    if ((amounts[number] ?? 0) < millis) return false
  }
  return true
}
