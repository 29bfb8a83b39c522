/** The entities of all services whose ids begin with a text. */
export interface EntitySearchView {
  readonly page: 'entity-search'
  readonly rows: readonly { service: string; type: string; id: string }[]
  /** Where more entities may match, and why they are not listed. */
  readonly gaps: readonly { name: string; text: string; link: string }[]
}
