/** One default that has changed, and whose new value would interrupt stored work. */
import type { FormerDefault as Lines } from '../../../protocol/work/index.ts'
import type { JobDocument, ServiceDocument } from '../../../src/workloads/spec.ts'

export type Document = ServiceDocument | JobDocument

/** The settings of the scheduler on which a default depends. */
export interface Defaults {
  /** The user of its framework. */
  readonly user: string
  /** The service is known to belong to no team. */
  readonly isOutsideTeams?: boolean
}

export interface FormerDefault {
  /** Stored records name it, so it never changes. */
  readonly field: string
  /**
   * The stored document with the former value, or undefined if the new default is the same for it.
   * A job does not say which release has stored it, so this sees all documents of jobs.
   */
  keep<D extends Document>(stored: D, defaults: Defaults): D | undefined
  /** Whether a new document leaves the value to the default. */
  isLacking(given: Document, stored: Document, now: { readonly defaultUser: string }): boolean
  /** What to add to the file of a document that `keep` has changed. */
  lines(stored: Document): Pick<Lines, 'keep' | 'take'>
}
