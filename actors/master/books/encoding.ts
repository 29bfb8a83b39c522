/**
 * Encodes offers. Most parts of an offer are repeated. The agent's part is encoded when the agent
 * enters the books, and resources once for each list of the allocator. The parts are then spliced
 * (protocol/encoding/splice.ts).
 */
import type { Share } from '../../../protocol/allocator/index.ts'
import { encode } from '../../../protocol/encoding/codec.ts'
import { encodeFields, type Fields, field, Splicer } from '../../../protocol/encoding/splice.ts'
import type {
  AgentPart,
  AllocationPart,
  CompactOffers,
} from '../../../protocol/scheduler/compact-offers.ts'
import type { EventOf } from '../../../protocol/scheduler/index.ts'
import { seriesEncoder } from '../../../protocol/series/index.ts'
import { featuresInOffer } from '../../../protocol/v1/agent.ts'
import type {
  AgentInfo,
  FrameworkInfo,
  Offer as OfferDocument,
  Resource,
  Unavailability,
} from '../../../protocol/v1/index.ts'
import { type Resources, toWire } from '../../../src/resources/index.ts'
import { Slab } from './slab.ts'
import type { Agent, CompactBatch, Framework, MasterState, Offer, OfferBatch } from './state.ts'

const encodeOffer = seriesEncoder()

/** The fields of an offer that depend only on its agent. */
export function encodeAgentPart(
  info: AgentInfo,
  unavailability: Unavailability | undefined,
): Fields {
  const { count, bytes } = encodeFields(agentPart(info, unavailability))
  // Copied, because a view would keep the whole buffer of the encoder as long as the agent.
  return { count, bytes: agentParts.keep(bytes) }
}

const agentParts = new Slab()

export function agentPart(
  { id, hostname, attributes, domain, features }: AgentInfo,
  unavailability: Unavailability | undefined,
) {
  return {
    agent_id: id!,
    hostname,
    ...(attributes !== undefined && { attributes }),
    ...(domain !== undefined && { domain }),
    ...featuresInOffer(features),
    ...(unavailability !== undefined && { unavailability }),
  }
}

/** The same with the framework's executors. */
function agentPartFor({ id }: Framework, agent: Agent): AgentPart {
  const part: AgentPart = agentPart(agent.info, agent.unavailability)
  const executors = agent.executors.get(id)
  if (executors !== undefined) part.executor_ids = [...executors.keys()].map((value) => ({ value }))
  return part
}

/** The fields of an offer that depend only on its share, in the format for the framework. */
export function allocationPart(framework: Framework, { role, resources }: Share): AllocationPart {
  return {
    resources: offeredResources(framework, role, resources),
    ...(framework.capabilities.has('MULTI_ROLE') && { allocation_info: { role } }),
  }
}

/** An offer in the format for its framework. */
export function offerDocument(offer: Omit<Offer, 'serial' | 'createdMs'>): OfferDocument {
  const { id, framework, agent, share } = offer
  const { executor_ids, ...ofAgent } = agentPartFor(framework, agent)
  return {
    id: { value: id },
    framework_id: { value: framework.id },
    ...ofAgent,
    ...allocationPart(framework, share),
    ...(executor_ids && { executor_ids }),
  }
}

/** An OFFERS event from documents, in any format. */
export function encodeEvent(
  { epoch }: MasterState,
  { streamId, format }: Framework,
  offers: EventOf<'OFFERS'>['offers'],
): Uint8Array {
  return encodeOffer({ type: 'OFFERS', epoch, stream_id: streamId, offers }, format)
}

/** Whether the framework can read the encoded part of the agent, which has times as integers. */
export function canSplice({ format }: Framework, agent: Agent): boolean {
  return format === 'msgpack' || (format !== 'json' && agent.unavailability === undefined)
}

/** An OFFERS event with compact offers. A new subscription gets every agent once, so agents are spliced here too. */
export function encodeCompactOffers(
  state: MasterState,
  framework: Framework,
  { sequence, id_prefix, first, agents, allocations, changes }: CompactBatch,
): Uint8Array {
  const compact: CompactOffers = { sequence, id_prefix, first, agents, allocations }
  if (changes.length === 0) return encodeEvent(state, framework, { compact })
  if (!changes.every(({ agent }) => agent !== undefined && canSplice(framework, agent))) {
    compact.changes = changes.map(({ index, agent, allocation }) => ({
      index,
      ...(agent && { agent: agentPartFor(framework, agent) }),
      ...(allocation && { allocation }),
    }))
    return encodeEvent(state, framework, { compact })
  }
  compact.changes = []
  const splicer = new Splicer()
  // Without the last byte, which is the empty list of changes.
  splicer.put(encodeEvent(state, framework, { compact }).subarray(0, -1))
  splicer.array(changes.length)
  for (const { index, agent, allocation } of changes) {
    splicer.map(allocation ? 3 : 2)
    splicer.text('index')
    splicer.short(index)
    const running = executorIds(agent!, framework)
    splicer.text('agent')
    splicer.map(agent!.encoded.count + running.count)
    splicer.put(agent!.encoded.bytes)
    if (running.count > 0) splicer.put(running.bytes)
    if (allocation === undefined) continue
    splicer.text('allocation')
    splicer.put(encodeOffer(allocation))
  }
  return splicer.end()
}

/** An OFFERS event with whole offers in MessagePack. */
export function encodeOffers(
  state: MasterState,
  { framework, agents, shares }: OfferBatch,
): Uint8Array {
  const { head, idPrefix, roles } = layoutOf(state, framework)
  const first = state.offers.nextSerial
  const splicer = new Splicer()
  splicer.put(head)
  splicer.array(shares.length)
  let last: Share | undefined
  let fields!: Fields
  let resources!: Fields
  for (let index = 0; index < shares.length; index++) {
    const agent = agents[index]!
    const share = shares[index]!
    if (share.role !== last?.role || share.resources !== last.resources) {
      const rolePart = roles.get(share.role) ?? encodeRolePart(framework, share.role)
      roles.set(share.role, rolePart)
      fields = rolePart.fields
      resources = encodedResources(framework, share, rolePart.variant)
    }
    last = share
    const running = executorIds(agent, framework)
    splicer.map(fields.count + running.count + agent.encoded.count + resources.count)
    splicer.put(fields.bytes)
    splicer.numbered(idPrefix, first + index)
    if (running.count > 0) splicer.put(running.bytes)
    splicer.put(agent.encoded.bytes)
    splicer.put(resources.bytes)
  }
  return splicer.end()
}

/** The parts of events that stay the same until a framework subscribes again or is updated. */
interface Layout {
  readonly streamId: string
  readonly info: FrameworkInfo
  /** The event up to its list of offers. */
  readonly head: Uint8Array
  readonly idPrefix: Uint8Array
  readonly roles: Map<string, RolePart>
}

/** What depends only on the framework and the role. */
interface RolePart {
  /** They end with `id: { value:`, so the text of the id must follow. */
  readonly fields: Fields
  readonly variant: string
}

const layouts = new WeakMap<Framework, Layout>()

function layoutOf({ epoch, offers }: MasterState, framework: Framework): Layout {
  const { streamId, info } = framework
  const known = layouts.get(framework)
  if (known?.streamId === streamId && known.info === info) return known
  const empty = encode({ type: 'OFFERS', epoch, stream_id: streamId, offers: { offers: null } })
  const idPrefix = new TextEncoder().encode(offers.prefix)
  const layout = { streamId, info, head: withoutLastValue(empty), idPrefix, roles: new Map() }
  layouts.set(framework, layout)
  return layout
}

function encodeRolePart(framework: Framework, role: string): RolePart {
  const { count, bytes } = encodeFields({
    framework_id: { value: framework.id },
    ...(framework.capabilities.has('MULTI_ROLE') && { allocation_info: { role } }),
    id: { value: null },
  })
  return { fields: { count, bytes: withoutLastValue(bytes) }, variant: variantOf(framework, role) }
}

/** A copy without the `null` or the empty list at the end, which takes one byte. */
function withoutLastValue(bytes: Uint8Array): Uint8Array {
  return new Uint8Array(bytes.subarray(0, -1))
}

const noFields = encodeFields({})

function executorIds(agent: Agent, { id }: Framework): Fields {
  const executors = agent.executors.size === 0 ? undefined : agent.executors.get(id)
  if (executors === undefined) return noFields
  return encodeFields({ executor_ids: [...executors.keys()].map((value) => ({ value })) })
}

/** Number of cached encodings of one list. Usually there is one for each role. */
const VARIANTS_MAX = 4096

/** Returns a function that encodes the resources of a share once for each `variantOf`. */
export function resourceEncoder<Encoded>(
  write: (resources: Resource[]) => Encoded,
): (framework: Framework, share: Share, variant: string) => Encoded {
  const encodings = new WeakMap<readonly Resource[], Map<string, Encoded>>()
  return (framework, { role, resources }, variant) => {
    let known = encodings.get(resources)
    if (known === undefined) {
      known = new Map()
      encodings.set(resources, known)
    }
    let encoded = known.get(variant)
    if (encoded === undefined) {
      if (known.size >= VARIANTS_MAX) known.clear()
      encoded = write(offeredResources(framework, role, resources))
      known.set(variant, encoded)
    }
    return encoded
  }
}

const encodedResources = resourceEncoder((resources) => field('resources', encodeOffer(resources)))

/** Everything except the list that affects the encoding of resources. */
export function variantOf({ capabilities }: Framework, role: string): string {
  const format = capabilities.has('RESERVATION_REFINEMENT') ? 'post' : 'pre'
  return capabilities.has('MULTI_ROLE') ? `${format} ${role}` : format
}

function offeredResources(
  { capabilities }: Framework,
  role: string,
  resources: readonly Resource[],
): Resource[] {
  const format = capabilities.has('RESERVATION_REFINEMENT') ? 'post' : 'pre'
  // The allocator offers refined reservations only to frameworks that support them.
  const written = toWire(resources as Resources, format)
  const documents = written.ok ? written.value : [...resources]
  if (!capabilities.has('MULTI_ROLE')) return documents
  return documents.map((resource) => ({ ...resource, allocation_info: { role } }))
}
