/** What "meseta doctor" finds. */
export interface Finding {
  /** Stable, for programs. */
  readonly check: string
  readonly level: 'ok' | 'info' | 'warn' | 'bad'
  readonly what: string
  /** What to do. */
  readonly next?: string
}
