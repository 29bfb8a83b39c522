/**
 * The authority as the servers of a cluster share it: one document with the keys, the servers and
 * the join tokens. A change turns one version into the next. docs/internals/servers.md says how
 * versions reach the servers.
 */
import { dirname, join } from 'node:path'
import { MesetaError } from '../../../protocol/errors.ts'
import type { Moves } from '../../../protocol/hosts/index.ts'
import type { Notice, Revision, ServerList } from '../../../protocol/hosts/servers.ts'
import type { SyncFiles } from '../../adapters/storage/sync-files.ts'
import { systemFiles } from '../../adapters/storage/sync-files.ts'
import { version } from '../../version.ts'
import { keyEndsOf } from '../broker/accounts.ts'
import { Authority, type Issued } from '../broker/authority.ts'
import type { KeyPorts } from '../broker/ports.ts'
import { systemKeyPorts } from '../broker/ports.ts'
import type { Files } from '../broker/store.ts'
import { httpCredentialsFile, tokensIn, tokensText } from '../http/token-file.ts'
import type { JoinTokenRecord } from './join-tokens.ts'
import {
  type Address,
  agentName,
  clientPort,
  isSamePlace,
  loginsOf,
  nodeName,
  type Server,
} from './server.ts'

export interface SharedAuthority extends Revision {
  readonly format: 1
  /** Random, so that a writer recognizes its version after a time-out. */
  readonly change: string
  readonly cluster: string
  readonly servers: readonly Server[]
  /** Ids of former servers. */
  readonly removed: readonly string[]
  /** Where servers of earlier generations may return. */
  readonly old_servers?: readonly Address[] | undefined
  /** Signed with keys that were replaced since, for the old servers that have only those. */
  readonly notices?: readonly Notice[] | undefined
  readonly join_tokens: readonly JoinTokenRecord[]
  /** It comes from a backup whose registry, with the teams and rules, is not restored yet. */
  readonly restoring?: true | undefined
  /** The release that made the keys. Absent if a server that leaked its keys has had them. */
  readonly keys_made_by?: string | undefined
  readonly replacement?: Replacement | undefined
  readonly moves?: Moves | undefined
  /** Of the authority's directory: the keys, the logins for HTTP, and the servers' and their agents' logins. */
  readonly files: Files
}

/** Of keys that have replaced others. */
export interface Replacement {
  /** In ISO 8601. */
  readonly at: string
  /** Pins of the earlier keys, the latest first. */
  readonly former: readonly string[]
  /** Until the key of the secrets is replaced too: the id of that request. */
  readonly pending?: string | undefined
}

/** The next version, while it is made. */
export interface Draft {
  /** In a temporary directory. */
  readonly authority: Authority
  servers: readonly Server[]
  removed: readonly string[]
  old_servers?: readonly Address[] | undefined
  join_tokens: readonly JoinTokenRecord[]
  restoring?: true | undefined
  keys_made_by?: string | undefined
  replacement?: Replacement | undefined
  moves?: Moves | undefined
}

export interface Revised<T> {
  readonly shared: SharedAuthority
  readonly result: T
  /** New credentials by name, other than the ones for a server's own parts. */
  readonly credentials: Readonly<Record<string, string>>
}

const keyFiles = ['authority.json', 'ca.pem', 'ca-key.pem', httpCredentialsFile]

/** A server has all keys anyway, so its agent gets each new login through the document. */
export const agentLoginFile = ({ name }: Server): string => `credentials/${agentName(name)}.creds`

export const certificateOf = ({ files }: SharedAuthority): string => files['ca.pem'] ?? ''

const againMsMin = 2000
/** So that all agents together ask at most 50 times a second. */
const againMsPerLogin = 20

export function serverListOf(shared: SharedAuthority): ServerList {
  const { generation, servers, files, moves } = shared
  const { issued } = JSON.parse(files['authority.json'] ?? '') as { issued: Issued[] }
  const lost = issued.filter((each) => each.lost).flatMap(keyEndsOf)
  return {
    ...(generation !== undefined && { generation }),
    version: shared.version,
    servers: servers.map(({ id, address, port }) => ({ id, address, port })),
    ...(moves && { moves }),
    ...(lost.length > 0 && { lost }),
    again_ms: Math.max(againMsMin, issued.length * againMsPerLogin),
    release: version,
  }
}

/** Whether a stored document has these keys. Only a secret shows that: anyone can copy a certificate. */
export const hasKeysOf = ({ files }: SharedAuthority, text: string): boolean =>
  text.includes(JSON.stringify(files['ca-key.pem']))

/** The members whose login or token is too old to say that it is a member's. */
export function untaggedMembers({ files }: SharedAuthority): string[] {
  const { issued } = JSON.parse(files['authority.json'] ?? '') as { issued: Issued[] }
  const credentials = tokensIn(Buffer.from(files[httpCredentialsFile] ?? ''))
  const tokens = new Set(credentials.filter(({ tags }) => !tags).map(({ principal }) => principal))
  const members = issued.filter(({ role, revoked }) => role === 'member' && revoked === undefined)
  const untagged = members.filter(({ name, tags }) => !tags || tokens.has(name))
  return [...new Set(untagged.map(({ name }) => name))]
}

/** @throws MesetaError CONFLICT for a document of a later release */
export function parseShared(text: string): SharedAuthority {
  const shared = JSON.parse(text) as SharedAuthority
  // It becomes part of the brokers' files.
  if (!Number.isSafeInteger(shared.generation ?? 0))
    throw new MesetaError('CONFLICT', {
      problem: 'the generation of the authority is not a number',
    })
  if (shared.format === 1) return { ...shared, files: knownFiles(shared.files) }
  const problem = `the authority has the format ${shared.format}, which needs a later release`
  throw new MesetaError('CONFLICT', { problem })
}

/** Root writes them, so a holder of stolen keys must not choose their paths. */
function knownFiles(files: Files): Files {
  const isKnown = (path: string) =>
    keyFiles.includes(path) || /^credentials\/[\w-]+\.creds$/.test(path)
  return Object.fromEntries(Object.entries(files).filter(([path]) => isKnown(path)))
}

/**
 * A new authority without servers.
 * @param scratch a directory that only this user can read
 */
export function createShared(
  cluster: string,
  scratch: string,
  now: Date,
  ports: KeyPorts = systemKeyPorts,
): SharedAuthority {
  return inTemporary(scratch, ports.files, (directory) => {
    Authority.create(directory, { cluster, masters: [], brokers: [] }, [], now, ports)
    writeFiles(directory, { [httpCredentialsFile]: tokensText([]) }, ports.files)
    const lists = { servers: [], removed: [], join_tokens: [] }
    const files = readFiles(directory, keyFiles, ports.files)
    return { format: 1, version: 0, change: '', cluster, keys_made_by: version, ...lists, files }
  })
}

/** Makes the next version. If `edit` throws, nothing has changed. */
export function revise<T>(
  present: SharedAuthority,
  scratch: string,
  edit: (draft: Draft) => T,
  ports: KeyPorts = systemKeyPorts,
): Revised<T> {
  return inTemporary(scratch, ports.files, (directory) => {
    writeFiles(directory, present.files, ports.files)
    const { servers, removed, join_tokens, replacement, old_servers } = present
    const draft: Draft = {
      authority: Authority.openDraft(directory, ports),
      servers,
      removed,
      join_tokens,
      ...(replacement && { replacement }),
      ...(present.moves && { moves: present.moves }),
      ...(old_servers && { old_servers }),
    }
    const result = edit(draft)
    const { authority, ...lists } = draft
    const logins = draft.servers.flatMap(loginsOf).map(({ name }) => `credentials/${name}.creds`)
    const agents = draft.servers
      .map(agentLoginFile)
      .filter((path) => ports.files.exists(join(directory, path)))
    const files = readFiles(directory, [...keyFiles, ...logins, ...agents], ports.files)
    const folder = join(directory, 'credentials')
    const credentials = ports.files
      .list(folder)
      .filter((file) => file.endsWith('.creds'))
      .filter((file) => !logins.includes(`credentials/${file}`))
      .map((file) => [file.slice(0, -'.creds'.length), ports.files.read(join(folder, file))])
      .filter(([name, text]) => text !== present.files[`credentials/${name}.creds`])
    const next = { version: present.version + 1, change: ports.entropy.uuid() }
    return {
      shared: { ...present, ...next, ...lists, files },
      result,
      credentials: Object.fromEntries(credentials),
    }
  })
}

/** @throws MesetaError CONFLICT if another server has its name or address */
export function addServer(draft: Draft, wanted: Omit<Server, 'id'>, now: Date): Server {
  const { name, address, port } = wanted
  const other = draft.servers.find((each) => each.name === name || isSamePlace(each, wanted))
  if (other !== undefined) {
    const problem = `the cluster already has the server ${other.name} at ${other.address}: if that one is lost, join with --replace ${other.name}, or else choose another ${other.name === name ? '--name' : '--address'}`
    throw new MesetaError('CONFLICT', { problem })
  }
  const isTaken = (id: string) =>
    [...draft.removed, ...draft.servers.map((each) => each.id)].includes(id) ||
    loginsOf({ ...wanted, id }).some((login) => draft.authority.find(login.name) !== undefined)
  let id = name
  for (let count = 2; isTaken(id); count++) id = `${name}-${count}`
  const server = { name, id, address, port }
  setServers(draft, [...draft.servers, server], now)
  for (const login of loginsOf(server)) draft.authority.issue(login, now)
  return server
}

/** Also revokes its logins. */
export function removeServer(draft: Draft, id: string, now: Date): void {
  const server = draft.servers.find((each) => each.id === id)
  if (server === undefined) return
  for (const { name } of loginsOf(server)) draft.authority.revoke(name, now)
  draft.removed = [...draft.removed, id]
  setServers(
    draft,
    draft.servers.filter((each) => each !== server),
    now,
  )
}

export function setServers(draft: Draft, servers: readonly Server[], now: Date): void {
  draft.servers = servers
  const members = {
    masters: servers.map((each) => nodeName('master', each)),
    replicas: servers.map((each) => nodeName('authority', each)),
    brokers: servers.map((each) => ({ name: each.id, host: each.address, port: clientPort(each) })),
  }
  draft.authority.amend('the last change of the servers', (keys) => ({ ...keys, ...members }), now)
}

/** All of them are secret. */
export function writeFiles(directory: string, files: Files, disk: SyncFiles = systemFiles): void {
  for (const [path, text] of Object.entries(files)) {
    disk.makeDirectory(dirname(join(directory, path)), 0o700)
    disk.rewrite(join(directory, path), text, 0o600)
  }
}

function readFiles(directory: string, paths: readonly string[], disk: SyncFiles): Files {
  return Object.fromEntries(paths.map((path) => [path, disk.read(join(directory, path))]))
}

const draftPrefix = 'draft-'

/** Removes the keys that interrupted commands have left in a scratch directory. */
export function removeDrafts(scratch: string, disk: SyncFiles): void {
  // The user may have her own files with this prefix there.
  const isKeyFile = (name: string) => keyFiles.some((each) => name.startsWith(each))
  for (const name of disk.list(scratch).filter((each) => each.startsWith(draftPrefix))) {
    const path = join(scratch, name)
    if (!disk.isFile(path) && disk.list(path).some(isKeyFile)) disk.remove(path)
  }
}

function inTemporary<T>(parent: string, disk: SyncFiles, use: (directory: string) => T): T {
  disk.makeDirectory(parent, 0o700)
  const directory = disk.makeTemporary(join(parent, draftPrefix))
  try {
    return use(directory)
  } finally {
    disk.remove(directory)
  }
}
