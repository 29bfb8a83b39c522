/** The pages of a service's entities. */

import type { FindSent } from '../../../protocol/entities/history.ts'
import type { Stuck } from '../../../protocol/entities/index.ts'
import type { ShowEntity, ShowType } from '../../../protocol/entities/pages.ts'
import type { Reply } from '../../../protocol/schemas/message.ts'

export interface StuckList {
  /** The first ones. */
  readonly rows: readonly Stuck[]
  readonly total: number
  /** Why the list may be incomplete. */
  readonly gaps: readonly string[]
}

/** The services, and the nodes started by hand, that the gateway's own login reaches. */
export interface EntityServicesView {
  readonly page: 'entity-services'
  readonly rows: ReadonlyArray<{
    readonly name: string
    readonly isByHand: boolean
    readonly nodes: number
    readonly types: readonly string[]
  }>
}

interface OfType {
  /** For nodes that were started by hand, the name of their first replica. */
  readonly service: string
  readonly isByHand: boolean
  readonly type: string
  readonly stuck: StuckList
  readonly commands: readonly string[]
}

/** One type, and what is stuck in the whole service. */
export interface EntitiesView extends OfType {
  readonly page: 'entities'
  readonly types: readonly string[]
  readonly listing: Reply<typeof ShowType>
}

export interface EntityView extends OfType {
  readonly page: 'entity'
  readonly id: string
  readonly entity: Reply<typeof ShowEntity>
  /** Its messages that are not handled yet. */
  readonly sent: Reply<typeof FindSent>
}
