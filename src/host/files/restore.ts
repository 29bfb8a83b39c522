/** The last step of `meseta init --from-backup`. */
import { readFile } from 'node:fs/promises'
import { resolve } from 'node:path'
import type { Backup } from '../../backup/file.ts'
import { readAccess } from '../../security/acl/index.ts'
import { decideLogins, type Login } from '../../security/servers/restore.ts'
import { changeShared } from './changes.ts'
import type { Host } from './host.ts'
import { configured } from './programs.ts'

/** Call this when all parts are restored. From then on, the administrator can confirm logins. */
export async function finishRestore(
  host: Host,
  backup: Backup,
  note: (problem: string) => void,
): Promise<void> {
  if (!host.shared.restoring || !backup.parts.some(({ kind }) => kind === 'registry')) return
  // A backup that names no release has no teams. They come from this server's file, which is up to date.
  const members = backup.release === undefined ? await membersInFile(host) : []
  const isMember = ({ name, role }: Login) =>
    members.includes(name) && ['member', 'operator', 'token'].includes(role)
  await changeShared(
    host,
    (draft) => {
      draft.restoring = undefined
      if (members.length > 0)
        decideLogins(
          draft.authority,
          (each) => (isMember(each) ? 'confirm' : undefined),
          new Date(),
        )
    },
    note,
  )
}

async function membersInFile(host: Host): Promise<string[]> {
  const given = configured(host, 'master', 'acls') ?? ''
  const acls = typeof given === 'string' ? given : JSON.stringify(given)
  // The daemon runs in the root directory.
  const disk = { readFile: (path: string) => readFile(resolve('/', path)) }
  return [...(await readAccess({ acls, authenticate: true }, disk)).acls.teams.keys()]
}
