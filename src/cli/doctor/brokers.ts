/** Whether the brokers have loaded the last change of their authority, such as a revocation. */

import { isUnreachable, natsTransport } from '../../adapters/nats/nats.ts'
import type { Authority } from '../../security/broker/authority.ts'
import type { Broker } from '../../security/broker/brokers.ts'
import type { Finding } from './finding.ts'

/** How many revoked logins a finding names. */
const namesMax = 10

/** One finding for each broker, or none if an older release made the last change. */
export async function checkBrokers(authority: Authority, now: Date): Promise<Finding[]> {
  const revision = authority.revision(now)
  if (revision === undefined) return []
  const revoked = authority.issued
    .flatMap(({ name, revoked }) => (revoked === undefined ? [] : [{ name, revoked }]))
    .sort((left, right) => right.revoked.localeCompare(left.revoked))
  const names = [...new Set(revoked.map(({ name }) => name))].slice(0, namesMax)
  const danger =
    names.length === 0 ? '' : `; revoked logins may still work there: ${names.join(', ')}`
  const checkBroker = async (broker: Broker): Promise<Finding> => {
    const check = 'broker-files'
    const who = `the broker ${broker.host}:${broker.port}`
    const error = await refusalOf(broker, revision.credentials, authority.certificatePath)
    if (error === undefined)
      return { check, level: 'ok', what: `${who} has applied ${revision.change}` }
    const files = authority.brokerDirectory(broker)
    const copy = broker.directory === undefined ? '' : `Copy ${files}/accounts.conf to it. `
    if (isUnreachable(error))
      return {
        check,
        level: 'warn',
        what: `${who} does not answer, so it may not have applied ${revision.change}`,
        next: `${copy}Start it, or check that this machine can reach it.`,
      }
    const isRefused = /authorization violation/i.test(error.message)
    return {
      check,
      level: 'bad',
      what: isRefused
        ? `${who} has not applied ${revision.change}${danger}`
        : `${who} does not run with the files in ${files}: ${error.message}`,
      next: `${copy}Reload it with "nats-server --signal reload". If its log says "Failed to reload", restart it.`,
    }
  }
  return Promise.all(authority.brokers.map(checkBroker))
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
    attemptTimeoutMs: 5_000,
  })
  try {
    await (await transport.connect({ name: 'meseta security status' })).close()
    return undefined
  } catch (error) {
    return ((error as Error).cause ?? error) as Error
  }
}
