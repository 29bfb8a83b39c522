/** Keeps a login that the scheduler leases to the program's own. */
import type { Reply } from '../../protocol/message.ts'
import { subjects } from '../../protocol/subjects.ts'
import { type LeaseLogin, leaseMs } from '../../protocol/work/logins.ts'
import { askOnce, type Carrier } from '../client/operator-calls.ts'
import {
  CallError,
  type Clock,
  type Ports,
  type TimerHandle,
  type Transport,
} from '../runtime/index.ts'

/** A new leader of the scheduler knows no leases, so this is also how long its start can cut a program off. */
const RENEW_MS = leaseMs / 10

/** The scheduler answers when the brokers accept a new login, which may take 20 s. */
export const leaseTimeoutMs = 25_000

export type Lease = Reply<typeof LeaseLogin>['lease_login']

/**
 * Renews a lease until the returned function is called.
 * @param ask sends LEASE_LOGIN
 * @param replace gets the credentials if the lease has ended, and a new one has begun
 */
export function keepLease(
  clock: Clock,
  first: Lease,
  ask: (renew: boolean) => Promise<Lease>,
  replace: (credentials: string) => void,
): () => void {
  let current = first
  let timer: TimerHandle
  let isStopped = false
  const renew = async () => {
    const before = current.credentials
    // After a refusal the brokers end the login, and requests fail until there is a new one.
    current = await ask(true)
      .catch(({ code }: CallError) => (code === 'NOT_FOUND' ? ask(false) : current))
      .catch(() => current)
    if (isStopped) return
    if (current.credentials !== before) replace(current.credentials ?? '')
    timer = clock.setTimeout(renew, RENEW_MS)
  }
  timer = clock.setTimeout(renew, RENEW_MS)
  return () => {
    isStopped = true
    clock.clearTimeout(timer)
  }
}

export interface LeasedLogin {
  /** The full name. */
  readonly service: string
  /** Logs in with the lease. */
  readonly transport: Transport
  stop(): void
}

/** A login for the actors of a service's role. Rejects with the scheduler's refusal. */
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
  const first = await lease(false)
  let text = first.credentials
  if (text === undefined) return { service: first.name, transport, stop() {} }
  const credentials = () => new TextEncoder().encode(text)
  return {
    service: first.name,
    transport: { connect: (options) => transport.connect({ ...options, credentials }) },
    stop: keepLease(clock, first, lease, (next) => {
      text = next
    }),
  }
}
