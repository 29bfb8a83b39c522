/** Ends logins, on a server or in the directory of an authority. */
import { EndSessions } from '../../../protocol/operator/index.ts'
import { withCluster } from '../../cluster/connection.ts'
import type { Authority } from '../../security/broker/authority.ts'
import { removeToken, tokenFileOf } from '../../security/http/token-file.ts'
import type { Terminal } from '../../terminal/terminal.ts'
import { checkLine, type Place } from './place.ts'

/** Ends the logins, tokens and shells of these names. */
export async function revokeNames(
  place: Place,
  names: readonly string[],
  { note }: Terminal,
): Promise<void> {
  const logins = await place.change((authority) => {
    const issued = names.filter((name) => authority.issued.some((each) => each.name === name))
    for (const name of issued) authority.revoke(name, new Date())
    for (const name of names) removeToken(tokenFileOf(authority), name)
    return issued
  })
  const { host } = place
  if (host !== undefined) {
    // A shell also ends by itself, 20 s after its client has gone. So a failure is not an error.
    await withCluster(host.connection, async (client) => {
      for (const principal of names)
        await client.master(EndSessions, { end_sessions: { principal } })
    }).catch(({ message }: Error) => note(`Open shells may go on for half a minute: ${message}`))
  } else if (logins.length > 0) {
    note(`The brokers have not applied this yet, so ${logins.join(', ')} can still log in.`)
    note(reloadLine(place.open()))
  }
}

/** Brokers read the list of revocations only when reloaded. */
export function reloadLine(authority: Authority): string {
  const places = authority.brokers.map(
    (broker) => `${authority.brokerDirectory(broker)}/accounts.conf`,
  )
  return `Copy accounts.conf to each broker that does not use the local file, and reload the brokers with "nats-server --signal reload":\n  ${places.join('\n  ')}\n${checkLine(authority)}`
}
