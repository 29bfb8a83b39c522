/** The services that the gateway's pages use. */
import type { Leader } from '../../protocol/leader.ts'
import type { Subjects } from '../../protocol/subjects.ts'
import type { Acls } from '../../src/security/acl/index.ts'
import type { HttpAccess } from '../../src/security/http/index.ts'
import type { Cluster } from './cluster/client.ts'
import type { SharedReads } from './cluster/read-cache.ts'
import type { JointDeployments } from './marathon/group-deployments.ts'
import type { Mirror } from './mirror/index.ts'
import type { GatewayOptions } from './options.ts'
import type { MasterAddress } from './v1/documents.ts'

export interface Services {
  readonly options: GatewayOptions
  readonly cluster: Cluster
  readonly subjects: Subjects
  /** Name of the host on which it runs. */
  readonly hostname: string
  /** Undefined: no login is required. */
  readonly access?: Pick<HttpAccess, 'admit'> | undefined
  /** What logins may see and do, if no master or agent decides it. */
  readonly acls?: Acls
  /** The login in whose name masters and agents are called; undefined: the gateway's own. */
  readonly principal?: string
  /** Agents, frameworks and tasks, for any number of readers. */
  readonly mirror: Mirror
  /** All other read calls. */
  readonly reads: SharedReads
  /** Marathon's deployments of several apps. */
  readonly joint: JointDeployments
  /** Address of this gateway for clients. */
  address(): MasterAddress
  /** The leader, if it is known. */
  leader(): Leader | undefined
  /** Resolves after other requests had a chance to run. */
  pause(): Promise<void>
  /** Reports an unexpected error. */
  fault(error: unknown): void
}
