/** Why an attempt to connect failed: whether to try again, and what to tell the user. */
import { TransportError } from '../../runtime/ports.ts'
import { parseAddress } from './address.ts'

const unreachableCodes = new Set([
  // Codes of the client library.
  'CONNECTION_REFUSED',
  'TIMEOUT',
  'CONNECTION_TIMEOUT',
  'DISCONNECT',
  // Codes of the operating system.
  'ECONNREFUSED',
  'ECONNRESET',
  'EHOSTUNREACH',
  'EHOSTDOWN',
  'ENETUNREACH',
  'ENETDOWN',
  'EADDRNOTAVAIL',
  'ENOTFOUND',
  'EAI_AGAIN',
  'ETIMEDOUT',
  'EPIPE',
  // The server at the address is no longer part of the cluster.
  'FORMER_GENERATION',
])

const busyCodes = new Set(['NO_GREETING', 'NO_LOGIN', 'AUTHENTICATION_TIMEOUT'])

/** Whether nothing answers at the address. */
export function isUnreachable(error: unknown): boolean {
  return unreachableCodes.has(codeOf(error))
}

/** Whether no authority that the client knows has signed the server's certificate. */
export function isUntrusted(error: unknown): boolean {
  return /^UNABLE_TO_|SELF_SIGNED/.test(codeOf(error))
}

/** Whether a later attempt may succeed without anybody's help. */
export function isTemporary(error: unknown): boolean {
  // A host may not have set its clock yet.
  return isUnreachable(error) || mayBeBusy(error) || codeOf(error) === 'CERT_NOT_YET_VALID'
}

/** Whether a broker accepted the connection, and then it or this process may just have been slow. */
export function mayBeBusy(error: unknown): boolean {
  return busyCodes.has(codeOf(error))
}

/**
 * Whether a reload of the broker may be the cause. It then checks all of its clients, and refuses those
 * that have not sent their login yet (`reloadAuthorization` in nats-server). During the TLS handshake,
 * that refusal spoils a record.
 */
export function mayBeReload(error: unknown): boolean {
  return /authorization violation|bad record mac|wrong version number|packet length too long|record layer failure/i.test(
    reasonOf(error),
  )
}

/** Among the errors of all attempts, the one that says most. */
export function worstOf(error: unknown): unknown {
  if (!(error instanceof AggregateError)) return error
  const { errors } = error
  return (
    errors.find((each) => !isTemporary(each)) ??
    errors.find((each) => !isUnreachable(each)) ??
    errors.at(-1)
  )
}

/** @param isSecured whether the login is of a cluster that somebody has set up, as on a laptop */
export function connectFailed(
  servers: readonly string[],
  cause: unknown,
  isSecured = false,
): TransportError {
  const at = servers.map((each) => parseAddress(each).address).join(', ') || 'the default address'
  const why = reasonOf(cause)
  let message = `the NATS server at ${at} refused the connection (${why}): ${adviceFor(cause)}`
  if (/authorization violation/i.test(why) && !isSecured && at.includes('127.0.0.1'))
    message +=
      '. The broker of "meseta up" admits only the user who started it, and tasks with a login'
  else if (isUnreachable(cause) && isSecured)
    message = `no NATS server answers at ${at} (${why}): check that the servers run, and that no firewall is in the way. If they have new addresses, put one into nats_url or MESETA_NATS_URL`
  else if (isUnreachable(cause))
    message = `no NATS server answers at ${at} (${why}): start one with "nats-server", or give the address of one that runs`
  else if (codeOf(cause) === 'NO_GREETING')
    message = `the port at ${at} is open, but sends no NATS greeting (${why}): check the port, and whether the server is overloaded`
  else if (mayBeBusy(cause))
    message = `the NATS server at ${at} answers, but did not complete the login (${why}): see its log`
  return new TransportError('CONNECT_FAILED', message, { cause })
}

function adviceFor(cause: unknown): string {
  const why = reasonOf(cause)
  if (/client certificate|alert (?:bad cert|cert|unknown ca|handshake failure)/.test(why))
    return 'give a client certificate that it trusts, with --nats-cert and --nats-key, or MESETA_NATS_CERT and MESETA_NATS_KEY'
  if (codeOf(cause) === 'CERT_NOT_YET_VALID') return 'check the clock of this host'
  if (codeOf(cause) === 'CERT_HAS_EXPIRED')
    return "renew the server's certificate, or check the clock of this host"
  if (isUntrusted(cause))
    return "give the authority that signed the server's certificate, with --nats-ca or MESETA_NATS_CA"
  if (/maximum.*connections/i.test(why)) return 'raise the limit in its configuration'
  return 'check the credentials and the TLS settings'
}

/** OpenSSL's messages have its source lines in them; `reason` is the readable part. */
export function reasonOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error)
  const { reason, library } = error as { readonly reason?: string; readonly library?: string }
  return (library && reason) || error.message
}

function codeOf(error: unknown): string {
  return String((error as { readonly code?: unknown } | undefined)?.code)
}
