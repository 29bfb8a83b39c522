/** Runs what a host has joined as, until a signal. */
import { rmSync } from 'node:fs'
import { unlessFull, whenThereIsRoom } from '../../adapters/storage/full-disk.ts'
import { rewrite } from '../../adapters/storage/whole-file.ts'
import { CommandError } from '../../base/command-error.ts'
import { onSignals } from '../../base/signals.ts'
import type { Log } from '../../runtime/ports.ts'
import { reportChecks } from '../checks/reporting.ts'
import { refreshRecord } from '../machine/record.ts'
import { serviceManager } from '../node/systemd.ts'
import { Liveness } from '../processes/liveness.ts'
import { endTasks } from '../setup/wipe.ts'
import { runAgent } from './agent.ts'
import { serveControl } from './control.ts'
import type { Following } from './following.ts'
import type { Host } from './host.ts'
import { askForMoves, recordLeaving, requireOriginal, standingOf, watchMoves } from './identity.ts'
import { runProxy } from './proxy.ts'
import { endProxy } from './proxy-process.ts'
import { takeNextKeys } from './replacement.ts'
import { finishRetirement, RetiredServer } from './retired-server.ts'
import { retirementOf } from './retirement.ts'
import { RunningServer } from './server.ts'
import type { Service, Waiting } from './service.ts'

type Event = 'stop' | 'reload' | 'removed' | 'moved'

const statusMs = 1000

/** @throws CommandError NEEDS_OPERATOR if the host has nothing to run, or this machine is not the host */
export async function runDaemon(host: Host, log: Log, hangTimeoutMs: number): Promise<void> {
  requireWork(host)
  // Tasks of other users must reach their volumes, whatever the umask of the boot script.
  process.umask(0o022)
  // Audit records must not attribute the daemon's changes to the person who has started it.
  delete process.env.SUDO_USER
  // The former machine of a host may still have tasks to end.
  if (standingOf(host) === 'copy') requireOriginal(host)
  refreshRecord(host.directory)
  const systemd = serviceManager(process.env, (problem) => log.write('warn', problem))
  const events: Event[] = []
  let wake = () => {}
  const report = (event: Event) => {
    events.push(event)
    wake()
  }
  const stopping = new AbortController()
  /** After SIGHUP or a crash, the proxy goes on serving, and waits for the next daemon. */
  let isFinal = false
  onSignals((signal) => {
    isFinal ||= signal !== 'SIGHUP'
    stopping.abort()
    report('stop')
  })
  let full: Waiting | undefined
  const onFull = ({ message }: Error) => {
    if (full === undefined) log.write('error', `waiting for free disk space: ${message}`)
    full = { reason: `the disk is full (${message})` }
  }
  const withRoom = <Value>(work: () => Value | Promise<Value>) =>
    whenThereIsRoom(work, onFull, stopping.signal).finally(() => (full = undefined))

  const liveness = new Liveness(hangTimeoutMs)
  let server: RunningServer | undefined
  let retired: RetiredServer | undefined
  let agent: Service | undefined
  let proxy: Following | undefined
  let moves: Service | undefined
  let isSettled = false
  const waiting = (): Waiting | undefined =>
    isSettled && events.length === 0
      ? (server?.waiting ?? agent?.waiting ?? moves?.waiting ?? proxy?.waiting)
      : (full ?? { reason: 'the daemon is starting' })
  const closeControl = await withRoom(() =>
    serveControl(host, (order) => {
      if (order === 'reload') report(order)
      return { pid: process.pid, waiting: waiting(), restarts: liveness.restarts }
    }),
  )
  if (closeControl === undefined) return
  const notePid = () => unlessFull(() => rewrite(host.path('daemon.pid'), `${process.pid}\n`))
  notePid()

  const start = async () => {
    if (server === undefined) {
      retired?.close()
      await withRoom(() => finishRetirement(host))
      await withRoom(() => takeNextKeys(host))
      retired = await RetiredServer.start(host, log)
    }
    const { file } = host
    agent = file?.agent ? runAgent(host, file, log, liveness) : undefined
    if (file?.proxy) proxy = runProxy(host, file, log, liveness)
    else await endProxy(host)
    if (server !== undefined) return
    server = host.server && new RunningServer(host, log, liveness, () => report('removed'))
    await withRoom(() => server?.start())
  }
  const stop = async () => {
    retired?.close()
    await Promise.all([moves?.stop(), isFinal && (proxy?.stop() ?? endProxy(host)), agent?.stop()])
    await server?.stop()
    proxy?.release()
  }
  /** A server that works keeps running: a script may repeat its command on all servers at once. */
  const reload = async () => {
    await agent?.stop()
    if (host.file?.proxy && host.next === undefined) proxy?.release()
    else await proxy?.stop()
    proxy = undefined
    if (server?.waiting !== undefined || host.next !== undefined) {
      await server?.stop()
      server = undefined
    }
    await start()
  }
  const retire = async () => {
    await server?.stop()
    const kept = await withRoom(() => server?.erase())
    server = undefined
    log.write('warn', `this server was removed from the cluster; its logs remain in ${kept}`)
    requireWork(host)
    await withRoom(() => host.writeConfig())
  }

  /** Tasks must not run on both machines. */
  const giveWay = async () => {
    isFinal = true
    await stop()
    await endTasks(host)
    await withRoom(() => recordLeaving(host))
    requireOriginal(host)
  }

  let status = 'starting'
  const pulse = setInterval(() => {
    const present =
      waiting()?.reason ?? `${host.file?.name} is ${retired ? 'retired as a server' : 'up'}`
    if (present !== status) systemd.status(present)
    status = present
    notePid()
  }, statusMs)
  try {
    await withRoom(() => askForMoves(host))
    if (standingOf(host) === 'former') await giveWay()
    await start()
    void reportChecks(host, log, stopping.signal)
    moves = watchMoves(host, log, () => report('moved'))
    // Not later: after a power failure, the other servers may take long to return.
    systemd.ready(status)
    while (!events.includes('stop')) {
      const event = events.shift()
      isSettled = event === undefined
      if (event === 'removed') await retire()
      else if (event === 'moved') await giveWay()
      else if (event === 'reload') await reload()
      else await new Promise<void>((resolve) => (wake = resolve))
    }
  } finally {
    isSettled = false
    clearInterval(pulse)
    stopping.abort()
    await Promise.all([systemd.stopping(), stop()])
    rmSync(host.path('daemon.pid'), { force: true })
    closeControl()
  }
}

function requireWork(host: Host): void {
  if (retirementOf(host) !== undefined) return
  if (host.login !== undefined) return
  throw new CommandError(
    'NEEDS_OPERATOR',
    `this host is neither a server nor an agent of a cluster, according to ${host.directory}`,
    'Set it up with "meseta init" or "meseta join".',
  )
}
