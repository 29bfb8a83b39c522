/** What the gateway's request handlers depend on. */
import type { Leader } from '../../protocol/master/leader.ts'
import type { Subjects } from '../../protocol/subjects.ts'
import type { HttpExchange } from '../../src/runtime/ports.ts'
import type { Acls } from '../../src/security/acl/index.ts'
import type { HttpAccess } from '../../src/security/http/index.ts'
import type { Cluster } from './cluster/client.ts'
import type { ReadCache } from './cluster/read-cache.ts'
import type { GroupDeployments } from './marathon/group-deployments.ts'
import type { Mirror } from './mirror/index.ts'
import type { GatewayOptions } from './options.ts'
import type { MasterAddress } from './v1/documents.ts'

export interface GatewayContext {
  readonly options: GatewayOptions
  readonly cluster: Cluster
  readonly subjects: Subjects
  /** Name of the host on which it runs. */
  readonly hostname: string
  /** Undefined: no login is required. */
  readonly access?: GatewayAccess | undefined
  /** What logins may see and do, if no master or agent decides it. */
  readonly acls?: Acls
  /** The login on whose behalf masters and agents are called; undefined: the gateway's own. */
  readonly principal?: string
  /** Agents, frameworks and tasks, for any number of readers. */
  readonly mirror: Mirror
  /** All other read calls. */
  readonly reads: ReadCache
  /** Marathon's deployments of groups of apps. */
  readonly groupDeployments: GroupDeployments
  /** Address of this gateway for clients. */
  address(): MasterAddress
  /** The leader, if it is known. */
  leader(): Leader | undefined
  /** Reports an unexpected error. */
  fault(error: unknown): void
}

/** Who may use the gateway (access/index.ts). */
export interface GatewayAccess extends Pick<HttpAccess, 'admit'> {
  /** Brings the rules of the gateway's context up to date. Rejects with CallRefused. */
  readRules(): Promise<void>
  /** Call this when a request has been admitted. */
  watch(request: Request, exchange: HttpExchange, context: GatewayContext): void
  /**
   * Watches something that a request has started, and that outlasts it.
   * @param exchangeOf gets the gateway's own context, because the login may have no rights left
   */
  watchAlso(principal: string, exchangeOf: (context: GatewayContext) => HttpExchange): void
}
