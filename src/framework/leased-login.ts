/** Keeps a login for the actors of a service's role, which the scheduler leases to the program's own login. */
import type { Reply } from '../../protocol/message.ts'
import { subjects } from '../../protocol/subjects.ts'
import { type LeaseLogin, leaseMs } from '../../protocol/work/logins.ts'
import { askOnce, type Carrier } from '../client/operator-calls.ts'
import { CallError, type Ports, type TimerHandle, type Transport } from '../runtime/index.ts'

/** A new leader of the scheduler knows no leases, so this is also how long its start can cut a program off. */
const RENEW_MS = leaseMs / 10

export interface LeasedLogin {
  /** The full name. */
  readonly service: string
  /** Logs in with the lease. */
  readonly transport: Transport
  stop(): void
}

/** Rejects with the scheduler's refusal. */
export async function leaseLogin(
  { clock, transport }: Ports,
  cluster: string,
  name: string,
  request: Carrier['request'],
  stated: { readonly purpose?: string | undefined; readonly unix_user?: string } = {},
): Promise<LeasedLogin> {
  const carrier: Carrier = { request, refused: (...parts) => new CallError(...parts) }
  const lease = async (renew: boolean) => {
    const { purpose, unix_user } = stated
    const call = { type: 'LEASE_LOGIN', lease_login: { name, renew, purpose }, unix_user }
    const answer = await askOnce(carrier, subjects(cluster).workCall, call)
    return (answer as Reply<typeof LeaseLogin>).lease_login
  }
  let current = await lease(false)
  if (current.credentials === undefined) return { service: current.name, transport, stop() {} }
  let timer: TimerHandle
  let isStopped = false
  const renew = async () => {
    // After a refusal the brokers end the login, and requests fail until there is a new one.
    current = await lease(true)
      .catch(({ code }: CallError) => (code === 'NOT_FOUND' ? lease(false) : current))
      .catch(() => current)
    if (!isStopped) timer = clock.setTimeout(renew, RENEW_MS)
  }
  timer = clock.setTimeout(renew, RENEW_MS)
  const credentials = () => new TextEncoder().encode(current.credentials)
  return {
    service: current.name,
    transport: { connect: (options) => transport.connect({ ...options, credentials }) },
    stop() {
      isStopped = true
      clock.clearTimeout(timer)
    },
  }
}
