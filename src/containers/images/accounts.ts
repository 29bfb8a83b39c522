/** Finds a user in the `/etc/passwd` and `/etc/group` of an image, by docker's rules. Pure. */
import { err, ok, type Result } from '../../../protocol/result.ts'

/** The content of those files. */
export interface Accounts {
  readonly passwd: string
  readonly group: string
}

export interface ImageUser {
  readonly uid: number
  readonly gid: number
  readonly groups: readonly number[]
  readonly home: string
}

/** Runtimes keep ids in signed numbers of 32 bits. */
const idMax = 2 ** 31 - 1

/** @param wanted `USER` or `USER:GROUP`, each a name or a number; numbers need no entry */
export function findImageUser(wanted: string, { passwd, group }: Accounts): Result<ImageUser> {
  const [user = '', ownGroup = '', ...rest] = wanted.split(':')
  if (rest.length > 0) return err(`'${wanted}' must be USER or USER:GROUP`)
  const account = entryOf(user || '0', entriesIn(passwd))
  const uid = idOf(account?.[2] ?? (user || '0'))
  if (uid === undefined) return err(`the image has no user ${user}`)
  const groups = entriesIn(group)
  const home = account?.[5] || '/'
  if (ownGroup !== '') {
    const gid = idOf(entryOf(ownGroup, groups)?.[2] ?? ownGroup)
    if (gid === undefined) return err(`the image has no group ${ownGroup}`)
    return ok({ uid, gid, groups: [gid], home })
  }
  const gid = idOf(account?.[3] ?? '') ?? 0
  const others = groups
    .filter(([, , , members]) => members?.split(',').some((name) => name.trim() === account?.[0]))
    .flatMap(([, , id = '']) => idOf(id) ?? [])
  return ok({ uid, gid, groups: [...new Set([gid, ...others])], home })
}

/** In both files, the first field is the name and the third is the id. */
function entriesIn(text: string): string[][] {
  return text
    .split('\n')
    .map((line) => line.trim().split(':'))
    .filter(([name = '', , id = '']) => !name.startsWith('#') && /^\d+$/.test(id))
}

function entryOf(wanted: string, entries: readonly string[][]): string[] | undefined {
  const isNumber = /^\d+$/.test(wanted)
  return entries.find(([name, , id]) =>
    isNumber ? Number(id) === Number(wanted) : name === wanted,
  )
}

/** `root` needs no entry either: images without any files of accounts are common. */
function idOf(text: string): number | undefined {
  if (text === 'root') return 0
  return /^\d+$/.test(text) && Number(text) <= idMax ? Number(text) : undefined
}
