/** What only a server can tell about the keys and logins of its cluster. */
import { codeOf } from '../../base/command-error.ts'
import type { Authority } from '../../security/broker/authority.ts'
import { waitingLogins } from '../../security/servers/restore.ts'
import { certificateOf } from '../../security/servers/shared-authority.ts'
import { type Host, locally } from '../files/host.ts'
import { listOf, meetServer } from '../files/requests.ts'
import { dirFlag } from '../setup/launch.ts'
import type { Finding } from './finding.ts'

/** How many logins a finding names. */
const namesMax = 10

/** Names of servers. Those that do not answer are in neither list. */
export interface Survey {
  readonly withOtherKeys: readonly string[]
  /** They have a later version of the authority than this one. */
  readonly ahead?: readonly string[]
}

async function surveyServers(host: Host): Promise<Survey> {
  const { shared, server: own } = host
  const ca = certificateOf(shared)
  const survey = { withOtherKeys: [] as string[], ahead: [] as string[] }
  await Promise.all(
    shared.servers.map(async (each) => {
      const server = each.id === own?.id ? locally(each) : each
      const refusal = await meetServer(host, server, host.ports.certificates.pinOf(ca)).then(
        () => undefined,
        codeOf,
      )
      if (refusal === 'DENIED') survey.withOtherKeys.push(each.name)
      const list = refusal === undefined ? await listOf(host, server, { ca }) : undefined
      if (list !== undefined && list.version > shared.version) survey.ahead.push(each.name)
    }),
  )
  for (const names of Object.values(survey)) names.sort()
  return survey
}

export async function checkServers(host: Host, authority: Authority): Promise<Finding[]> {
  return [...checkKeys(host, await surveyServers(host)), ...checkWaiting(host, authority)]
}

function* checkWaiting(host: Host, authority: Authority): Generator<Finding> {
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

export function* checkKeys(host: Host, { withOtherKeys, ahead = [] }: Survey): Generator<Finding> {
  const { keys_made_by, replacement } = host.shared
  const replace = `meseta security replace-keys${dirFlag(host)}`
  if (ahead.length > 0)
    yield {
      check: 'old-keys',
      level: 'warn',
      what: `this server has not stored the latest keys and logins, which these have: ${ahead.join(', ')}`,
      next: 'It fetches them every few seconds. If that fails, as on a full disk, its log says why: journalctl -u meseta',
    }
  // With other keys on some server, their replacement has begun there.
  if (keys_made_by === undefined && withOtherKeys.length === 0)
    yield {
      check: 'exposed-keys',
      level: 'warn',
      what: 'the keys of this cluster may be exposed: a server of release 0.3.0 has held them',
      next: `Replace them (docs/operate/keys.md): ${replace}`,
    }
  if (withOtherKeys.length > 0)
    yield {
      check: 'other-keys',
      level: 'bad',
      what: `these servers have other keys than this one: ${withOtherKeys.join(', ')}`,
      next: `On each server with the old keys, run the line that "${replace}" printed. "meseta join-token create server" prints another; add --yes to it.`,
    }
  if (replacement?.pending !== undefined)
    yield {
      check: 'replaced-keys',
      level: 'warn',
      what: 'the key of the secrets is not replaced yet',
      next: `That needs a majority of the servers with the new keys. To see the steps again, on the server where you began: ${replace}`,
    }
}
