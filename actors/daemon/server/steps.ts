/**
 * The work that the states of `machine.ts` wait for. Each step can be repeated, because a host may lose
 * power in the middle of any. The signal aborts when the machine leaves the state.
 */
import { isAbsolute } from 'node:path'
import { invariant } from '../../../src/base/invariant.ts'
import { changeShared } from '../../../src/host/files/changes.ts'
import { dirFlag } from '../../../src/host/files/host.ts'
import { configured } from '../../../src/host/files/programs.ts'
import { trustOfServer } from '../../../src/host/files/requests.ts'
import {
  eraseRemoved,
  eraseRetired,
  moveToRemoved,
  saveSuccessor,
} from '../../../src/host/files/retirement.ts'
import type { Draft } from '../../../src/security/servers/shared-authority.ts'
import { setServers } from '../../../src/security/servers/shared-authority.ts'
import { catchUp } from './following.ts'
import { serverRoutes } from './routes.ts'
import type { ServerState } from './state.ts'

/** Writes all files, and asks the other servers what has happened meanwhile. */
export async function prepare(server: ServerState, signal: AbortSignal): Promise<void> {
  const { host, user, copy, search } = server
  const { files } = host.ports
  eraseRetired(host)
  // Without a master, "meseta status" cannot say so.
  const registry = host.path('server', 'master')
  const isAlone = server.file.stage === 'member' && copy.shared.servers.length === 1
  if (isAlone && files.list(registry).length === 0)
    server.daemon.log.write(
      'error',
      `${registry} is missing or empty, and no other server has a copy. Restore a backup: meseta init --from-backup FILE --yes${dirFlag(host)}`,
    )
  // Other users must pass through this directory to their own.
  files.setMode(host.path('server'), 0o711)
  for (const part of ['master', 'scheduler']) files.giveDirectory(host.path('server', part), user)
  files.giveDirectory(host.path('server', 'authority'), undefined)
  const backups = configured(host, 'master', 'backup_dir')
  if (typeof backups === 'string' && isAbsolute(backups) && !files.exists(backups))
    files.giveDirectory(backups, user)
  await copy.accept()
  // The broker must not admit logins that were revoked meanwhile, or start after a restore.
  await Promise.all([catchUp(server, signal), search.ask()])
  server.problems.disk.note('')
}

export async function openPort(server: ServerState): Promise<void> {
  const { host, file, listening } = server
  server.port = await host.ports.https.listen(
    file,
    trustOfServer(host),
    serverRoutes(server),
    listening.signal,
  )
  server.listeningSinceMs = host.ports.clock.monotonic()
}

export async function startBroker({ successor, processes }: ServerState): Promise<void> {
  invariant(successor === undefined, 'a replaced server starts no broker')
  await processes.broker.child.start()
}

/** Makes the server a member once all its replicas vote. */
export async function joinLogs(server: ServerState, signal: AbortSignal): Promise<void> {
  const { host, file } = server
  const { cluster } = host.ports
  const progress = (line: string) => server.problems.membership.note(line)
  invariant(file.stage !== 'member', 'a server joins the logs only once')
  if (file.stage === 'joining') await cluster.joinLogs(host.connection, file, progress)
  const [awaited] = await cluster.awaitedReplicas(host.connection, file)
  if (awaited !== undefined) return progress(awaited)
  signal.throwIfAborted()
  // A command may have saved a new address meanwhile.
  host.saveServer({ ...host.requireServer(), stage: 'member' })
  server.file = { ...file, stage: 'member' }
}

export async function storeAddress(
  { host, daemon, file }: ServerState,
  signal: AbortSignal,
): Promise<void> {
  const { id, address } = file
  const setAddress = (draft: Draft) => {
    // The next start may have another address already.
    signal.throwIfAborted()
    const servers = draft.servers.map((each) => (each.id === id ? { ...each, address } : each))
    setServers(draft, servers, host.now())
  }
  await changeShared(host, setAddress, (problem) => daemon.log.write('info', problem))
}

/** Replaces the key of the secrets. That needs a majority of the servers with the new keys. */
export async function finishReplacement(
  { host, daemon, copy }: ServerState,
  signal: AbortSignal,
): Promise<void> {
  const { pending } = copy.shared.replacement ?? {}
  if (pending === undefined) return
  await host.ports.cluster.replaceSecretKey(host.connection, pending, signal)
  const finish = (draft: Draft) => {
    draft.replacement &&= { ...draft.replacement, pending: undefined }
  }
  await changeShared(host, finish, (problem) => daemon.log.write('warn', problem))
  daemon.log.write('info', 'all keys are replaced')
}

/** With this file on its disk, the server never starts again. */
export async function recordSuccessor({ host, successor }: ServerState): Promise<void> {
  invariant(successor !== undefined, 'only a proven successor retires a server')
  saveSuccessor(host, host.path('server'), successor.notice)
}

export async function stopProcesses({ listening, processes }: ServerState): Promise<void> {
  listening.abort()
  await processes.stop()
}

/** Deletes the keys of a removed server, and keeps its logs under another name. */
export async function erase({ host, daemon, file, processes }: ServerState): Promise<void> {
  invariant(
    processes.all.every(({ pid }) => pid === undefined),
    'no process runs while its files are erased',
  )
  if (host.server !== undefined) {
    const kept = moveToRemoved(host, host.path('server'), file)
    daemon.log.write('warn', `this server was removed from the cluster; its logs remain in ${kept}`)
  }
  eraseRemoved(host)
}
