/** Records the changes that the gateway refuses by itself, so that no master or agent sees them. */
import type { HttpHandler } from '../../../src/runtime/ports.ts'
import { noAcls, refusalOfLogin } from '../../../src/security/acl/index.ts'
import { loginOf } from '../../../src/security/http/index.ts'
import type { GatewayContext } from '../context.ts'

export function auditingRefusals(handle: HttpHandler, context: GatewayContext): HttpHandler {
  return async (request, ...rest) => {
    const response = await handle(request, ...rest)
    const login = response.status === 403 ? loginOf(request) : undefined
    if (login === undefined || ['GET', 'HEAD'].includes(request.method)) return response
    const { principal: by, readOnly, tags } = login
    if (readOnly || refusalOfLogin(context.acls ?? noAcls, by, tags) !== undefined) {
      const of = new URL(request.url).pathname
      context.cluster.audit({ call: `HTTP_${request.method}`, by, of, refused: 'DENIED' })
    }
    return response
  }
}
