import { EndSessions } from '../../../../protocol/operator/index.ts'
import { commandError } from '../../../base/command-error.ts'
import { withCluster } from '../../../cluster/connection.ts'
import { readTokens, removeToken, tokenFileOf } from '../../../security/http/token-file.ts'
import { confirmed, yesSetting } from '../../../settings/shared-settings.ts'
import type { Terminal } from '../../../terminal/terminal.ts'
import { command } from '../../options/command.ts'
import { findingsOf, reloadLine } from './brokers.ts'
import { directorySetting, type Place, placeOf } from './place.ts'

export const revokeCommand = command({
  name: 'revoke',
  operands: '<name>',
  summary: 'Revoke all credentials of a name.',
  about:
    'This ends its logins and its token for HTTP. On servers, its connections, browser sessions, streams and shells end within ' +
    'seconds. Its services and jobs go on.',
  examples: [['meseta security revoke host7 --yes', 'host7 was stolen']],
  shared: { ...yesSetting },
  own: { ...directorySetting },
  async run({ options, operands, terminal }) {
    const [name = ''] = operands
    const place = placeOf(options.dir, terminal)
    place.refuseServerLogin(name)
    const authority = place.open()
    const user = authority.find(name) ?? authority.issued.find((each) => each.name === name)
    const hasToken = readTokens(tokenFileOf(place)).some(({ principal }) => principal === name)
    if (user === undefined && !hasToken) throw commandError('NOT_FOUND', { kind: 'user', id: name })
    const isValid = hasToken || user?.revoked === undefined
    if (isValid) confirmed(options, `${name} loses its connection and cannot reconnect`)
    const isRepeated = !isValid && authority.revision(new Date()) !== undefined
    if (!isRepeated) await revokeNames(place, [name], terminal)
    terminal.out(`${name} is revoked\n`)
    if (isRepeated) {
      for (const { what, next = '' } of await findingsOf(place))
        terminal.note(`${what}. ${next}`.trim())
    }
    if (user?.role === 'agent')
      terminal.note(
        'If its credentials may have been stolen, also replace the key with which agents admit executors: meseta security rotate agent',
      )
  },
})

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
