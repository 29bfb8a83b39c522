/** `meseta security issue`: logins for the brokers. */

import { readFileSync } from 'node:fs'
import { loginTags } from '../../../../protocol/access/teams.ts'
import { defaultCluster } from '../../../../protocol/subjects.ts'
import { usage } from '../../../base/command-error.ts'
import { checkName, directorySetting, placeOf } from '../../../host/authority/place.ts'
import { reloadLine } from '../../../host/authority/revoking.ts'
import type { Authority } from '../../../security/broker/authority.ts'
import { encodeJoinToken } from '../../../security/broker/join-token.ts'
import { type Role, roles } from '../../../security/broker/roles.ts'
import { tagToken, tokenFileOf } from '../../../security/http/token-file.ts'
import * as option from '../../../settings/option.ts'
import { parseDuration } from '../../../terminal/times.ts'
import { command } from '../../options/command.ts'
import { roleOf, roleTable } from './roles.ts'

export const issueCommand = command({
  name: 'issue',
  operands: '<role> <name>',
  summary:
    'Issue credentials for a node, a framework or a person. No change on the brokers is needed.',
  about: `Roles:\n${roleTable}\n\nThe name of a node must match its credentials.`,
  examples: [
    ['meseta security issue agent host7', 'a file for --nats-credentials'],
    ['meseta security issue agent host7 --join', 'a token for "meseta join" on host7'],
    ['meseta security issue framework shop --ttl 90d', 'valid for 90 days'],
  ],
  own: {
    ...directorySetting,
    ttl: option.text('period of validity, as in 90d (default: until revoked)', 'DURATION'),
    join: option.flag('print a token for "meseta join", which contains the credentials'),
  },
  async run({ options, operands, terminal }) {
    const [given = '', name = ''] = operands
    const role = roleOf(given)
    checkName(name)
    const place = placeOf(options.dir, terminal)
    place.refuseServerLogin(name)
    if (place.isShared && role === 'master')
      throw usage('masters of this cluster run on its servers', 'meseta join-token create server')
    const now = new Date()
    const lifeMs = options.ttl === '' ? undefined : parseDuration(options.ttl, '--ttl')
    const expires = lifeMs === undefined ? undefined : new Date(now.getTime() + lifeMs)
    const needsReload = await place.change((authority) => {
      const present = authority.find(name)
      if (present !== undefined && present.role !== role)
        throw usage(
          `${name} is already the name of ${roles[present.role].about}`,
          'Choose another name.',
        )
      if (role === 'member') tagToken(tokenFileOf(authority), name, loginTags.member)
      return authority.issue({ role, name, expires }, now)
    })
    const authority = place.open()
    if (needsReload && !place.isShared)
      terminal.note(
        role === 'master'
          ? `The brokers let the masters reach ${name} only after a reload. ${reloadLine(authority)}`
          : `The brokers have no spare account left, or do not know this role yet, so ${name} can log in only after a reload. ${reloadLine(authority)}`,
      )
    if (authority.outdated.includes(role))
      terminal.note(
        `An older release made the key of this role, so ${name} shares its inbox with other logins. To separate them: meseta security rotate ${role}`,
      )
    if (isNewMaster(authority, role, name) && !place.isShared)
      terminal.note(
        `Start ${name} with --join, and run "meseta log add ${name}". Then keep other nodes away from its log: meseta security init --masters ${[...authority.masters, name].join(',')} --yes`,
      )
    if (role === 'member')
      terminal.note(
        `${name} can work only in a team: meseta team member add TEAM ${name} --no-login`,
      )
    if (role === 'framework')
      terminal.note(
        `${name} runs tasks as nobody and mounts no host paths, unless a rule allows more.`,
      )
    const path = authority.credentialsPath(name)
    if (options.join) {
      const credentials = readFileSync(path, 'utf8')
      return terminal.out(
        `${encodeJoinToken({ ...authority.memberOf(role, name), credentials })}\n`,
      )
    }
    terminal.out(`${path}\n`)
    terminal.note(`Use it with: ${useOf(authority, role, name)}`)
  },
})

const isNewMaster = ({ masters }: Authority, role: Role, name: string) =>
  role === 'master' && !masters.includes(name)

/** The command that the owner of the credentials runs next. */
function useOf(authority: Authority, role: Role, name: string): string {
  const configuration = authority.configurationPath(name)
  if (role === 'master' || role === 'agent')
    return `meseta start --config ${configuration} ${role} --work-dir ${name}${isNewMaster(authority, role, name) ? ' --join' : ''}`
  if (['member', 'operator', 'admin'].includes(role)) return `export MESETA_CONFIG=${configuration}`
  const cluster = authority.cluster === defaultCluster ? '' : `MESETA_CLUSTER=${authority.cluster} `
  return `${cluster}MESETA_NATS_URL=${authority.servers} MESETA_NATS_CREDENTIALS=${authority.credentialsPath(name)}`
}
