/** What an operator who has the keys of the cluster should renew. */
import { existsSync, readFileSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { loginTags } from '../../../protocol/access/teams.ts'
import { Authority, type Issued } from '../../security/broker/authority.ts'
import { claimsOf, sharesInbox } from '../../security/broker/tokens.ts'
import type { Finding } from './finding.ts'

/** How long before their end credentials are to be renewed. */
export const renewDays = 30
const dayMs = 86_400_000
/** How many logins a finding names. */
const namesMax = 10

/**
 * The authority that issued these credentials, if they lie in its directory.
 * @param credentials path of a `.creds` file; may be empty
 */
export function authorityOf(credentials: string): Authority | undefined {
  const directory = directoryOf(credentials)
  if (credentials === '' || !existsSync(join(directory, 'authority.json'))) return undefined
  return Authority.open(directory)
}

const directoryOf = (credentials: string) => dirname(dirname(resolve(credentials)))

/** Looks at that authority, or at the credentials alone if it is elsewhere. */
export function checkAuthority(credentials: string, nowMs: number): Finding[] {
  const authority = authorityOf(credentials)
  if (authority === undefined) return checkLoginFile(credentials)
  const directory = directoryOf(credentials)
  return [
    ...checkOutdated(authority, directory),
    ...checkFrameworkLogins(authority.issued, directory, nowMs),
    ...checkExpiryDates(authority.issued, directory, nowMs),
    ...authority.dueCertificates(new Date(nowMs)).map(
      (what): Finding => ({
        check: 'certificates',
        level: 'warn',
        what,
        next: `Renew it, without downtime: meseta security renew --dir ${directory}`,
      }),
    ),
  ]
}

function checkLoginFile(path: string): Finding[] {
  let credentials: string
  try {
    credentials = readFileSync(path, 'utf8')
  } catch {
    // There are none, or the attempt to connect will report the problem.
    return []
  }
  if (!sharesInbox(credentials)) return []
  return [
    {
      check: 'credentials',
      level: 'warn',
      what: `the credentials of ${claimsOf(credentials).name} have a key from an older release: other logins can receive their answers`,
      next: 'Rotate them on the machine with the authority: meseta security rotate ROLE',
    },
  ]
}

function checkOutdated({ outdated, issued }: Authority, directory: string): Finding[] {
  if (outdated.length === 0) return []
  const holders = issued.filter(({ role, revoked }) => outdated.includes(role) && !revoked)
  const names = [...new Set(holders.map(({ name }) => name))]
  const who = names.length === 0 ? '' : ` (${namesText(names)})`
  return [
    {
      check: 'credentials',
      level: names.length === 0 ? 'info' : 'warn',
      what: `an older release made the keys of the roles ${outdated.join(', ')}: their logins${who} share their inboxes, and can receive answers meant for others`,
      next: `Rotate them, and do what the command says: meseta security rotate ${outdated.join(' ')} --dir ${directory}`,
    },
  ]
}

function checkFrameworkLogins(
  issued: readonly Issued[],
  directory: string,
  nowMs: number,
): Finding[] {
  const older = issued.filter(
    ({ role, tags = [], revoked, expires }) =>
      role === 'framework' &&
      !tags.includes(loginTags.restricted) &&
      revoked === undefined &&
      !(Date.parse(expires ?? '') <= nowMs),
  )
  const names = [...new Set(older.map(({ name }) => name))]
  const [first] = names
  if (first === undefined) return []
  return [
    {
      check: 'framework-logins',
      level: 'warn',
      what: `an older release issued the logins of the frameworks ${namesText(names)}: without a rule, they may mount any host path, and run tasks as any user except root`,
      next: `Allow what each needs with "meseta acl set", and replace its login: meseta security revoke ${first} --yes --dir ${directory} && meseta security issue framework ${first} --dir ${directory}`,
    },
  ]
}

function namesText(names: readonly string[]): string {
  const more = names.length > namesMax ? ` and ${names.length - namesMax} more` : ''
  return `${names.slice(0, namesMax).join(', ')}${more}`
}

/** Later credentials of a name replace earlier ones. */
function checkExpiryDates(issued: readonly Issued[], directory: string, nowMs: number): Finding[] {
  const latest = new Map(issued.map((each) => [each.name, each]))
  const ending = [...latest.values()].filter(
    ({ revoked, expires }) =>
      revoked === undefined &&
      expires !== undefined &&
      Date.parse(expires) < nowMs + renewDays * dayMs,
  )
  const [first] = ending
  if (first === undefined) return []
  const list = ending.map(({ name, expires }) => `${name} (${expires!.slice(0, 10)})`).join(', ')
  return [
    {
      check: 'expiry-of-others',
      level: 'warn',
      what: `these credentials end soon, or have ended: ${list}`,
      next: `Issue new ones, and copy them to where the old ones are: meseta security issue ${first.role} ${first.name} --dir ${directory}`,
    },
  ]
}
