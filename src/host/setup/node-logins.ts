/** The logins that `meseta join -` has saved on a host, for nodes that its daemon does not run. */
import { dirname, join } from 'node:path'
import type { NodeInfo } from '../../../protocol/node.ts'
import { certificatesIn } from '../../adapters/nats/expiries.ts'
import { withCluster } from '../../cluster/connection.ts'
import { claimsOf } from '../../security/broker/tokens.ts'
import type { Host } from '../files/host.ts'
import { sendNotice } from '../files/notices.ts'
import { isCopy, readRecord, recordPath } from '../machine/record.ts'
import { collect } from '../node/rivals.ts'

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

/** Revokes and deletes them. A login that another host uses stays valid. */
export async function dropNodeLogins(host: Host, note: (line: string) => void): Promise<void> {
  const { files } = host.ports
  const remove = (path: string) => {
    for (const each of [recordPath(path, host.ports), path]) files.remove(each)
  }
  for (const path of nodeLoginsOf(host)) {
    const name = String(claimsOf(files.read(path)).name)
    const elsewhere = await otherHostsWith(host, path, name)
    if (elsewhere.length > 0) {
      note(`The login ${name} is not revoked, because it is in use on ${elsewhere.join(', ')}.`)
      remove(path)
      continue
    }
    try {
      await sendNotice(host, path, { event: 'left', moves: 0 })
    } catch (error) {
      note(
        `The login ${name} is not revoked: ${(error as Error).message}. On a server, run: meseta security revoke ${name} --yes`,
      )
      continue
    }
    remove(path)
    note(`The login ${name} is revoked. If its node still runs here, stop and disable its unit.`)
  }
}

/** A node has the name of its login. Empty also if the brokers refuse the login. */
async function otherHostsWith(host: Host, path: string, name: string): Promise<string[]> {
  const options = { ...host.connection, nats_credentials: path }
  const answers = await withCluster(options, ({ connection, subjects }) =>
    collect(connection, subjects.nodeActors(name), { actors_max: 0 }, new AbortController().signal),
  ).catch(() => [])
  return (answers as NodeInfo[])
    .map((node) => node.host ?? 'another host')
    .filter((each) => each !== host.ports.machine.hostname())
}
