/**
 * A server's copy of the shared authority, and the files that it makes from it. Versions only go
 * forward, stay within one generation, and are applied one at a time.
 */
import { isDeepStrictEqual } from 'node:util'
import type { TaskLogin } from '../../../protocol/access/task-logins.ts'
import type { ServerList } from '../../../protocol/hosts/servers.ts'
import { isLater } from '../../../protocol/hosts/servers.ts'
import type { FileOwner } from '../../../src/adapters/storage/sync-files.ts'
import { inOrder } from '../../../src/base/in-order.ts'
import { invariant } from '../../../src/base/invariant.ts'
import type { Host } from '../../../src/host/files/host.ts'
import { peersOf } from '../../../src/host/files/new-address.ts'
import type { Files } from '../../../src/security/broker/store.ts'
import { httpCredentialsFile } from '../../../src/security/http/token-file.ts'
import { admitSame, routeTo, writeBrokerFiles } from '../../../src/security/servers/broker-files.ts'
import { generationOf } from '../../../src/security/servers/generations.ts'
import type { Address, Server } from '../../../src/security/servers/server.ts'
import { loginsOf } from '../../../src/security/servers/server.ts'
import type { SharedAuthority } from '../../../src/security/servers/shared-authority.ts'
import { serverListOf, writeFiles } from '../../../src/security/servers/shared-authority.ts'

/** The files are written this often even without a change, which renews the certificate. */
const rewriteMs = 3_600_000

export interface CopyOwner {
  /** Resolves when the broker and the HTTPS port use the new files. */
  reload(logins: readonly TaskLogin[]): Promise<void>
  notify(event: 'REMOVED' | 'FILES_CHANGED'): void
}

export class AuthorityCopy {
  shared: SharedAuthority
  list: ServerList
  /** New addresses of other servers, until the authority lists them. */
  peers: readonly Address[]
  /** The error of the last write, while the files admit logins that have ended. */
  outdatedBy: Error | undefined
  readonly #host: Host
  readonly #server: Server
  readonly #user: FileOwner | undefined
  readonly #owner: CopyOwner
  readonly #inOrder = inOrder()
  #isFrozen = false
  /** Not stored: after a restart, the broker accepts none until the scheduler has listed them. */
  #taskLogins: readonly TaskLogin[] = []
  /** How often each route was renewed, by its address. */
  readonly #renewals = new Map<string, number>()
  /** The last version whose files were written. `shared` is ahead of it while the disk is full. */
  #written: SharedAuthority
  /** Stays set until a reload succeeds, because the next write finds nothing to change. */
  #mustReload = false
  #loaded: { shared: SharedAuthority; logins: readonly TaskLogin[]; atMs: number } | undefined

  constructor(host: Host, server: Server, user: FileOwner | undefined, owner: CopyOwner) {
    this.#host = host
    this.#server = server
    this.#user = user
    this.#owner = owner
    this.shared = host.shared
    this.#written = this.shared
    this.list = serverListOf(this.shared)
    this.peers = peersOf(host)
  }

  /** Resolves when the broker has loaded this version, or a later one. */
  accept(shared: SharedAuthority = this.shared): Promise<void> {
    return this.#inOrder(() => this.#apply(shared))
  }

  /** Resolves when the broker accepts these logins of tasks, and no others. */
  acceptTaskLogins(logins: readonly TaskLogin[]): Promise<void> {
    this.#taskLogins = logins
    return this.accept()
  }

  /** Resolves when the broker has closed its routes to these servers, and dials them anew. */
  renewRoutes(servers: readonly Address[]): Promise<void> {
    return this.#inOrder(() => {
      for (const route of servers.map(routeTo))
        this.#renewals.set(route, (this.#renewals.get(route) ?? 0) + 1)
      this.#mustReload = true
      return this.#apply(this.shared)
    })
  }

  /** Ends all writes, so that a late answer cannot touch the files of a server that has ended. */
  freeze(): void {
    this.#isFrozen = true
  }

  /** Returns whether a version proves that this server is removed, and tells the owner if so. */
  checkRemoval(other: ServerList | SharedAuthority): boolean {
    if (!this.#isNext(other) || other.servers.some(({ id }) => id === this.#server.id)) return false
    if (!this.#isFrozen) this.#owner.notify('REMOVED')
    this.freeze()
    return true
  }

  #isNext(other: ServerList | SharedAuthority): boolean {
    return generationOf(other) === generationOf(this.shared) && isLater(other, this.shared)
  }

  async #apply(offered: SharedAuthority): Promise<void> {
    if (this.#isFrozen || this.checkRemoval(offered)) return
    if (this.#isNext(offered)) {
      this.list = serverListOf(offered)
      this.shared = offered
    }
    if (this.#isLoaded()) return
    const { shared } = this
    const logins = this.#taskLogins
    invariant(!isLater(this.#written, shared), 'a server never returns to an earlier version')
    invariant(generationOf(shared) === generationOf(this.#written), 'a server keeps its generation')
    try {
      this.#mustReload = this.#writeFiles() || this.#mustReload
    } catch (error) {
      if (this.#admitsTooMuch()) this.#setOutdated(error as Error)
      throw error
    }
    this.#written = shared
    this.#setOutdated(undefined)
    if (this.#mustReload) await this.#owner.reload(logins)
    this.#mustReload = false
    this.#loaded = { shared, logins, atMs: this.#host.ports.clock.monotonic() }
  }

  #isLoaded(): boolean {
    const loaded = this.#loaded
    if (loaded?.shared !== this.shared || this.#mustReload) return false
    const ageMs = this.#host.ports.clock.monotonic() - loaded.atMs
    return ageMs < rewriteMs && isDeepStrictEqual(loaded.logins, this.#taskLogins)
  }

  #admitsTooMuch(): boolean {
    const hasEnded = (login: TaskLogin) =>
      !this.#taskLogins.some((each) => isDeepStrictEqual(each, login))
    if (this.outdatedBy !== undefined || this.#loaded?.logins.some(hasEnded)) return true
    return !admitSame(this.#written, this.shared, this.#host.ports)
  }

  #setOutdated(error: Error | undefined): void {
    if (error === this.outdatedBy) return
    this.outdatedBy = error
    this.#owner.notify('FILES_CHANGED')
  }

  /** Returns whether the broker's files have changed. */
  #writeFiles(): boolean {
    const { shared } = this
    const host = this.#host
    const { files } = host.ports
    const credentials = host.path('server', 'credentials')
    const broker = host.path('server', 'broker')
    // The document comes first, because a restart makes all other files from it.
    if (shared !== this.#written || !host.hasKeys) host.saveShared(shared)
    writeFiles(host.keys, shared.files, files)
    host.saveAgentLogin(shared)
    writeFiles(credentials, loginsOfNodes(this.#server, shared), files)
    files.makeDirectory(broker, 0o700)
    const isChanged = writeBrokerFiles(
      broker,
      this.#server,
      shared,
      host.keys,
      host.now(),
      this.#taskLogins,
      this.peers,
      host.ports,
      this.#renewals,
    )
    for (const directory of [credentials, broker]) files.shareDirectory(directory, this.#user)
    return isChanged
  }
}

/** The files that the unprivileged nodes may read. The admin's login is not among them. */
function loginsOfNodes(server: Server, { files }: SharedAuthority): Files {
  const logins = loginsOf(server)
    .filter(({ role }) => role !== 'admin')
    .map(({ name }) => [`${name}.creds`, files[`credentials/${name}.creds`] ?? ''])
  return { [httpCredentialsFile]: files[httpCredentialsFile] ?? '', ...Object.fromEntries(logins) }
}
