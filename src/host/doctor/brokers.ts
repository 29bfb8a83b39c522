/** Whether the brokers have loaded the last change of their authority, such as a revocation. */
import { X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import { existsSync, readFileSync } from 'node:fs'
import { connect } from 'node:net'
import { join } from 'node:path'
import { connect as connectTls } from 'node:tls'
import { isUnreachable, natsTransport } from '../../adapters/nats/nats.ts'
import type { Authority } from '../../security/broker/authority.ts'
import type { Broker } from '../../security/broker/brokers.ts'
import type { Finding } from './finding.ts'

/** How many revoked logins a finding names. */
const namesMax = 10
const timeoutMs = 5000

/** One finding for each broker, or none if an older release made the last change. */
export async function checkBrokers(authority: Authority, now: Date): Promise<Finding[]> {
  const revision = authority.revision(now)
  if (revision === undefined) return []
  const checkBroker = async (broker: Broker): Promise<Finding> => {
    const check = 'broker-files'
    const who = `the broker ${broker.host}:${broker.port}`
    const files = authority.brokerDirectory(broker)
    const copy =
      broker.directory === undefined
        ? ''
        : `Copy accounts.conf, cert.pem and ca.pem from ${files} to ${broker.directory} on its host, and nats.conf if the list of brokers has changed. `
    const bad = (what: string): Finding => ({
      check,
      level: 'bad',
      what,
      next: `${copy}Reload it with "nats-server --signal reload". If its log says "Failed to reload", restart it.`,
    })
    const error = await refusalOf(broker, revision.credentials, authority.certificatePath)
    const served = error ?? (await servedCertificate(broker))
    if (served instanceof X509Certificate) {
      const issued = join(files, 'cert.pem')
      // The files of a broker may have been moved to its host.
      return !existsSync(issued) || served.raw.equals(new X509Certificate(readFileSync(issued)).raw)
        ? { check, level: 'ok', what: `${who} has applied ${revision.change}` }
        : bad(`${who} still serves another certificate than ${issued}`)
    }
    if (error === undefined || isUnreachable(error))
      return {
        check,
        level: 'warn',
        what: `${who} does not answer, so it may not have applied ${revision.change}`,
        next: `${copy}Start it, or check that this machine can reach it.`,
      }
    if (!/authorization violation/i.test(error.message))
      return bad(`${who} does not run with the files in ${files}: ${error.message}`)
    const logins = await unappliedRevocations(authority, broker, now)
    const danger =
      logins.length === 0 ? '' : `; revoked logins may still work there: ${logins.join(', ')}`
    return bad(`${who} has not applied ${revision.change}${danger}`)
  }
  return Promise.all(authority.brokers.map(checkBroker))
}

/** The logins revoked after the change that a broker has loaded, or all if that is unknown. */
async function unappliedRevocations(
  authority: Authority,
  broker: Broker,
  now: Date,
): Promise<string[]> {
  let applied = ''
  for (const { credentials, lastRevoked } of authority.earlierRevisions(now)) {
    if ((await refusalOf(broker, credentials, authority.certificatePath)) !== undefined) continue
    applied = lastRevoked
    break
  }
  const later = authority.issued
    .flatMap(({ name, revoked = '' }) => (revoked > applied ? [{ name, revoked }] : []))
    .sort((left, right) => right.revoked.localeCompare(left.revoked))
  return [...new Set(later.map(({ name }) => name))].slice(0, namesMax)
}

/** Undefined if the broker does not answer. */
async function servedCertificate({ host, port }: Broker): Promise<X509Certificate | undefined> {
  const signal = AbortSignal.timeout(timeoutMs)
  const socket = connect(port, host)
  try {
    // A broker sends its INFO line before the TLS handshake.
    await once(socket, 'data', { signal })
    // Nothing is sent, and the caller compares the whole certificate.
    const secure = connectTls({ socket, rejectUnauthorized: false })
    await once(secure, 'secureConnect', { signal })
    const certificate = secure.getPeerX509Certificate()
    // The broker logs an error if the connection ends before the last part of the handshake is sent.
    await once(secure.end().resume(), 'close', { signal }).catch(() => {})
    return certificate
  } catch {
    return undefined
  } finally {
    socket.destroy()
  }
}

/** Why this very broker does not accept a login; undefined if it does. */
async function refusalOf(
  { host, port }: Broker,
  credentials: string,
  caFile: string,
): Promise<Error | undefined> {
  const transport = natsTransport({
    servers: [`tls://${host}:${port}`],
    ignoreClusterUpdates: true,
    credentials: new TextEncoder().encode(credentials),
    tls: { caFile },
    attemptTimeoutMs: timeoutMs,
  })
  try {
    await (await transport.connect({ name: 'meseta security status' })).close()
    return undefined
  } catch (error) {
    return ((error as Error).cause ?? error) as Error
  }
}
