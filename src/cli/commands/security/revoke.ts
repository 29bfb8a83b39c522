import { commandError } from '../../errors.ts'
import { command } from '../../options/command.ts'
import { confirmed, yesSetting } from '../../options/shared-settings.ts'
import { findingsOf, reloadLine } from './brokers.ts'
import { directorySetting, placeOf } from './place.ts'

export const revokeCommand = command({
  name: 'revoke',
  operands: '<name>',
  summary: 'Revoke all credentials of a name.',
  examples: [['meseta security revoke host7 --yes', 'host7 was stolen']],
  shared: { ...yesSetting },
  own: { ...directorySetting },
  async run({ options, operands, terminal }) {
    const [name = ''] = operands
    const place = placeOf(options.dir, terminal)
    place.refuseServerLogin(name)
    const authority = place.open()
    const user = authority.find(name) ?? authority.issued.find((each) => each.name === name)
    if (user === undefined) throw commandError('NOT_FOUND', { kind: 'user', id: name })
    const isRepeated = user.revoked !== undefined && authority.revision(new Date()) !== undefined
    if (user.revoked === undefined)
      confirmed(options, `${name} loses its connection and cannot reconnect`)
    if (!isRepeated) await place.change((each) => each.revoke(name, new Date()))
    terminal.out(`${name} is revoked\n`)
    if (isRepeated) {
      for (const { what, next = '' } of await findingsOf(place))
        terminal.note(`${what}. ${next}`.trim())
    } else if (!place.isShared) {
      terminal.note(`The brokers have not applied this yet, so ${name} can still log in.`)
      terminal.note(reloadLine(authority))
    }
    if (user.role === 'agent')
      terminal.note(
        'If its credentials may have been stolen, also replace the key with which agents admit executors: meseta security rotate agent',
      )
  },
})
