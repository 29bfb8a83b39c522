/** Encodes offers in JSON, from texts that are written once for each agent and each list of resources. */
import type { Share } from '../../../protocol/allocator/index.ts'
import { encodeText } from '../../../protocol/encoding/codec.ts'
import type { Fields } from '../../../protocol/encoding/splice.ts'
import { agentPart, resourceEncoder, variantOf } from './encoding.ts'
import type { Agent, Framework, MasterState, OfferBatch } from './state.ts'

const textEncoder = new TextEncoder()
const resourcesText = resourceEncoder(encodeText)
/** By the same part in MessagePack, which is replaced whenever the agent changes. */
const agentTexts = new WeakMap<Fields, string>()

/** An OFFERS event. */
export function encodeJsonOffers(
  state: MasterState,
  { framework, agents, shares }: OfferBatch,
): Uint8Array {
  // Without its closing quote, because the number follows.
  const beforeSerial = `{"id":{"value":${encodeText(state.offers.prefix).slice(0, -1)}`
  const afterSerial = `"},${fieldsText({ framework_id: { value: framework.id } })},`
  const shareText = shareEncoder(framework)
  const texts = shares.map((share, index) => {
    const agent = agents[index]!
    const rest = agentText(agent) + shareText(share) + executorsText(agent, framework)
    return `${beforeSerial}${state.offers.nextSerial + index}${afterSerial}${rest}}`
  })
  const head = fieldsText({ type: 'OFFERS', epoch: state.epoch, stream_id: framework.streamId })
  return textEncoder.encode(`{${head},"offers":{"offers":[${texts.join(',')}]}}`)
}

/** An object without its braces. */
function fieldsText(fields: object): string {
  return encodeText(fields).slice(1, -1)
}

function agentText({ encoded, info, unavailability }: Agent): string {
  let text = agentTexts.get(encoded)
  if (text === undefined) {
    text = fieldsText(agentPart(info, unavailability))
    agentTexts.set(encoded, text)
  }
  return text
}

/** Offers in a row usually have the same role. */
function shareEncoder(framework: Framework): (share: Share) => string {
  let role: string | undefined
  let variant = ''
  let allocation = ''
  return (share) => {
    if (share.role !== role) {
      role = share.role
      variant = variantOf(framework, role)
      if (framework.capabilities.has('MULTI_ROLE'))
        allocation = `,${fieldsText({ allocation_info: { role } })}`
    }
    return `,"resources":${resourcesText(framework, share, variant)}${allocation}`
  }
}

function executorsText(agent: Agent, { id }: Framework): string {
  const executors = agent.executors.get(id)
  if (executors === undefined) return ''
  return `,${fieldsText({ executor_ids: [...executors.keys()].map((value) => ({ value })) })}`
}
