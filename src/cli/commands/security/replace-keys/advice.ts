/** What to do after new keys. A thief may have written the old lists, so odd entries are left out. */
import { loginTags } from '../../../../../protocol/access/teams.ts'
import type { Authority, Issued } from '../../../../security/broker/authority.ts'
import { nameProblem, roleNames } from '../../../../security/broker/roles.ts'
import { type Credential, kindOf, scopesOf } from '../../../../security/http/credentials.ts'
import { readTokens, tokenFileOf } from '../../../../security/http/token-file.ts'
import { loginsOf, type Server } from '../../../../security/servers/server.ts'
import type { Step } from '../steps.ts'

/** The logins that work now, except the logins of the servers' own parts. */
export function formerLogins(old: Authority, servers: readonly Server[], now: Date): Issued[] {
  const ofServers = servers.flatMap(loginsOf).map(({ name }) => name)
  return old.holders.filter(
    ({ name, role, expires }) =>
      nameProblem(name) === undefined &&
      roleNames.includes(role) &&
      !ofServers.includes(name) &&
      (expires === undefined || new Date(expires) > now),
  )
}

export function formerTokens(old: Authority): Credential[] {
  return readTokens(tokenFileOf(old), old.ports.files).filter(
    ({ principal, expires }) =>
      nameProblem(principal) === undefined &&
      (expires === undefined || new Date(expires) > new Date()),
  )
}

const ttlFor = (expires: string | undefined) => (expires === undefined ? '' : ' --ttl DURATION')

/** @param dir the option `--dir`, if it is needed */
export function tokenLine(token: Credential, dir: string): string {
  const { principal, tags = [], expires } = token
  const kinds = new Set([
    kindOf(token),
    ...scopesOf(token),
    ...(tags.includes(loginTags.member) ? ['member'] : []),
  ])
  const flags = [...kinds].map((kind) => ` --${kind}`).join('')
  return `meseta security token ${principal}${flags}${ttlFor(expires)}${dir}`
}

/** The commands that give each of them a new login. */
export function loginLines(
  logins: readonly Issued[],
  tokens: readonly Credential[],
  { meseta, dir }: { readonly meseta: string; readonly dir: string },
): string[] {
  // `team member login` makes a login and a token.
  const ofTeams = logins.filter(({ tags }) => tags?.includes(loginTags.team))
  const members = ofTeams.map(({ name }) => name)
  const issueLine = ({ role, name, expires }: Issued) =>
    `meseta security issue ${role} ${name} --join${ttlFor(expires)}${dir}`
  return [
    ...ofTeams.map(({ name, expires }) => `${meseta} team member login ${name}${ttlFor(expires)}`),
    ...logins.filter(({ name }) => !members.includes(name)).map(issueLine),
    ...tokens.filter(({ principal }) => !members.includes(principal)).map((x) => tokenLine(x, dir)),
  ]
}

/** @param meseta the command, with what it needs to find the cluster */
export function afterwards(meseta: string): Step[] {
  return [
    [
      'Look for what a thief may have added or changed',
      ['team', 'service', 'job', 'framework', 'agent'].map((noun) => `${meseta} ${noun} ls`),
    ],
    [
      'Change the passwords in your secrets, because a thief may have read them',
      [`${meseta} secret ls`, `${meseta} secret set NAME`],
    ],
    [
      'Save a new backup. The earlier ones hold the old keys',
      [`${meseta} backup save FILE --passphrase-file PASSPHRASE-FILE`],
    ],
  ]
}
