/** Records the changes that the gateway refuses by itself, so that no master or agent sees them. */
import { noAcls, refusalOfLogin } from '../../../src/security/acl/index.ts'
import { loginOf } from '../../../src/security/http/index.ts'
import type { GatewayContext } from '../context.ts'

/** Call this for a request that is answered with 403. */
export function auditRefusal(request: Request, context: GatewayContext): void {
  const login = loginOf(request)
  if (login === undefined || ['GET', 'HEAD'].includes(request.method)) return
  const { principal: by, readOnly, tags } = login
  if (readOnly || refusalOfLogin(context.acls ?? noAcls, by, tags) !== undefined) {
    const of = new URL(request.url).pathname
    context.cluster.audit({ call: `HTTP_${request.method}`, by, of, refused: 'DENIED' })
  }
}
