/**
 * What the network policy needs to know about a task of this host. Its agent describes it in a file
 * before it starts, so the rules need not wait for the scheduler.
 */
import type { ContainerPolicy } from '../../../protocol/v1/network-policy.ts'

/** How a task is attached to one network other than its host's. */
export interface Attachment {
  readonly addresses: readonly string[]
  /** Absent if the host routes its traffic without one. */
  readonly bridge?: string | undefined
  /** The host's end of its link. Absent if its traffic does not pass the host's rules, as with macvlan. */
  readonly device?: string | undefined
  readonly gateways: readonly string[]
}

export interface LocalTask {
  readonly bootId: string
  readonly role: string
  /** As its agent knew it at the launch. */
  readonly team?: string | undefined
  readonly policy?: ContainerPolicy | undefined
  /** In the host's network: the id of its user, unless programs of the host run as that user too. */
  readonly uid?: number | undefined
  /** None in the host's network. */
  readonly attachments: readonly Attachment[]
}

/** A task that waits for its rules has an empty file with this suffix. The resolver removes it. */
export const pendingSuffix = '.pending'
/** A task starts without its rules after this time. The first one starts together with the resolver. */
export const RULES_MS_MAX = 15_000
