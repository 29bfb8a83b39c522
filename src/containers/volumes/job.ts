/** The requests to the program that reads or writes volumes. The first one is its job. */
import type { CopiedPiece } from '../../../protocol/agent/volume-copies.ts'
import { installedFile } from '../../installed.ts'
import type { Owners } from './owners.ts'

export const volumesProgram = installedFile('src/containers/volumes/main')

export interface ReadJob {
  readonly type: 'read' | 'chown'
  /** Paths, by the directory that the service's document names. */
  readonly volumes: Readonly<Record<string, string>>
  readonly owners: Owners
}

export interface WriteJob {
  readonly type: 'write'
  /** A new directory, which gets a tree for each volume. */
  readonly staging: string
  readonly volumes: ReadonlyArray<{ readonly folder: string; readonly bytes: number }>
  readonly owners: Owners
}

export interface CloneJob extends Pick<WriteJob, 'staging'> {
  readonly type: 'clone'
  readonly paths: readonly string[]
  /** Only looks for an obstacle. */
  readonly check: boolean
}

/** Without a pass or data, it only keeps the program from ending. */
export interface Step {
  readonly type: 'step'
  readonly pass?: 'live' | 'final' | 'only' | undefined
  readonly data?: Uint8Array | undefined
}

export type VolumesRequest = ReadJob | WriteJob | CloneJob | Step
export type VolumesAnswer =
  (CopiedPiece & { readonly obstacle?: string }) | { readonly problem: string }

export function treePath(staging: string, position: number): string {
  return `${staging}/${position}`
}

/** Exists once all trees are durable and verified. */
export function completePath(staging: string): string {
  return `${staging}/complete`
}
