import { CommandError, usage } from '../../../base/command-error.ts'
import { namesIn } from '../../../cluster/ids.ts'
import { directorySetting, placeOf } from '../../../host/authority/place.ts'
import type { Authority } from '../../../security/broker/authority.ts'
import { decideLogins, waitingLogins } from '../../../security/servers/restore.ts'
import * as option from '../../../settings/option.ts'
import { yesSetting } from '../../../settings/shared-settings.ts'
import { renderFacts } from '../../../terminal/listing.ts'
import { command } from '../../options/command.ts'
import { loginFacts } from './logins.ts'

export const confirmCommand = command({
  name: 'confirm',
  operands: '[names...]',
  summary: 'After a restore, let the logins and HTTP tokens of the backup work again.',
  about:
    'A backup lacks the revocations that came after it. So after "meseta init --from-backup", all logins wait, except those of agents. ' +
    'Without --yes, the command only lists them. With names, it confirms only these, and the others go on waiting.',
  examples: [
    ['meseta security confirm', 'list the logins that wait'],
    ['meseta security confirm --except bob --yes', 'revoke bob, and confirm all others'],
    ['meseta security confirm proxy --yes', 'only this one'],
  ],
  shared: yesSetting,
  own: {
    ...directorySetting,
    except: option.text('names to revoke instead, separated by commas', 'NAME,...'),
    force: option.flag('confirm although the teams and rules of the backup were not restored'),
  },
  async run({ options, operands, terminal }) {
    const place = placeOf(options.dir, terminal)
    const authority = place.open()
    const waiting = place.isShared ? waitingLogins(authority) : []
    const chosen = namesIn(operands)
    const refused = namesIn([options.except]).filter(Boolean)
    // A mistyped name after --except would let its login return.
    const unknown = [...chosen, ...refused].find((name) => !waiting.some((x) => x.name === name))
    if (unknown !== undefined)
      throw new CommandError(
        'NOT_FOUND',
        `no login of the name ${JSON.stringify(unknown)} is waiting`,
        'To list those that wait: meseta security confirm',
      )
    if (waiting.length === 0) return terminal.out('No login is waiting.\n')
    if (!options.yes) {
      terminal.out(`These logins wait:\n${renderFacts(loginFacts(waiting), terminal)}`)
      terminal.note(adviceFor(authority))
      if (chosen.length + refused.length > 0) throw usage('--yes: is required to confirm logins')
      return
    }
    if (place.host?.shared.restoring && !options.force)
      throw new CommandError(
        'CONFLICT',
        'the restore is not complete, so teams and rules may not limit these logins',
        'Repeat "meseta init --from-backup". If the backup has no registry, add the teams again, and use --force.',
      )
    const verdictOn = ({ name }: { readonly name: string }) => {
      if (refused.includes(name)) return 'revoke'
      return chosen.length === 0 || chosen.includes(name) ? 'confirm' : undefined
    }
    await place.change((each) => decideLogins(each, verdictOn, new Date()))
    const outcomes = { confirm: 'is confirmed', revoke: 'is revoked', none: 'still waits' }
    for (const name of new Set(waiting.map((each) => each.name)))
      terminal.out(`${name} ${outcomes[verdictOn({ name }) ?? 'none']}\n`)
    terminal.note(teamsAdvice)
  },
})

const teamsAdvice = 'Teams and their members come from the backup. Check them: meseta team ls'

function adviceFor({ issued }: Authority): string {
  const agents = issued.filter(({ role, revoked }) => role === 'agent' && revoked === undefined)
  return [
    teamsAdvice,
    ...(agents.length === 0
      ? []
      : [
          'Agents do not wait. Look for revoked ones in "meseta security ls", and revoke them again.',
        ]),
    'Then confirm all but those that you revoked after the backup: meseta security confirm --except NAME,... --yes',
  ].join('\n')
}
