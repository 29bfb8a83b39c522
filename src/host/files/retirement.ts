/**
 * The files of a server that a restore has replaced. First it saves the notice of its successors,
 * and never starts again. Then its directory gets another name, so the host is no longer a server.
 */
import { join } from 'node:path'
import type { Generation, Notice } from '../../../protocol/hosts/servers.ts'
import type { SyncFiles } from '../../adapters/storage/sync-files.ts'
import { CommandError, codeOf } from '../../base/command-error.ts'
import { addressText, type Server } from '../../security/servers/server.ts'

/** The part of a `Host` that this file needs. That class imports this file. */
interface Directory {
  readonly ports: { readonly files: SyncFiles }
  readonly login: object | undefined
  path(...parts: string[]): string
  writeConfig(): void
}

export interface Retirement {
  readonly directory: string
  readonly server: Server
  readonly successor: Notice
}

const successorFile = 'successor.json'

export const retiredDirectory = (host: Directory): string => host.path('retired-server')

export function saveSuccessor(host: Directory, directory: string, notice: Notice): void {
  host.ports.files.write(join(directory, successorFile), JSON.stringify(notice), 0o600)
}

/** Whether the host's server must not run, but is not set aside yet. */
export const mustRetire = (host: Directory): boolean =>
  host.ports.files.exists(host.path('server', successorFile))

/** Undefined unless the host's last server was retired. */
export function retirementOf(host: Directory): Retirement | undefined {
  const directory = retiredDirectory(host)
  if (
    host.ports.files.exists(host.path('server', 'server.json')) ||
    !host.ports.files.exists(join(directory, successorFile))
  )
    return undefined
  const read = (name: string) => readRetired(host, join(directory, name), JSON.parse)
  return { directory, server: read('server.json'), successor: read(successorFile) }
}

/** @throws CommandError NEEDS_OPERATOR if the file is missing or damaged */
export function readRetired<T>(host: Directory, path: string, parse: (text: string) => T): T {
  try {
    return parse(host.ports.files.read(path))
  } catch (error) {
    if (!(error instanceof SyntaxError) && codeOf(error) !== 'ENOENT') throw error
    throw new CommandError(
      'NEEDS_OPERATOR',
      `${path} is missing or damaged`,
      `It belongs to a server that a restore has replaced. Run "rm -r ${retiredDirectory(host)}", and try again.`,
    )
  }
}

export function retiredError({ server, successor }: Omit<Retirement, 'directory'>): CommandError {
  const { list } = JSON.parse(successor.text) as Generation
  return new CommandError(
    'NEEDS_OPERATOR',
    `the server ${server.name} was retired, because the cluster was restored from a backup. Its servers are now at ${list.servers.map(addressText).join(', ')}`,
    'To make this host a server again, run "meseta join-token create server" there, and run the line that it prints here.',
  )
}

const removedPrefix = 'removed-server-'
const keysOfServer = ['security', 'authority', 'broker', 'credentials', 'scheduler/keys']

/** Ends a server with one rename. Returns the directory in which its logs stay. */
export function moveToRemoved(
  host: Directory,
  directory: string,
  { id }: Pick<Server, 'id'>,
): string {
  const kept = host.path(removedPrefix + id)
  host.ports.files.remove(kept)
  host.ports.files.rename(directory, kept)
  return kept
}

/** The directories of former servers that may still hold keys. `server.json` marks them. */
export function unerasedOf(host: Directory): string[] {
  const { files } = host.ports
  return files
    .list(host.path())
    .filter(
      (name) => name.startsWith(removedPrefix) && files.exists(host.path(name, 'server.json')),
    )
    .map((name) => host.path(name))
}

/** Deletes the keys of former servers, and gives commands the login that is left. It can be repeated. */
export function eraseRemoved(host: Directory): void {
  const { files } = host.ports
  for (const directory of unerasedOf(host)) {
    for (const name of keysOfServer) files.remove(join(directory, name))
    files.sync(directory)
    if (host.login !== undefined) host.writeConfig()
    files.remove(join(directory, 'server.json'))
  }
}

/** For a host that has another server by now. */
export function eraseRetired(host: Directory): void {
  const file = join(retiredDirectory(host), 'server.json')
  if (host.ports.files.exists(file))
    moveToRemoved(host, retiredDirectory(host), readRetired(host, file, JSON.parse))
  eraseRemoved(host)
}

/** Call this while the server is stopped. */
export function moveToRetired(host: Directory): void {
  host.ports.files.remove(retiredDirectory(host))
  host.ports.files.rename(host.path('server'), retiredDirectory(host))
  host.ports.files.sync(host.path())
}
