/** What the benchmark `responsiveness` times. */

export interface Row {
  /** The same at every size. `--rows` selects by it. */
  readonly name: string
  /** `read` changes nothing. `change` changes one thing, and `bulk` as many as the size says. */
  readonly kind: 'read' | 'change' | 'bulk'
  /** Runs before the clock starts. */
  prepare?(): Promise<unknown>
  /** Rejects unless the user gets the result. */
  run(): Promise<unknown>
  /** CPU time so far of a client that outlives the row, ms. */
  clientCpuMs?(): number | Promise<number>
}

/** Each row needs those before it, so these run too when it is selected. */
export type Sequence = readonly Row[]

/** A row that takes longer has failed, ms. */
export const timeLimits: Readonly<Record<Row['kind'], number>> = {
  read: 15_000,
  change: 15_000,
  bulk: 60_000,
}
