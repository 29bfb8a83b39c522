/**
 * Ends the requests of a login that is revoked, or whose rights change. A request is checked when it
 * arrives, but streams, downloads, uploads and long polls outlast that. Cutting the connection ends
 * every kind alike, because all handlers clean up after a client that leaves.
 */

import { isDeepStrictEqual } from 'node:util'
import { hasRoom } from '../../../src/base/fair.ts'
import type { Clock, HttpExchange } from '../../../src/runtime/ports.ts'
import { type Acls, noAcls } from '../../../src/security/acl/index.ts'
import { noRoom, ownerOfLogin, shareOfLogin } from '../../../src/security/acl/owners.ts'
import { loginOf } from '../../../src/security/http/index.ts'
import type { GatewayAccess, GatewayContext } from '../context.ts'
import { CallRefused } from '../http/responses.ts'
import { contextForLogin } from './viewers.ts'

const checkMs = 500
/** The other connections are kept for the teams that have less than their part. */
const freelyUsed = 0.9

interface OpenRequest {
  readonly request: Request
  readonly exchange: HttpExchange
  readonly context: GatewayContext
  readonly principal: string
  /** The rules that it was last checked with. */
  acls: Acls | undefined
  /** No check has seen it yet. A call that changes the caller's own rights must get its answer. */
  isNew: boolean
}

export interface OpenRequestsDependencies {
  readonly clock: Pick<Clock, 'setTimeout'>
  stillAdmits(request: Request): Promise<boolean>
  /** Brings the rules of the gateway's context up to date, now or later. */
  refreshRules(): void
  /** Reports a request that was cut. */
  onCut(principal: string, why: string): void
}

export class OpenRequests implements Pick<GatewayAccess, 'watch' | 'watchAlso'> {
  readonly #deps: OpenRequestsDependencies
  readonly #open = new Set<OpenRequest>()
  #isChecking = false

  constructor(deps: OpenRequestsDependencies) {
    this.#deps = deps
  }

  /** @throws CallRefused if the login's team has taken too many of the gateway's connections */
  watch(request: Request, exchange: HttpExchange, context: GatewayContext): void {
    const principal = loginOf(request)?.principal
    if (principal === undefined) return
    this.#checkRoom(principal, context)
    this.#open.add({ request, exchange, context, principal, acls: context.acls, isNew: true })
    if (!this.#isChecking) this.#checkLater()
  }

  watchAlso(principal: string, exchangeOf: (context: GatewayContext) => HttpExchange): void {
    const last = [...this.#open].findLast((each) => each.principal === principal)
    if (last !== undefined) this.#open.add({ ...last, exchange: exchangeOf(last.context) })
  }

  #checkRoom(principal: string, { acls = noAcls, options }: GatewayContext): void {
    const max = Math.ceil(options.connections_max * freelyUsed)
    if (this.#open.size < max) return
    this.#forgetClosed()
    const share = shareOfLogin(acls, principal)
    const ownerOf = (each: OpenRequest) => ownerOfLogin(acls, each.principal)
    if (share.owner !== '' && !hasRoom(share, max, this.#open, ownerOf))
      throw new CallRefused(noRoom(max, share))
  }

  #forgetClosed(): void {
    for (const each of this.#open) if (!each.exchange.isOpen) this.#open.delete(each)
  }

  #checkLater(): void {
    this.#isChecking = this.#open.size > 0
    if (this.#isChecking)
      this.#deps.clock.setTimeout(() => this.#check().finally(() => this.#checkLater()), checkMs)
  }

  async #check(): Promise<void> {
    this.#forgetClosed()
    // Not awaited, because a silent master must not delay a revocation.
    if (this.#open.size > 0) this.#deps.refreshRules()
    for (const each of [...this.#open]) {
      const why = await this.#reasonToCut(each).catch((error: unknown) => {
        each.context.fault(error)
        return 'its login could not be checked'
      })
      if (why === undefined || !each.exchange.isOpen) continue
      this.#open.delete(each)
      each.exchange.cut()
      this.#deps.onCut(each.principal, why)
    }
  }

  async #reasonToCut(open: OpenRequest): Promise<string | undefined> {
    if (open.isNew) {
      open.isNew = false
      return undefined
    }
    if (!(await this.#deps.stillAdmits(open.request))) return 'its login has ended'
    if (open.acls !== open.context.acls && !hasSameRights(open)) return 'its rights have changed'
    open.acls = open.context.acls
    return undefined
  }
}

function hasSameRights({ request, context, principal, acls }: OpenRequest): boolean {
  try {
    contextForLogin(request, context)
  } catch (error) {
    if (!(error instanceof CallRefused)) context.fault(error)
    return false
  }
  return isDeepStrictEqual(rightsOf(principal, acls), rightsOf(principal, context.acls))
}

/** The part of the rules that can decide about a login. */
function rightsOf(principal: string, { permissive, rules, teams }: Acls = noAcls) {
  const own = [...rules].flatMap(([action, all]) => {
    const matching = all
      .filter(({ principals }) => typeof principals === 'string' || principals.has(principal))
      .map(({ principals, objects }) => ({ isDenial: principals === 'NONE', objects }))
    return matching.length === 0 ? [] : [[action, matching] as const]
  })
  return { permissive, roles: teams.get(principal), rules: new Map(own) }
}
