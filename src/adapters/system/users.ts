/**
 * Accounts and groups according to the machine's name service: files, LDAP, or whatever is
 * configured. They are read with programs that every system has, and cached for a minute, so that
 * many starts need only one request.
 */
import { execFile } from 'node:child_process'
import { readFile } from 'node:fs/promises'
import type { User } from '../../runtime/ports.ts'

type Ids = Pick<User, 'uid' | 'gid' | 'groups'>

const freshMs = 60_000
/** Maximum number of cached answers of each kind. */
const answersMax = 1000

/** By name or number. */
export const findUser = remembered(askUser)

/** By number. */
export const findGroupName = remembered(
  async (gid: string) =>
    parseGroupName(await output('getent', ['group', gid]), gid) ??
    parseGroupName(await readFile('/etc/group', 'utf8').catch(() => ''), gid),
)

function remembered<T>(ask: (name: string) => Promise<T | undefined>) {
  const known = new Map<
    string,
    { readonly atMs: number; readonly answer: Promise<T | undefined> }
  >()
  return (name: string): Promise<T | undefined> => {
    const nowMs = performance.now()
    const before = known.get(name)
    if (before !== undefined && nowMs - before.atMs < freshMs) return before.answer
    if (known.size >= answersMax) known.clear()
    const answer = ask(name)
    known.set(name, { atMs: nowMs, answer })
    // A missing account may be created at any time.
    const forget = (found?: T) => found === undefined && known.delete(name)
    answer.then(forget, () => forget())
    return answer
  }
}

/**
 * The account of this process. Containers may run under a number without an account, even as root,
 * so a missing account is not an error.
 */
export async function ownUser(ids: Ids = ownIds()): Promise<User> {
  const name = String(ids.uid)
  return (await findUser(name)) ?? { name, ...ids, home: '/', shell: '/bin/sh' }
}

function ownIds(): Ids {
  return { uid: process.getuid!(), gid: process.getgid!(), groups: process.getgroups!() }
}

async function askUser(name: string): Promise<User | undefined> {
  // Invalid in an account name, because it could be an option of those programs or corrupt
  // /etc/passwd.
  if (!/^[^-:\s][^:\s]*$/.test(name)) return undefined
  const account =
    parsePasswd(await output('getent', ['passwd', name])) ??
    // BSD and macOS.
    parseMasterPasswd(await output('id', ['-P', name])) ??
    parsePasswd(await readFile('/etc/passwd', 'utf8').catch(() => ''), name)
  if (account === undefined) return undefined
  const groups = parseGroups(await output('id', ['-G', account.name]))
  return { ...account, groups: groups.length === 0 ? [account.gid] : groups }
}

/** The output of the program. Empty if the program does not exist or finds nothing. */
function output(program: string, args: readonly string[]): Promise<string> {
  const env = { PATH: '/usr/sbin:/usr/bin:/sbin:/bin', LC_ALL: 'C' }
  return new Promise((resolve) => {
    execFile(program, args, { env, timeout: 10_000 }, (error, stdout) =>
      resolve(error ? '' : stdout),
    )
  })
}

type Account = Omit<User, 'groups'>

/** The line of passwd(5) with that name or, if there is none, that number; the first if none is given. */
export function parsePasswd(text: string, name?: string): Account | undefined {
  const lines = text.split('\n').map((line) => line.split(':'))
  const found =
    name === undefined
      ? lines[0]
      : (lines.find((fields) => fields[0] === name) ?? lines.find((fields) => fields[2] === name))
  if (found === undefined || found.length < 7) return undefined
  const [user = '', , uid, gid, , home, shell] = found
  return account(user, uid, gid, home, shell)
}

/** One line with three fields more, as `id -P` prints it. */
export function parseMasterPasswd(text: string): Account | undefined {
  const [user = '', , uid, gid, , , , , home, shell] = text.trim().split(':')
  return shell === undefined ? undefined : account(user, uid, gid, home, shell)
}

function account(name: string, uid = '', gid = '', home = '', shell = ''): Account | undefined {
  if (!/^\d+$/.test(uid) || !/^\d+$/.test(gid)) return undefined
  return { name, uid: Number(uid), gid: Number(gid), home: home || '/', shell: shell || '/bin/sh' }
}

export function parseGroups(text: string): number[] {
  return /^[\d ]+\n?$/.test(text) ? text.trim().split(/ +/).map(Number) : []
}

/** The name in the line of group(5) that has this number. */
export function parseGroupName(text: string, gid: string): string | undefined {
  const fields = text.split('\n').map((line) => line.split(':'))
  return fields.find(([, , number]) => number === gid)?.[0]
}
