/** The pages of a service's entities. */
import type { Stuck } from '../../../protocol/entities.ts'
import type { ShowEntity, ShowType } from '../../../protocol/entity-pages.ts'
import type { Reply } from '../../../protocol/message.ts'

export interface StuckList {
  /** The first ones. */
  readonly rows: readonly Stuck[]
  readonly total: number
  /** Why the list may be incomplete. */
  readonly gaps: readonly string[]
}

interface OfType {
  readonly service: string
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
}
