/** Keeps a login that the scheduler leases to the program's own. */

import type { Reply } from '../../protocol/schemas/message.ts'
import { subjects } from '../../protocol/subjects.ts'
import { type LeaseLogin, leaseMs } from '../../protocol/work/logins.ts'
import { retry } from '../base/time.ts'
import {
  CallError,
  type Clock,
  type Ports,
  type TimerHandle,
  type Transport,
  TransportError,
} from '../runtime/index.ts'
import { askOnce, type Carrier } from './operator-calls.ts'

/** Short enough that a lease outlasts several lost renewals, as during a failover of the scheduler. */
const RENEW_MS = leaseMs / 10

/** The scheduler answers when the brokers accept a new login, which may take 20 s. */
export const leaseTimeoutMs = 25_000
/** A call is lost if its broker or the scheduler is cut off. The next one gets the same lease. */
const ATTEMPT_MS = 4000
/** A new scheduler leads and leases logins within this time. */
const FAILOVER_MS = 15_000
const PAUSE_MS = 500

export type Lease = Reply<typeof LeaseLogin>['lease_login']

/**
 * Renews a lease until the returned function is called.
 * @param ask sends LEASE_LOGIN
 * @param replace gets the credentials if the lease has ended, and a new one has begun
 */
export function keepLease(
  clock: Clock,
  first: Lease,
  ask: (renew: boolean, timeoutMs: number) => Promise<Lease>,
  replace: (credentials: string) => void,
): () => void {
  let current = first
  let timer: TimerHandle
  let isStopped = false
  const renew = async () => {
    const before = current.credentials
    // After a refusal the brokers end the login, and requests fail until there is a new one.
    let pauseMs = RENEW_MS
    try {
      current = await ask(true, ATTEMPT_MS).catch((error: CallError) => {
        if (error.code !== 'NOT_FOUND') throw error
        return ask(false, ATTEMPT_MS)
      })
    } catch (error) {
      if (isFailover(error)) pauseMs = PAUSE_MS
    }
    if (isStopped) return
    if (current.credentials !== before) replace(current.credentials ?? '')
    timer = clock.setTimeout(renew, pauseMs)
  }
  timer = clock.setTimeout(renew, RENEW_MS)
  return () => {
    isStopped = true
    clock.clearTimeout(timer)
  }
}

/** Whether the call may succeed when another scheduler leads. */
function isFailover(error: unknown): boolean {
  const { code, details } = error as CallError
  const isStarting = (details as { is_temporary?: boolean } | undefined)?.is_temporary === true
  return code === 'TIMEOUT' || code === 'NO_RESPONDERS' || isStarting
}

const throughFailover = { everyMs: PAUSE_MS, forMs: FAILOVER_MS }

export interface LeasedLogin {
  /** The full name. */
  readonly service: string
  /** Logs in with the lease. */
  readonly transport: Transport
  stop(): void
}

/** A login for the actors of a service's role. It waits for a scheduler that fails over, and rejects with the scheduler's refusal. */
export async function leaseLogin(
  { clock, transport }: Ports,
  cluster: string,
  name: string,
  request: (subject: string, data: Uint8Array, timeoutMs: number) => Promise<Uint8Array>,
  stated: { readonly purpose?: string | undefined; readonly unix_user?: string } = {},
): Promise<LeasedLogin> {
  const lease = async (renew: boolean, timeoutMs: number) => {
    const carrier: Carrier = {
      request: (subject, data) => request(subject, data, timeoutMs),
      refused: (...parts) => new CallError(...parts),
    }
    const { purpose, unix_user } = stated
    const call = { type: 'LEASE_LOGIN', lease_login: { name, renew, purpose }, unix_user }
    const answer = await askOnce(carrier, subjects(cluster).workCall, call)
    return (answer as Reply<typeof LeaseLogin>).lease_login
  }
  // The attempts grow longer, because only a scheduler with slow brokers needs all of its time.
  let attempts = 0
  const first = await retry(clock, { ...throughFailover, mayPass: isFailover }, () =>
    lease(false, ++attempts > 2 ? leaseTimeoutMs : attempts * ATTEMPT_MS),
  )
  let text = first.credentials
  if (text === undefined) return { service: first.name, transport, stop() {} }
  const credentials = () => new TextEncoder().encode(text)
  // The brokers refuse a login whose lease has ended, until the next renewal brings another.
  const isRefused = (error: unknown) =>
    error instanceof TransportError && error.code === 'CONNECT_FAILED'
  const connect: Transport['connect'] = (options) =>
    retry(clock, { ...throughFailover, mayPass: isRefused }, () =>
      transport.connect({ ...options, credentials }),
    )
  return {
    service: first.name,
    transport: { connect },
    stop: keepLease(clock, first, lease, (next) => {
      text = next
    }),
  }
}
