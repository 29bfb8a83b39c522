/** The process of `meseta daemon`. It connects the actors in actors/daemon to signals, systemd and its socket. */
import { rmSync } from 'node:fs'
import { systemPorts } from '../../adapters/index.ts'
import { unlessFull, whenThereIsRoom } from '../../adapters/storage/full-disk.ts'
import { rewrite } from '../../adapters/storage/whole-file.ts'
import { onSignals } from '../../base/signals.ts'
import { importFile } from '../../bundled.ts'
import { connectCluster } from '../../cluster/connection.ts'
import { installedFile } from '../../installed.ts'
import type { Log } from '../../runtime/ports.ts'
import { HostChecks } from '../checks/checks.ts'
import type { Order } from '../files/control.ts'
import { serveControl } from '../files/control.ts'
import type { Host } from '../files/host.ts'
import { claimHost } from '../files/identity.ts'
import { proxyLaunch } from '../files/proxy-process.ts'
import { admitOnce } from '../machine/admission.ts'
import { serviceManager } from '../node/systemd.ts'
import { systemBackupPorts } from '../ports/backups.ts'
import { endTasks } from '../setup/wipe.ts'
import type { DaemonOptions, DaemonPorts, RunningDaemon } from './context.ts'
import { passGate } from './gate.ts'
import { observe, setupOf } from './health.ts'
import { ProblemLog } from './problem-log.ts'
import { systemResolver } from './resolver.ts'

const statusMs = 1000

/** @throws CommandError NEEDS_OPERATOR if the host has nothing to run, this machine is not the host, or other nodes are too old */
export async function runDaemon(host: Host, log: Log, hangTimeoutMs: number): Promise<void> {
  // Tasks of other users must reach their volumes, whatever the umask of the boot script.
  process.umask(0o022)
  // Audit records must not attribute the daemon's changes to the person who has started it.
  delete process.env.SUDO_USER
  claimHost(host)
  await admitOnce(host.directory, () => passGate(host))
  const { startDaemon } = (await importFile(installedFile('actors/daemon/index'))) as {
    startDaemon(options: DaemonOptions): Promise<RunningDaemon>
  }
  const systemd = serviceManager(process.env, (problem) => log.write('warn', problem))
  const started = Promise.withResolvers<RunningDaemon>()
  const stopping = new AbortController()
  let notified: Promise<void> | undefined
  onSignals(async (signal) => {
    stopping.abort()
    notified ??= systemd.stopping()
    const daemon = await started.promise
    daemon.stop(signal !== 'SIGHUP')
  })
  // The socket comes first, because it keeps a second daemon from starting.
  const closeControl = await openControl(host, log, started.promise, stopping.signal)
  if (closeControl === undefined) return
  const notePid = () =>
    unlessFull(() => rewrite(host.path('daemon.pid'), `${process.pid}\n`, 0o600))
  notePid()

  let status = 'starting'
  let pulse: NodeJS.Timeout | undefined
  try {
    const daemon = await startDaemon({
      host,
      ports: systemDaemonPorts(host),
      nodePorts: (transport) => systemPorts({ transport, log }),
      hangTimeoutMs,
      // Readiness cannot wait for a quorum: after a power failure, the other servers may take long.
      onLaunched: () => systemd.ready(status),
    })
    started.resolve(daemon)
    pulse = setInterval(() => {
      if (stopping.signal.aborted) return
      const present = daemon.summary()
      if (present !== status) systemd.status(present)
      status = present
      notePid()
    }, statusMs)
    await daemon.ended
  } finally {
    clearInterval(pulse)
    await (notified ?? systemd.stopping())
    rmSync(host.path('daemon.pid'), { force: true })
    closeControl()
  }
}

/** Resolves with a function that closes the socket, or with undefined if a signal ends the wait for space. */
function openControl(
  host: Host,
  log: Log,
  daemon: Promise<RunningDaemon>,
  signal: AbortSignal,
): Promise<(() => void) | undefined> {
  const answer = async (order: Order) => ({
    pid: process.pid,
    ...(await (await daemon).answer(order)),
  })
  const full = new ProblemLog(log, 'error', 'waiting for free disk space: ')
  return whenThereIsRoom(
    () => serveControl(host, answer),
    (error) => full.report(error),
    signal,
  )
}

function systemDaemonPorts(host: Host): DaemonPorts {
  return {
    connect: async () => connectCluster({ ...host.connection, nats_discovery: false }),
    observe: (client, isSuspect) => observe(host, client, isSuspect),
    describeSetup: () => setupOf(host),
    checks: () => new HostChecks(host),
    backups: systemBackupPorts,
    resolver: () => systemResolver(host),
    proxyLaunch: (user) => proxyLaunch(host, user),
    endTasks: () => endTasks(host),
    writeBrokerOutput: (text) => void process.stderr.write(text),
  }
}
