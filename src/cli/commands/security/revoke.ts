import { commandError } from '../../../base/command-error.ts'
import { directorySetting, placeOf } from '../../../host/authority/place.ts'
import { revokeNames } from '../../../host/authority/revoking.ts'
import { readTokens, tokenFileOf } from '../../../security/http/token-file.ts'
import { confirmed, yesSetting } from '../../../settings/shared-settings.ts'
import { command } from '../../options/command.ts'
import { findingsOf } from './brokers.ts'

export const revokeCommand = command({
  name: 'revoke',
  operands: '<name>',
  summary: 'Revoke all credentials of a name.',
  about:
    'This ends its logins and its token for HTTP. On servers, its connections, browser sessions, streams and shells end within ' +
    'seconds. Its services and jobs go on.',
  examples: [['meseta security revoke agent-host7 --yes', 'the agent host7 was stolen']],
  shared: yesSetting,
  own: directorySetting,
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
