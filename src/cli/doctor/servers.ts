/** What only a server can tell about the keys and logins of its cluster. */
import type { Authority } from '../../security/broker/authority.ts'
import { waitingLogins } from '../../security/servers/restore.ts'
import type { Host } from '../daemon/host.ts'
import { dirFlag } from '../daemon/launch.ts'
import type { Finding } from './finding.ts'

/** How many logins a finding names. */
const namesMax = 10

export async function* checkServers(host: Host, authority: Authority): AsyncGenerator<Finding> {
  const names = [...new Set(waitingLogins(authority).map(({ name }) => name))]
  const more = names.length > namesMax ? ` and ${names.length - namesMax} more` : ''
  if (names.length > 0)
    yield {
      check: 'waiting-logins',
      level: 'warn',
      what: `these logins have been refused since the restore: ${names.slice(0, namesMax).join(', ')}${more}`,
      next: `Confirm or revoke them: meseta security confirm${dirFlag(host)}`,
    }
}
