/** Files that are sent with jobs. */
import type { SchedulerState } from '../state.ts'
import type { StoredRecord } from '../store.ts'

export interface SentFile {
  readonly size: number
}

export function serveFiles(_state: SchedulerState, _loaded: readonly StoredRecord[]): void {}
