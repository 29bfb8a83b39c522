/** The logins that `meseta join -` has saved on a host, for nodes that its daemon does not run. */
import { dirname, join } from 'node:path'
import { certificatesIn } from '../../adapters/nats/expiries.ts'
import { claimsOf } from '../../security/broker/tokens.ts'
import type { Host } from '../files/host.ts'
import { sendNotice } from '../files/notices.ts'
import { isCopy, readRecord, recordPath } from '../machine/record.ts'

/** The files of those for the host's own cluster. Only the login of a node is bound to a machine. */
export function nodeLoginsOf(host: Host): string[] {
  const { files, certificates } = host.ports
  const directory = dirname(host.config)
  if (host.file === undefined || !files.exists(directory)) return []
  const pin = certificates.pinOf(host.file.certificate)
  return files
    .list(directory)
    .filter((name) => name.endsWith('.creds'))
    .map((name) => join(directory, name))
    .filter((path) => {
      const record = readRecord(path, host.ports)
      if (record === undefined || isCopy(record, host.ports)) return false
      return certificatesIn(files.read(path)).some((each) => certificates.pinOf(each) === pin)
    })
}

/** Revokes and deletes them. Only an agent or a proxy may end its own login, so others get a note. */
export async function dropNodeLogins(host: Host, note: (line: string) => void): Promise<void> {
  const { files } = host.ports
  for (const path of nodeLoginsOf(host)) {
    const { name } = claimsOf(files.read(path))
    try {
      await sendNotice(host, path, { event: 'left', moves: 0 })
    } catch (error) {
      note(
        `The login ${name} is not revoked: ${(error as Error).message}. On a server, run: meseta security revoke ${name} --yes`,
      )
      continue
    }
    for (const each of [recordPath(path, host.ports), path]) files.remove(each)
    note(`The login ${name} is revoked. If its node still runs here, stop and disable its unit.`)
  }
}
