/**
 * What a kind of data needs to be part of a backup. A new store that keeps its data in a state is
 * included without any code here. Any other store, and any that holds secrets, implements `PartKind`
 * and joins the list in index.ts.
 */
import type { NodeInfo } from '../../protocol/node.ts'
import type { ClusterClient } from '../cluster/connection.ts'
import type { Ask } from '../framework/asking.ts'
import type { Terminal } from '../terminal/terminal.ts'
import type { Backup, Part } from './file.ts'

export interface Cluster {
  readonly client: ClusterClient
  readonly ask: Ask
  readonly nodes: readonly NodeInfo[]
  readonly terminal: Pick<Terminal, 'out' | 'note'>
}

export interface SaveOptions {
  /** Reads the replica that has come furthest, if a log has no quorum. */
  readonly stale: boolean
  /** Whether a part of this name is wanted. */
  wants(name: string): boolean
}

export interface RestoreOptions {
  readonly backup: Backup
  /** Replaces data that the cluster already has. */
  readonly force: boolean
}

/** The restore of one part. It can be repeated after an interruption. */
export interface Step {
  /** Runs before any part is written. */
  begin?(): Promise<void>
  write(): Promise<unknown>
}

export interface PartFormat<Content = unknown> {
  readonly kind: string
  /** Why the content from a file is invalid; undefined if it is valid. */
  check(content: unknown): string | undefined
  /** A few words for people. */
  describe(content: Content): string
  /** Whether it holds keys or passwords. */
  readonly isSecret?: true
}

export interface PartKind<Content = unknown> extends PartFormat<Content> {
  /** Reads all parts of this kind that the cluster has, each as of one point in time. */
  save(cluster: Cluster, options: SaveOptions): Promise<Part[]>
  /**
   * Checks that the cluster can take the part, and changes nothing. Undefined: there is nothing to do.
   * @throws CommandError NOT_FOUND if its store does not run, CONFLICT if the store has other data
   */
  prepare(
    cluster: Cluster,
    part: { readonly name: string; readonly content: Content },
    options: RestoreOptions,
  ): Promise<Step | undefined>
}
