/** What a server owns from its start to its end. `machine.ts` decides what happens to it. */
import { isDeepStrictEqual } from 'node:util'
import type { BackupsView } from '../../../protocol/operator/backups.ts'
import type { FileOwner } from '../../../src/adapters/storage/sync-files.ts'
import type { Daemon } from '../../../src/host/daemon/context.ts'
import { ProblemLog } from '../../../src/host/daemon/problem-log.ts'
import type { Host, ServerFile } from '../../../src/host/files/host.ts'
import { peersOf } from '../../../src/host/files/new-address.ts'
import { trustOfServer } from '../../../src/host/files/requests.ts'
import { mustRetire } from '../../../src/host/files/retirement.ts'
import type { Waiting } from '../../../src/host/files/waiting.ts'
import { waitingFor } from '../../../src/host/files/waiting.ts'
import type { OpenPort } from '../../../src/host/ports/https.ts'
import type { Pid } from '../../../src/runtime/index.ts'
import type { Proven } from '../../../src/security/servers/generations.ts'
import { serverUser } from '../../../src/security/servers/server.ts'
import { AuthorityCopy } from './copy.ts'
import { ServerProcesses } from './processes.ts'
import { Search } from './search.ts'

export type ServerEvent =
  | { readonly type: 'STOP' | 'REMOVED' | 'FILES_CHANGED' }
  | { readonly type: 'REPLACED'; readonly successor: Proven }

export type ServerReport =
  | { readonly type: 'SERVER_LAUNCHED' }
  /** The daemon must end with this error. */
  | { readonly type: 'FAILED'; readonly error: unknown }

export interface ServerArgs {
  readonly daemon: Daemon
  readonly report: (event: ServerReport) => void
}

export class ServerState {
  readonly daemon: Daemon
  readonly host: Host
  readonly report: ServerArgs['report']
  /** The user of the parts that need not be root. */
  readonly user: FileOwner | undefined
  readonly copy: AuthorityCopy
  readonly search: Search
  readonly processes: ServerProcesses
  readonly problems: Readonly<
    Record<'disk' | 'membership' | 'address' | 'keys' | 'retirement', ProblemLog>
  >
  /** Closes the HTTPS port. */
  readonly listening = new AbortController()
  /** The supervisors of its periodic children. */
  readonly children: Pid[] = []
  /** As at the start, except for `stage`. A new address needs a restart. */
  file: ServerFile
  port: OpenPort | undefined
  /** When the HTTPS port opened (monotonic). */
  listeningSinceMs = 0
  successor: Proven | undefined
  /** The actor for backups sets this, and the one for health reports it. */
  backups: { readonly view: BackupsView | undefined } | undefined

  constructor({ daemon, report }: ServerArgs, send: (event: ServerEvent) => void) {
    const { host, log } = daemon
    this.daemon = daemon
    this.host = host
    this.report = report
    this.file = host.requireServer()
    this.user = host.ports.machine.serviceUser(serverUser)
    this.copy = new AuthorityCopy(host, this.file, this.user, {
      notify: (type) => send({ type }),
      reload: (logins) => {
        this.port?.setTrust(trustOfServer(host))
        return this.processes.reloadBroker(logins)
      },
    })
    this.search = new Search(daemon, this.copy, (successor) => {
      if (!this.listening.signal.aborted) send({ type: 'REPLACED', successor })
    })
    this.processes = new ServerProcesses(daemon, this)
    this.problems = {
      disk: new ProblemLog(log, 'error', 'waiting for free disk space: '),
      membership: new ProblemLog(log, 'info'),
      address: new ProblemLog(log, 'info', `storing the address ${this.file.address}: `),
      keys: new ProblemLog(log, 'info', 'replacing the keys: '),
      retirement: new ProblemLog(
        log,
        'error',
        'a restore has replaced this server, which cannot save that: ',
      ),
    }
  }

  /** Whether the authority has the address that this server uses. */
  get isListed(): boolean {
    const { id, address } = this.file
    return this.copy.shared.servers.some((each) => each.id === id && each.address === address)
  }

  /** A reload restarts a server that waits. That is how a command's change of its files takes effect. */
  get waiting(): Waiting | undefined {
    const { host, copy, file, problems } = this
    const saved = host.server
    if (problems.disk.last !== '') return { reason: `the disk is full (${problems.disk.last})` }
    if (saved === undefined) return { reason: 'this server is removed' }
    if (this.successor !== undefined || mustRetire(host))
      return { reason: 'a restore has replaced this server' }
    if (copy.outdatedBy !== undefined) return { reason: closedReason(copy.outdatedBy) }
    const isChanged =
      saved.address !== file.address || !isDeepStrictEqual(peersOf(host), copy.peers)
    if (isChanged || !this.isListed)
      return { reason: 'the servers have not stored the new address yet' }
    const joining = { reason: problems.membership.last || 'its replicas do not vote yet' }
    return waitingFor(this.processes.all) ?? (file.stage === 'member' ? undefined : joining)
  }

  /** Leaves nothing running, so that another server can start after a crash. */
  release(): void {
    this.copy.freeze()
    this.listening.abort()
    this.processes.kill()
  }
}

export function closedReason({ message }: Error): string {
  return `the broker and the gateway are stopped until this server can save a change of the logins (${message})`
}
