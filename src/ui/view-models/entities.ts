/** The pages of a service's entities. */

import type { FindSent } from '../../../protocol/entities/history.ts'
import type { EntityAddress, Stuck } from '../../../protocol/entities/index.ts'
import type { ShowEntity, ShowType } from '../../../protocol/entities/pages.ts'
import type { Reply } from '../../../protocol/schemas/message.ts'

/** One reason why an entity, or messages to it, are stuck. */
export interface StuckCause {
  readonly kind: Stuck['kind']
  /** The name of the messages. */
  readonly event?: string
  readonly reason: string
  /** How many messages, timers or promises are stuck for this reason. */
  readonly count: number
  /** Of the oldest. */
  readonly since?: number
  /** The first ones of `senderCount`. */
  readonly senders: readonly EntityAddress[]
  readonly senderCount: number
}

export interface StuckList {
  /** The first ones of `total`. */
  readonly entities: ReadonlyArray<{
    readonly to: EntityAddress
    readonly causes: readonly StuckCause[]
    /** The number of further causes, which the entity's own page has. */
    readonly omitted: number
  }>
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

export type Entity = Reply<typeof ShowEntity>

export interface EntityView extends OfType {
  readonly page: 'entity'
  readonly id: string
  readonly found:
    | { readonly exists: true; readonly entity: Entity }
    | { readonly exists: false; readonly reason: string }
  /** Its messages that are not handled yet. */
  readonly sent: Reply<typeof FindSent>
}
