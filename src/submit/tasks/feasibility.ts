/**
 * Which agents could run a task now, and what prevents the others: for `run --plan`, and for a
 * waiting `run`. The amounts come from the listings, the other reasons from the allocator.
 */

import type { OfferReason } from '../../../protocol/allocator.ts'
import { ExplainOffers, GetQuota, type OfferExplanation } from '../../../protocol/operator/index.ts'
import type { QuotaState } from '../../../protocol/v1/quota.ts'
import type { AgentState } from '../../../protocol/v1/state.ts'
import { CommandError } from '../../base/command-error.ts'
import { agentsOf } from '../../cluster/agents.ts'
import type { ClusterClient } from '../../cluster/connection.ts'
import { type VolumeEntry, volumesOf } from '../../cluster/reserved.ts'
import type { VolumeRequest } from '../../framework/index.ts'
import { isAllocatableTo, resources } from '../../resources/index.ts'
import { amountText } from '../../terminal/amounts.ts'
import { isHostVolume, portsOf } from './container.ts'
import { featuresWanted, missingFeature } from './features.ts'
import { frameworkOf } from './framework.ts'
import type { RunOptions } from './options.ts'
import { checkFit, type Verdict } from './plan.ts'

/** What decides where a task of `run` can be placed. */
export type PlacementOptions = Pick<
  RunOptions,
  | 'image'
  | 'publish'
  | 'net'
  | 'limit'
  | 'cpus'
  | 'mem'
  | 'disk'
  | 'gpus'
  | 'volume'
  | 'attribute'
  | 'role'
  | 'user'
  | 'revocable'
>

/** The state of the cluster. */
export interface ClusterSnapshot {
  readonly agents: readonly AgentState[]
  readonly quotas: readonly QuotaState[]
  readonly explanations: readonly OfferExplanation[]
}

/** @throws CommandError INVALID_FRAMEWORK for an invalid role */
export async function readClusterSnapshot(
  client: ClusterClient,
  placement: PlacementOptions,
): Promise<ClusterSnapshot> {
  const framework_info = frameworkOf(placement, 'plan')
  const [agents, { get_quota }, { explain_offers }] = await Promise.all([
    agentsOf(client),
    client.master(GetQuota),
    client.master(ExplainOffers, { explain_offers: { framework_info } }),
  ])
  const { configs: quotas } = get_quota.status
  return { agents, quotas, explanations: explain_offers.explanations }
}

/** Reasons that the amounts on an agent explain better, or that are temporary. */
const passing: ReadonlySet<OfferReason> = new Set<OfferReason>([
  'HELD',
  'OFFERABLE',
  'NOT_NEXT',
  'NOTHING_FREE',
  'RESERVED',
  'QUOTA_LIMIT',
  'BELOW_MINIMUM',
  'CLAIMED',
])

/** One result for each agent. */
export function feasibility(
  { agents, quotas, explanations }: ClusterSnapshot,
  placement: PlacementOptions,
): Verdict[] {
  const { cpus, mem, disk, gpus, revocable, attribute: attributes, role } = placement
  const request = { cpus, mem, disk, gpus, revocable }
  const volumes = volumesOf(agents)
  const features = featuresWanted(placement)
  const quota = quotaRoom(quotas, placement)
  const bars = new Map(
    explanations
      .filter(({ reason }) => !passing.has(reason))
      .map(({ agent_id, message }) => [agent_id.value, message] as const),
  )
  return agents.map((agent) => {
    const verdict = checkFit(seenBy(agent, role), { request, attributes })
    const bar = bars.get(verdict.agentId)
    const lack = missingFeature(agent, features)
    const lacks = [
      ...(bar === undefined ? [] : [bar]),
      ...(lack === undefined ? [] : [lack]),
      ...portLacks(agent, placement),
      ...verdict.lacks.filter((lack) => bar === undefined || lack !== 'the agent is not active'),
      ...volumesWanted(placement).flatMap(({ id }) =>
        volumeProblem(volumes, verdict.agentId, id, role),
      ),
      ...quota.lacks,
    ]
    // A volume is in one place, and most have one user at a time.
    const most = volumesWanted(placement).length > 0 ? 1 : quota.fits
    return { ...verdict, lacks, fits: lacks.length > 0 ? 0 : Math.min(verdict.fits, most) }
  })
}

/** `db:data`: the volume db, mounted at data. */
export function volumesWanted({ volume }: Pick<PlacementOptions, 'volume'>): VolumeRequest[] {
  const persistent = volume.filter((text) => !isHostVolume(text))
  return persistent.map((text) => {
    const [id = '', path, mode] = text.split(':')
    return { id, ...(path !== undefined && { path }), ...(mode === 'ro' && { readOnly: true }) }
  })
}

/**
 * Waiting does not create a volume.
 * @throws CommandError NOT_FOUND if no agent has it for the role, and none is expected that may
 */
export function requireVolumes(
  { agents, awaited }: { agents: readonly AgentState[]; awaited: number },
  placement: PlacementOptions,
): void {
  if (awaited > 0) return
  const volumes = volumesOf(agents)
  for (const { id } of volumesWanted(placement)) {
    const named = volumes.filter((volume) => volume.id === id)
    if (named.some(({ resource }) => isAllocatableTo(resource, placement.role))) continue
    const [other] = named
    throw new CommandError(
      'NOT_FOUND',
      `role ${placement.role} has no volume ${id}`,
      other === undefined
        ? 'To list volumes: meseta volume ls'
        : `Role ${other.role} has one: add --role ${other.role}`,
    )
  }
}

/** The agent without its volumes and without resources reserved for other roles. */
function seenBy(agent: AgentState, role: string): AgentState {
  const plain = (list: AgentState['total_resources']) =>
    resources(list ?? []).filter(
      (resource) => resource.disk === undefined && isAllocatableTo(resource, role),
    )
  return {
    ...agent,
    total_resources: plain(agent.total_resources),
    allocated_resources: plain(agent.allocated_resources),
    offered_resources: plain(agent.offered_resources),
  }
}

function volumeProblem(
  volumes: readonly VolumeEntry[],
  agentId: string,
  id: string,
  role: string,
): string[] {
  const here = volumes.filter(
    ({ agent, id: each }) => each === id && agent.agent_info.id?.value === agentId,
  )
  const own = here.find(({ resource }) => isAllocatableTo(resource, role))
  if (own !== undefined) {
    const busy = own.used && own.resource.shared === undefined
    return busy ? [`volume: ${id} is in use`] : []
  }
  return [
    `volume: ${here.length > 0 ? `${id} belongs to role ${here[0]?.role}` : `${id} does not exist`}`,
  ]
}

/** Requested host ports that the agent does not have free. */
function portLacks({ total_resources = [] }: AgentState, placement: PlacementOptions): string[] {
  const ranges = total_resources.flatMap(({ name, ranges }) =>
    name === 'ports' ? (ranges?.range ?? []) : [],
  )
  const offered = ranges.map(({ begin, end }) => `${begin}-${end}`).join(', ') || 'none'
  return portsOf(placement).flatMap(({ host }) =>
    host === undefined || ranges.some(({ begin, end }) => begin <= host && host <= end)
      ? []
      : [`port ${host}: the agent offers ${offered}`],
  )
}

/** How many such tasks fit into the limits of the role and its parents. */
function quotaRoom(quotas: readonly QuotaState[], placement: PlacementOptions) {
  const lacks: string[] = []
  let fits = Number.POSITIVE_INFINITY
  for (const { role, limits = {}, consumed = {} } of quotas) {
    if (role !== placement.role && !placement.role.startsWith(`${role}/`)) continue
    for (const name of ['cpus', 'mem', 'disk'] as const) {
      const limit = limits[name]?.value
      const wanted = placement[name]
      if (limit === undefined || wanted === 0) continue
      const left = Math.max(0, limit - (consumed[name]?.value ?? 0))
      // Both are in thousandths.
      fits = Math.min(fits, Math.floor(Math.round(left * 1000) / Math.round(wanted * 1000)))
      if (fits > 0) continue
      const text = (amount: number) => amountText(name, amount * 1000)
      const unit = name === 'cpus' ? 'cpus' : `of ${name}`
      lacks.push(
        `quota: wants ${text(wanted)} ${unit}, role ${role} has ${text(left)} of ${text(limit)} left`,
      )
    }
  }
  return { lacks, fits }
}
