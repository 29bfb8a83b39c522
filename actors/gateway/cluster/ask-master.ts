/** Sends operator calls to the leading master. Lists are returned whole, however long. */

import { onBehalfOf } from '../../../protocol/access/speaker.ts'
import {
  type GetOffers,
  isList,
  type MasterCall,
  masterCalls,
} from '../../../protocol/operator/index.ts'
import type { Reply } from '../../../protocol/schemas/message.ts'
import type { FrameworkInfo, Offer } from '../../../protocol/v1/index.ts'
import { readList } from '../../../src/base/paging.ts'
import type { GatewayContext } from '../context.ts'
import { ignoring } from '../http/responses.ts'
import { type Document, mapDocuments, mapField } from '../v1/documents.ts'

const lists: ReadonlySet<string> = new Set(masterCalls.filter(isList).map(({ name }) => name))

/** The whole answer of the leading master. Rejects with CallRefused. */
export async function askMaster(
  call: MasterCall,
  { cluster, subjects, principal }: Pick<GatewayContext, 'cluster' | 'subjects' | 'principal'>,
): Promise<Record<string, unknown>> {
  const send = (document: object) =>
    cluster.call(subjects.masterCall, onBehalfOf(document, principal))
  if (!lists.has(call.type)) return send(call)
  const { page_size: _, page_token: __, ...whole } = call as MasterCall & Record<string, unknown>
  const atOnce = await send(whole).catch(ignoring('TOO_LARGE'))
  if (atOnce !== undefined) return atOnce
  // With pages the answer may have any length.
  const inPages = (document: object) => readList((paging) => send({ ...document, ...paging }))
  const answer = await inPages(whole)
  if (call.type !== 'GET_FRAMEWORKS' && call.type !== 'GET_STATE') return answer
  const { get_offers } = (await inPages({ type: 'GET_OFFERS' })) as Reply<typeof GetOffers>
  return withOffers(answer, get_offers.offers)
}

/** Pages contain frameworks without their offers. */
function withOffers(answer: Document, offers: readonly Offer[]): Record<string, unknown> {
  const own = Map.groupBy(offers, (offer) => offer.framework_id.value)
  const join = (body: Document) =>
    mapDocuments(body, 'frameworks', (framework) => {
      const { id } = framework.framework_info as FrameworkInfo
      return { ...framework, offers: own.get(id?.value ?? '') ?? [] }
    })
  return mapField(mapField(answer, 'get_frameworks', join), 'get_state', (state) =>
    mapField(state, 'get_frameworks', join),
  )
}
