/** Runs what a host has joined as, until a signal. */
import { rmSync, writeFileSync } from 'node:fs'
import { CommandError } from '../../base/command-error.ts'
import { onSignals } from '../../base/signals.ts'
import type { Log } from '../../runtime/ports.ts'
import { serviceManager } from '../node/systemd.ts'
import { runAgent } from './agent.ts'
import { serveControl } from './control.ts'
import type { Host } from './host.ts'
import { takeNextKeys } from './replacement.ts'
import { RunningServer } from './server.ts'
import type { Service, Waiting } from './service.ts'

type Event = 'stop' | 'reload' | 'removed'

const statusMs = 1000

/** @throws CommandError NEEDS_OPERATOR if the host has nothing to run */
export async function runDaemon(host: Host, log: Log): Promise<void> {
  requireWork(host)
  const systemd = serviceManager(process.env, (problem) => log.write('warn', problem))
  const events: Event[] = []
  let wake = () => {}
  const report = (event: Event) => {
    events.push(event)
    wake()
  }
  onSignals(() => report('stop'))

  let server: RunningServer | undefined
  let agent: Service | undefined
  let isSettled = false
  const waiting = (): Waiting | undefined =>
    isSettled && events.length === 0
      ? (server?.waiting ?? agent?.waiting)
      : { reason: 'the daemon is starting' }
  const closeControl = await serveControl(host, (order) => {
    if (order === 'reload') report(order)
    return { pid: process.pid, waiting: waiting() }
  })
  writeFileSync(host.path('daemon.pid'), `${process.pid}\n`)

  const start = async () => {
    if (server === undefined) takeNextKeys(host)
    const { file } = host
    agent = file?.agent ? runAgent(host, file, log) : undefined
    if (server !== undefined) return
    server = host.server && new RunningServer(host, log, () => report('removed'))
    await server?.start()
  }
  const stop = async () => {
    await agent?.stop()
    await server?.stop()
  }
  /** A server that works keeps running: a script may repeat its command on all servers at once. */
  const reload = async () => {
    await agent?.stop()
    if (server?.waiting !== undefined || host.next !== undefined) {
      await server?.stop()
      server = undefined
    }
    await start()
  }
  const retire = async () => {
    await server?.stop()
    const kept = server?.erase()
    server = undefined
    log.write('warn', `this server was removed from the cluster; its logs remain in ${kept}`)
    requireWork(host)
    host.writeConfig()
  }

  let status = 'starting'
  const pulse = setInterval(() => {
    const present = waiting()?.reason ?? `${host.file?.name} is up`
    if (present !== status) systemd.status(present)
    status = present
  }, statusMs)
  try {
    await start()
    // Not later: after a power failure, the other servers may take long to return.
    systemd.ready(status)
    while (!events.includes('stop')) {
      const event = events.shift()
      isSettled = event === undefined
      if (event === 'removed') await retire()
      else if (event === 'reload') await reload()
      else await new Promise<void>((resolve) => (wake = resolve))
    }
  } finally {
    isSettled = false
    clearInterval(pulse)
    await Promise.all([systemd.stopping(), stop()])
    rmSync(host.path('daemon.pid'), { force: true })
    closeControl()
  }
}

function requireWork(host: Host): void {
  if (host.file?.agent || host.server !== undefined) return
  throw new CommandError(
    'NEEDS_OPERATOR',
    `this host is neither a server nor an agent of a cluster, according to ${host.directory}`,
    'Set it up with "meseta init" or "meseta join".',
  )
}
