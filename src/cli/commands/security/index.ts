import { CommandError, exitCodes } from '../../../base/command-error.ts'
import { checkLine, directorySetting, placeOf } from '../../../host/authority/place.ts'
import { reloadLine } from '../../../host/authority/revoking.ts'
import { showFinding } from '../../../host/doctor/finding.ts'
import { confirmed, outputSettings, yesSetting } from '../../../settings/shared-settings.ts'
import { renderJson } from '../../../terminal/listing.ts'
import { command, noun } from '../../options/command.ts'
import { findingsOf } from './brokers.ts'
import { canCommand } from './can.ts'
import { confirmCommand } from './confirm.ts'
import { initCommand } from './init.ts'
import { issueCommand } from './issue.ts'
import { lsCommand } from './ls.ts'
import { replaceKeysCommand } from './replace-keys/index.ts'
import { revokeCommand } from './revoke.ts'
import { roleOf } from './roles.ts'
import { tokenCommand } from './token.ts'

const status = command({
  name: 'status',
  summary: 'Check that every broker has applied the last revocation, renewal or other change.',
  about: 'Logs in to each broker. Exits with 1 if one has not applied it, or does not answer.',
  examples: [['meseta security status', 'after a reload of the brokers']],
  shared: outputSettings,
  own: directorySetting,
  async run({ options, terminal }) {
    const findings = await findingsOf(placeOf(options.dir, terminal))
    if (findings.length === 0)
      throw new CommandError(
        'NOT_FOUND',
        'an older release made the last change, and left nothing by which to check the brokers',
        'Repeat the last "meseta security revoke", and reload the brokers.',
      )
    if (options.output === 'json') terminal.out(renderJson(findings))
    else for (const finding of findings) showFinding(finding, terminal)
    return findings.every(({ level }) => level === 'ok') ? exitCodes.ok : exitCodes.failure
  },
})

const renew = command({
  name: 'renew',
  summary: 'Renew the certificates of the authority and the brokers.',
  about: 'The keys stay the same, so all credentials stay valid and the cluster keeps running.',
  examples: [['meseta security renew', 'when "meseta doctor" says that it is due']],
  own: directorySetting,
  async run({ options, terminal }) {
    const place = placeOf(options.dir, terminal)
    await place.change((each) => each.renew(new Date()))
    const authority = place.open()
    terminal.out(`${authority.certificatePath}\n`)
    if (place.isShared)
      return terminal.note('Give this file to clients that check certificates strictly.')
    const places = authority.brokers.map((broker) => `\n  ${authority.brokerDirectory(broker)}`)
    terminal.note(
      `Give this file to clients that check certificates strictly. Copy cert.pem, ca.pem and accounts.conf to each broker that does not use the local files, and reload the brokers with "nats-server --signal reload":${places.join('')}\n${checkLine(authority)}`,
    )
  },
})

const rotate = command({
  name: 'rotate',
  operands: '<role...>',
  summary: 'Replace the signing keys of roles and all their credentials.',
  about:
    'It prints the next steps. In a cluster that you set up by hand, replace the old credentials with the new ones, then reload the ' +
    'brokers, which invalidates the old ones. Nodes detect changes of the file.',
  examples: [['meseta security rotate agent --yes', 'new credentials for all agents']],
  shared: yesSetting,
  own: directorySetting,
  async run({ options, operands, terminal }) {
    const chosen = [...new Set(operands.map(roleOf))]
    const place = placeOf(options.dir, terminal)
    const authority = place.open()
    const what = `${chosen.length === 1 ? 'role' : 'roles'} ${chosen.join(', ')}`
    const lockout = chosen.includes('agent')
      ? ', and every agent that is not on a server must join again'
      : ''
    confirmed(
      options,
      `all credentials of the ${what} become invalid${place.isShared ? ` at once${lockout}` : ''}`,
    )
    const names = await place.change((each) =>
      chosen.flatMap((role) => each.rotate(role, new Date())),
    )
    terminal.out(names.map((name) => `${authority.credentialsPath(name)}\n`).join(''))
    if (!place.isShared) terminal.note(reloadLine(authority))
    else if (chosen.includes('agent'))
      terminal.note(
        'The agents of servers follow by themselves. Others are locked out until their hosts join again: meseta join-token create agent',
      )
  },
})

export const securityCommand = noun(
  'security',
  'Manage credentials, certificates and the configuration of brokers.',
  [
    initCommand,
    issueCommand,
    revokeCommand,
    confirmCommand,
    rotate,
    replaceKeysCommand,
    renew,
    status,
    lsCommand,
    tokenCommand,
    canCommand,
  ],
)
