/** What a restore needs from outside. A simulation gives it a virtual clock, and other contents. */
import type { ClusterClient } from '../../../cluster/connection.ts'
import type { Clock } from '../../../runtime/ports.ts'
import type { ServiceDocument } from '../../../workloads/spec.ts'
import type { SavedData } from '../part.ts'

export interface RestorePorts {
  readonly client: ClusterClient
  readonly clock: Clock
  readonly signal: AbortSignal
  note(line: string): void
}

/** The same, for one service. */
export interface Restorer extends RestorePorts {
  readonly service: string
}

/** One part of a backup, and the instance that gets it. */
export interface Step {
  readonly name: string
  readonly saved: SavedData
  readonly service: string
  /** Undefined if the instances share the data. */
  readonly index: number | undefined
  readonly contents: Contents
}

/** The beginning of the output of a dump command. */
export interface Sample {
  readonly digest: string
  readonly bytes: number
  /** Nothing more followed. */
  readonly isWhole: boolean
}

export interface Destination {
  readonly index: number | undefined
  readonly signal: AbortSignal
}

/** Moves the bytes of one part. */
export interface Contents {
  /** @throws CommandError DAMAGED */
  check(): Promise<void>
  /** For storage. Resolves with notes for the user. @param restore the id of the open one */
  send(to: Destination, document: ServiceDocument, restore: string): Promise<string[]>
  /** For a dump, which goes into this task, or a state. */
  load(to: Destination, taskId: string): Promise<void>
  /** For a dump: what the backup has. */
  savedSample(): Sample
  /** For a dump: what this task prints now. Undefined if its dump command fails. */
  sample(of: Destination, taskId: string): Promise<Sample | undefined>
  /** For a state: whether most of its `count` replicas say that they lack their data. */
  hasLostQuorum(count: number): Promise<boolean>
}
