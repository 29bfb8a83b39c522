/** The shares of roles over time. */

export const shareKinds = ['cpus', 'mem', 'dominant'] as const
export type ShareKind = (typeof shareKinds)[number]

export interface ShareSeries {
  /** Empty for `others`. */
  readonly name: string
  /**
   * `role`: a role with its subroles. `own`: what the chosen role has beside its subroles. `others`:
   * the sum of the roles that are too small to be drawn.
   */
  readonly of: 'role' | 'own' | 'others'
  /** Between 0 and 1, one per step; null where the gateway has no sample. */
  readonly values: readonly (number | null)[]
}

export interface ShareChart {
  readonly kind: ShareKind
  /** The role whose subroles are shown; absent for the whole cluster. */
  readonly role?: string
  /** The start of the first step. */
  readonly from: number
  readonly stepMs: number
  readonly series: readonly ShareSeries[]
  /** Number of roles without a series of their own. */
  readonly omitted: number
}
