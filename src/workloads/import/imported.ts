/** A service or job that was converted from a document of another system. */

export interface Imported {
  readonly kind: 'service' | 'job'
  readonly name: string
  readonly document: Readonly<Record<string, unknown>>
  /** The differences, one sentence each. */
  readonly notes: readonly string[]
}
