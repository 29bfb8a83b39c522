/** The past of a service, on its page. */

export interface VersionRow {
  readonly number: number
  readonly created: number
  readonly author?: string
  /** `worked`, `failed` or `reverted`. */
  readonly outcome?: string
  /** Names of the fields that differ from the version before. Values may contain secrets. */
  readonly fields: readonly string[]
}

export interface EndedRow {
  readonly index: number
  readonly version: number
  readonly task: string
  /** Address of the task's output. */
  readonly link: string
  readonly agent: string
  readonly host: string
  readonly ended: number
}

export interface FailureRow extends EndedRow {
  readonly reason: string
  readonly exitCode?: number
}

export interface FailedCheckRow {
  readonly task: string
  /** The task was killed for it. */
  readonly killed: boolean
  readonly problem: string
  readonly since: number
  readonly output: readonly string[]
}

export interface ServiceHistory {
  /** All lists are newest first. */
  readonly versions: readonly VersionRow[]
  readonly failures: readonly FailureRow[]
  /** The failures of versions that no longer run. */
  readonly formerFailures: readonly FailureRow[]
  /** Where a revert leads by default. */
  readonly revertsTo?: number
  /** The sandbox of the last failure, if it can be read. */
  readonly sandbox?: { readonly agent: string; readonly path: string }
}
