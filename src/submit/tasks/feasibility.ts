/**
 * Which agents could run a task now, and what prevents the others: for `run --plan`, and for a
 * waiting `run`. The amounts come from the listings, the other reasons from the allocator.
 */

import type { OfferReason } from '../../../protocol/allocator/offer-reasons.ts'
import { ExplainOffers, GetQuota, type OfferExplanation } from '../../../protocol/operator/index.ts'
import type { QuotaState } from '../../../protocol/v1/quota.ts'
import type { AgentState } from '../../../protocol/v1/state.ts'
import { CommandError } from '../../base/command-error.ts'
import { defined } from '../../base/defined.ts'
import { agentsOf } from '../../cluster/agents.ts'
import type { ClusterClient } from '../../cluster/connection.ts'
import { type VolumeEntry, volumesOf } from '../../cluster/reserved.ts'
import type { VolumeRequest } from '../../framework/index.ts'
import { isAllocatableTo } from '../../resources/index.ts'
import { amountText } from '../../terminal/amounts.ts'
import { attributeOf, hasAttribute } from '../../workloads/fit/attributes.ts'
import { type Feature, missingFeature } from '../../workloads/fit/features.ts'
import { type Obstacle, obstacleText } from '../../workloads/fit/obstacles.ts'
import { vacancyOn } from '../../workloads/fit/vacancy.ts'
import { isHostVolume, portsOf } from './container.ts'
import { frameworkOf } from './framework.ts'
import type { RunOptions } from './options.ts'

/** What decides where a task of `run` can be placed. */
export interface PlacementOptions
  extends Pick<RunOptions, 'cpus' | 'mem' | 'disk' | 'gpus' | 'revocable' | 'role' | 'user'>,
    Pick<RunOptions, 'publish' | 'net' | 'volume' | 'attribute'> {
  readonly features?: readonly Feature[]
}

/** The result for one agent. */
export interface Verdict {
  readonly agentId: string
  readonly hostname: string
  /** How many such tasks it could run at the same time. */
  readonly fits: number
  /** One sentence for each requirement that the agent does not meet. Empty if it meets all. */
  readonly lacks: readonly string[]
  /** For each of `lacks`, a key that stays the same while only amounts change. */
  readonly causes: readonly string[]
}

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
  const { role } = placement
  const ports = portsOf(placement).map(({ host = 0 }) => host)
  const volumes = volumesOf(agents)
  const quota = quotaRoom(quotas, placement)
  const bars = new Map(
    explanations
      .filter(({ reason }) => !passing.has(reason))
      .map(({ agent_id, message }) => [agent_id.value, message] as const),
  )
  return agents.map((agent) => {
    const { id: { value: agentId } = { value: '' }, hostname } = agent.agent_info
    const { count, obstacles } = vacancyOn(agent, { ...placement, ports })
    const bar = bars.get(agentId) ?? (agent.active ? undefined : 'the agent is not active')
    const ofVolumes = volumesWanted(placement).flatMap(({ id }) =>
      volumeProblem(volumes, agentId, id, role),
    )
    const all = [
      ...(bar === undefined ? [] : [{ cause: bar, text: bar }]),
      ...[...obstacles, ...mismatchesOf(agent, placement)].map((each) => ({
        cause: each.kind === 'amounts' ? each.shortages[0]!.name : each.kind,
        text: obstacleText(each),
      })),
      ...ofVolumes.map((text) => ({ cause: 'volume', text })),
      ...quota.lacks.map((text) => ({ cause: 'quota', text })),
    ]
    const lacks = all.map(({ text }) => text)
    const causes = all.map(({ cause }) => cause)
    // A volume is in one place, and most have one user at a time.
    const most = volumesWanted(placement).length > 0 ? 1 : quota.fits
    return { agentId, hostname, fits: lacks.length > 0 ? 0 : Math.min(count, most), lacks, causes }
  })
}

function mismatchesOf(
  { agent_info }: AgentState,
  { features = [], attribute }: PlacementOptions,
): Obstacle[] {
  const attributes = attribute
    .filter((text) => !hasAttribute(agent_info, text))
    .map((text): Obstacle => {
      const [name = '', ...wanted] = text.split(':')
      const value = attributeOf(agent_info, name)
      return { kind: 'attribute', name, wanted: wanted.join(':'), value }
    })
  return [missingFeature(agent_info, features) ?? [], attributes].flat()
}

/** `db:data`: the volume db, mounted at data. */
export function volumesWanted({ volume }: Pick<PlacementOptions, 'volume'>): VolumeRequest[] {
  const persistent = volume.filter((text) => !isHostVolume(text))
  return persistent.map((text) => {
    const [id = '', path, mode] = text.split(':')
    return { ...defined({ id, path }), ...(mode?.toLowerCase() === 'ro' && { readOnly: true }) }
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
