/** The state of the registrar. */

import { type Contents, emptyContents } from '../../src/registry/index.ts'
import type { Pid } from '../../src/runtime/index.ts'

export interface RegistrarState {
  readonly replica: Pid
  readonly writer: Pid
  /** Directory for backups. Empty: no backups. */
  readonly backupDir: string
  /** The contents of the log, including changes that are still being written. */
  contents: Contents
  /** A restored registry is being written. The registrar ends after that. */
  restoring: boolean
  /** The exact address of the master that recovered last. */
  master: Pid | undefined
  /** Number of records in the log. */
  written: number
  shortening: boolean
  /** Number of pending writes. */
  appending: number
  /** Position of the last written change. */
  position: number
}

/** Longer than the writer waits for a quorum, because the writer knows why there is none. */
export const APPEND_TIMEOUT_MS = 30_000

export type RegistrarArgs = Pick<RegistrarState, 'replica' | 'writer' | 'backupDir'>

export function newState(args: RegistrarArgs): RegistrarState {
  return {
    ...args,
    contents: emptyContents(),
    restoring: false,
    master: undefined,
    written: 0,
    shortening: false,
    appending: 0,
    position: -1,
  }
}
