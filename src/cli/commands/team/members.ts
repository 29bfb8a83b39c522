/** `meseta team member`: the members of teams, and their logins. */

import { readFileSync } from 'node:fs'
import { loginTags } from '../../../../protocol/access/teams.ts'
import { AddMember, ForgetMember, RemoveMember } from '../../../../protocol/operator/index.ts'
import { CommandError, codeOf, usage } from '../../../base/command-error.ts'
import {
  type ClusterClient,
  type ConnectionOptions,
  credentialsFileOf,
} from '../../../cluster/connection.ts'
import { teamsOf } from '../../../cluster/teams.ts'
import {
  checkName,
  defaultDirectory,
  directorySetting,
  type Place,
  placeOf,
} from '../../../host/authority/place.ts'
import { reloadLine, revokeNames } from '../../../host/authority/revoking.ts'
import { authorityOf } from '../../../host/doctor/authority.ts'
import { webAddress } from '../../../host/files/web-address.ts'
import type { Authority } from '../../../security/broker/authority.ts'
import { encodeJoinToken } from '../../../security/broker/join-token.ts'
import { newToken, readTokens, setToken, tokenFileOf } from '../../../security/http/token-file.ts'
import * as option from '../../../settings/option.ts'
import { formerMemberWarnings } from '../../../submit/former-member.ts'
import type { Terminal } from '../../../terminal/terminal.ts'
import { parseDuration } from '../../../terminal/times.ts'
import { clusterCommand } from '../../options/cluster-command.ts'
import { noun } from '../../options/command.ts'
import { warnOfIgnored } from '../../options/ignored-flags.ts'
import { findTeam } from './teams.ts'

const ttlSetting = {
  ttl: option.text(
    'period of validity of her login, as in 90d (default: until revoked)',
    'DURATION',
  ),
}

const lifeMsOf = (ttl: string) => (ttl === '' ? undefined : parseDuration(ttl, '--ttl'))

const add = clusterCommand({
  name: 'add',
  operands: '<team> <name>',
  summary: 'Add a member to a team, and print the line that logs her in.',
  about:
    'She runs the line on her own machine. It sets up the command, and shows her token for the web UI. Send it to her ' +
    'privately. If she is already in the team, she gets a new line. If she is in another one, she keeps her login; ' +
    '--ttl then issues a further one, and replaces her token.',
  examples: [
    ['meseta team member add shop ann', 'prints "meseta join ..."'],
    ['meseta team member add shop ann --ttl 90d', 'her login ends after 90 days'],
    ['meseta team member add shop spark --no-login', 'limit a login that exists, or comes later'],
  ],
  own: {
    ...directorySetting,
    ...ttlSetting,
    login: option.flag('issue a login and a token', { default: true }),
    as_default: option.flag('make it the team of her names without a role'),
  },
  async run({ client, options, operands: [team = '', name = ''], terminal, sources }) {
    if (options.login) checkName(name)
    const lifeMs = lifeMsOf(options.ttl)
    const { teams } = await teamsOf(client)
    const isInTeam = findTeam(teams, team).members.includes(name)
    const { as_default } = options
    const keepsLogin =
      (as_default || !isInTeam) && teams.some(({ members }) => members.includes(name))
    const place = keysOf(options, terminal)
    const present = place?.open().find(name)
    if (present !== undefined && !['member', 'operator', 'framework'].includes(present.role))
      throw usage(
        `${name} is a login of the role ${present.role}, which a team cannot limit`,
        'Choose another name.',
      )
    // The team first, so that the login never exists without it.
    await client.master(AddMember, {
      add_member: { team, name, ...(as_default && { as_default }) },
    })
    terminal.note(`${name} is in the team ${team}${as_default ? ', which is her default' : ''}.`)
    if (present?.role === 'operator')
      terminal.note(
        `warning: ${name} is an operator, and so hears the events of all teams. To end that, run "meseta security revoke ${name} --yes", and repeat this command.`,
      )
    if (!options.login || (present !== undefined && present.role !== 'member'))
      return warnOfIgnored({ sources, terminal }, ['--ttl'], `because ${name} gets no new login`)
    if (
      present !== undefined &&
      present.waiting === undefined &&
      keepsLogin &&
      lifeMs === undefined
    )
      return terminal.note(`She keeps her login. For a new one: meseta team member login ${name}`)
    await printLogin(place, name, lifeMs, terminal)
  },
})

const login = clusterCommand({
  name: 'login',
  operands: '<name>',
  summary: 'Print a new line that logs a member in.',
  about:
    'Her teams stay as they are. Her former token for the web UI ends, and her former login stays valid until it is revoked.',
  examples: [
    ['meseta team member login ann', 'for another machine, or after new keys'],
    ['meseta team member login ann --ttl 90d', 'valid for 90 days'],
  ],
  own: { ...directorySetting, ...ttlSetting },
  async run({ client, options, operands: [name = ''], terminal }) {
    checkName(name)
    const lifeMs = lifeMsOf(options.ttl)
    if (!(await teamsOf(client)).teams.some(({ members }) => members.includes(name)))
      throw new CommandError(
        'NOT_FOUND',
        `${name} is not in a team`,
        `To add her: meseta team member add TEAM ${name}`,
      )
    const place = keysOf(options, terminal)
    const { role = 'member' } = place?.open().find(name) ?? {}
    if (role !== 'member')
      throw usage(`${name} is a login of the role ${role}`, `meseta security issue ${role} ${name}`)
    await printLogin(place, name, lifeMs, terminal)
  },
})

const rm = clusterCommand({
  name: 'rm',
  operands: '<team> <name>',
  summary: 'Remove a member from a team.',
  about:
    'She loses her access to it within seconds, open shells included. Its services and jobs go on. If it was her last ' +
    'team, she can do nothing, and her login and her token are revoked. The command names the services and jobs that run ' +
    'as her account, that she applied, or whose logins she may have copied. With --member-users, no new task starts as her account.',
  examples: [['meseta team member rm shop ann', 'ann has left']],
  own: directorySetting,
  async run({ client, options, operands: [team = '', name = ''], terminal }) {
    const { teams, former_members } = await teamsOf(client)
    const { members } = findTeam(teams, team)
    // A repeated command completes one that was interrupted.
    if (!members.includes(name) && !former_members.includes(name))
      throw new CommandError(
        'NOT_FOUND',
        `${name} is not in the team ${team}`,
        `Its members: ${members.join(', ') || 'none'}`,
      )
    await client.master(RemoveMember, { remove_member: { team, name } })
    terminal.out(`removed ${name} from the team ${team}\n`)
    await endMembership(client, [name], options, terminal)
    for (const warning of await formerMemberWarnings(client, team, name)) terminal.note(warning)
  },
})

const forget = clusterCommand({
  name: 'forget',
  operands: '<name>',
  summary: 'Let the name of a former member be used for an ordinary login.',
  about:
    'A name that has left its last team can do nothing, whichever login has it. Afterwards an operator or a token of ' +
    'that name is no longer limited.',
  examples: [['meseta team member forget ann', 'before ann becomes an operator']],
  async run({ client, operands: [name = ''], terminal }) {
    const { teams, former_members } = await teamsOf(client)
    if (!former_members.includes(name) && !teams.some(({ members }) => members.includes(name)))
      throw new CommandError('NOT_FOUND', `${name} is not a former member of a team`)
    await client.master(ForgetMember, { forget_member: { name } })
    terminal.out(`teams no longer limit the name ${name}\n`)
  },
})

export const memberCommand = noun('member', 'Add and remove the members of a team.', [
  add,
  login,
  rm,
  forget,
])

type KeyOptions = Pick<ConnectionOptions, 'nats_credentials'> & { readonly dir: string }

/** The authority that `--dir` names, else the one beside the command's own login. */
function keysOf({ dir, nats_credentials }: KeyOptions, terminal: Terminal): Place | undefined {
  const isNamed = dir !== defaultDirectory
  const own = isNamed ? undefined : authorityOf(credentialsFileOf(nats_credentials))
  const place = placeOf(own?.directory ?? dir, terminal)
  try {
    place.open()
    return place
  } catch (error) {
    if (isNamed || codeOf(error) !== 'NOT_FOUND') throw error
    return undefined
  }
}

/** Issues a login and a token, and prints the command that installs both. */
async function printLogin(
  place: Place | undefined,
  name: string,
  lifeMs: number | undefined,
  terminal: Terminal,
): Promise<void> {
  if (place === undefined)
    throw new CommandError(
      'NOT_FOUND',
      `${name} gets no login, because the keys of the cluster are not on this machine`,
      'Repeat the command on a server, or with --dir where "meseta security init" keeps them.',
    )
  const now = new Date()
  const expires = lifeMs === undefined ? undefined : new Date(now.getTime() + lifeMs)
  const hasLogin = place.open().find(name) !== undefined
  const token = newToken()
  const tags = [loginTags.member, loginTags.team]
  const needsReload = await place.change((authority: Authority) => {
    const terms = { principal: name, tags, ...(expires && { expires: expires.toISOString() }) }
    setToken(tokenFileOf(authority), token, terms)
    return authority.issue({ role: 'member', name, expires, tags }, now)
  })
  const authority = place.open()
  if (needsReload && !place.isShared)
    terminal.note(`She can log in only after a reload of the brokers. ${reloadLine(authority)}`)
  if (hasLogin && expires !== undefined)
    terminal.note(
      `warning: --ttl limits only this login, and the token that replaces hers. To end her former logins, run "meseta security revoke ${name} --yes", and repeat this command.`,
    )
  const { host } = place
  const line = encodeJoinToken({
    ...authority.memberOf('member', name),
    credentials: readFileSync(authority.credentialsPath(name), 'utf8'),
    http_token: token,
    ...(host && { web: webAddress(host) }),
  })
  terminal.note('Send this line privately. The member runs it on their own machine to log in:')
  terminal.out(`meseta join ${line}\n`)
}

/** Revokes each of these logins that has no team left, unless it is more than a member. */
export async function endMembership(
  client: ClusterClient,
  names: readonly string[],
  options: KeyOptions,
  terminal: Terminal,
): Promise<void> {
  const { former_members } = await teamsOf(client)
  const leaving = names.filter((name) => former_members.includes(name))
  for (const name of names.filter((each) => !leaving.includes(each)))
    terminal.note(
      `If that was the default team of ${name}, she must now name a role. To give her another: meseta team member add TEAM ${name} --as-default`,
    )
  if (leaving.length === 0) return
  const place = keysOf(options, terminal)
  const tokens = place ? readTokens(tokenFileOf(place)).map(({ principal }) => principal) : []
  const revoked = leaving.filter((name) => {
    const login = place?.open().find(name)
    return login === undefined ? tokens.includes(name) : login.role === 'member'
  })
  if (place !== undefined && revoked.length > 0) await revokeNames(place, revoked, terminal)
  for (const name of leaving)
    terminal.out(
      `${name} has no team left, and ${revoked.includes(name) ? 'is revoked' : 'can do nothing'}\n`,
    )
}
