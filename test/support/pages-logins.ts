/** The simulated cluster of pages-world.ts, behind the real sign-in of a gateway. */
import { accessOf } from '../../actors/gateway/access/index.ts'
import { contextForLogin } from '../../actors/gateway/access/viewers.ts'
import type { GatewayContext } from '../../actors/gateway/context.ts'
import { withMiddleware } from '../../actors/gateway/http/middleware.ts'
import { fail } from '../../protocol/errors.ts'
import { ok } from '../../protocol/result.ts'
import type { Clock, Context } from '../../src/runtime/index.ts'
import { MasterAcls } from '../../src/security/acl/index.ts'
import type { Credential } from '../../src/security/http/credentials.ts'
import { type PagesWorld, servePages } from './pages-world.ts'

/** A test may change both at any time. */
export interface Gate {
  credentials: readonly Credential[]
  hasLeader: boolean
}

/** The gateway notices a change within milliseconds, and not within a second. */
const speedUp = 50

export function servePagesWithLogins(gate: Gate): Promise<PagesWorld> {
  return servePages({
    agents: 3,
    tasks: 10,
    around(answer, context) {
      const clock = faster(context.cluster.clock)
      const get_acls = { policy: { teams: [], members: [] } }
      const rules = new MasterAcls(
        (then) => then(gate.hasLeader ? ok({ type: 'GET_ACLS', get_acls }) : fail('NO_RESPONDERS')),
        clock.monotonic,
      )
      const ports = {
        clock,
        random: { bytes: (length: number) => crypto.getRandomValues(new Uint8Array(length)) },
        disk: { readFile: async () => Buffer.from(JSON.stringify(gate)) },
      }
      const guarded = {
        ...context,
        options: { allowed_hosts: [], allowed_origins: [], connections_max: 100 },
        access: accessOf('logins.json', rules, { ports, log() {} } as unknown as Context),
      } as unknown as GatewayContext
      const answerLogin = (request: Request) => {
        // Refuses a member without a team.
        contextForLogin(request, guarded)
        return answer(request)
      }
      return withMiddleware(answerLogin, 'localhost', guarded)
    },
  })
}

function faster(clock: Clock): Pick<Clock, 'now' | 'monotonic' | 'setTimeout'> {
  return {
    now: () => clock.now(),
    monotonic: () => clock.monotonic() * speedUp,
    setTimeout: (run, delayMs) => clock.setTimeout(run, delayMs / speedUp),
  }
}
