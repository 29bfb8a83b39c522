/** Starts the daemon of a host that was just set up, and waits until the host works. */
import { spawn, spawnSync } from 'node:child_process'
import { closeSync, existsSync, openSync, readFileSync } from 'node:fs'
import { setTimeout as pause } from 'node:timers/promises'
import Type from 'typebox'
import type { NodeInfo } from '../../../protocol/node.ts'
import { syncToDisk } from '../../adapters/storage/whole-file.ts'
import { pinoLog } from '../../adapters/system/pino-log.ts'
import { CommandError } from '../../base/command-error.ts'
import { sleep } from '../../base/time.ts'
import { withCluster } from '../../cluster/connection.ts'
import { agentName } from '../../security/servers/server.ts'
import type { Terminal } from '../../terminal/terminal.ts'
import { durationText } from '../../terminal/times.ts'
import { runDaemon } from '../daemon/daemon.ts'
import { askDaemon } from '../files/control.ts'
import { dirFlag, type Host } from '../files/host.ts'
import { requireOriginal } from '../files/identity.ts'
import { lacksServersForAddress } from '../files/new-address.ts'
import { dropProxyLogin } from '../files/proxy.ts'
import { endProxy } from '../files/proxy-process.ts'
import { lacksServersWithKeys, waitingForKeys } from '../files/replacement.ts'
import { hangTimeoutOf } from '../files/settings.ts'
import { hasUnit, systemctl, unit } from '../files/unit.ts'
import type { Waiting } from '../files/waiting.ts'
import { ownCommand } from '../processes/command-lines.ts'
import { findObstacle } from './obstacles.ts'

/** Where `systemctl enable` puts its link, without syncing it. */
const enabledUnits = '/etc/systemd/system/multi-user.target.wants'

export const launchSettings = {
  start: Type.Boolean({ description: 'start the host after setting it up', default: true }),
  foreground: Type.Boolean({
    description: 'run the daemon in this process, as in a container, instead of as a service',
    onlyWith: 'start',
    default: false,
  }),
  timeout_ms: Type.Integer({
    description: 'maximum time to wait until the host is ready',
    default: 180_000,
    minimum: 0,
    flag: 'timeout',
    onlyWith: 'start',
    placeholder: 'DURATION',
  }),
}

export interface LaunchOptions {
  readonly start: boolean
  readonly foreground: boolean
  readonly timeout_ms: number
}

const lookEveryMs = 200
/** A wait that lasts this long is reported. */
const reportAfterMs = 10_000

/** @param whenReady the rest of the command, which needs a running host */
export async function launch(
  host: Host,
  options: LaunchOptions,
  terminal: Terminal,
  whenReady: () => Promise<void>,
): Promise<void> {
  requireOriginal(host)
  if (!options.start) {
    terminal.out(`This host is set up. Start it with: ${startLine(host)}\n`)
    return
  }
  const ready = async (hasEnded: () => boolean) => {
    await awaitReady(host, options.timeout_ms, terminal, hasEnded)
    await dropProxyLogin(host, terminal.note)
    await whenReady()
  }
  if ((await askDaemon(host, 'reload')) !== undefined) {
    if (options.foreground)
      terminal.note('warning: --foreground is ignored because the daemon already runs')
    return ready(() => false)
  }
  if (options.foreground) {
    // It keeps trying, whatever happens to the rest.
    ready(() => false).catch(({ message }: Error) => terminal.note(`warning: ${message}`))
    return runDaemon(host, pinoLog(), hangTimeoutOf(host, terminal.env))
  }
  if (hasUnit(host)) {
    const { status, stderr } = systemctl('enable', '--now', unit)
    requireOriginal(host)
    if (status !== 0) throw notReady(host, `systemctl: ${stderr.trim()}`)
    if (existsSync(enabledUnits)) syncToDisk(enabledUnits)
    return ready(() => systemctl('is-failed', unit).status === 0)
  }
  const [program = '', ...args] = ownCommand(['daemon', `--dir=${host.directory}`])
  const log = openSync(host.path('daemon.log'), 'a', 0o600)
  const daemon = spawn(program, args, { stdio: ['ignore', log, log], detached: true, cwd: '/' })
  closeSync(log)
  terminal.note(
    `No systemd unit can run this host, so its daemon runs in the background: process ${daemon.pid}, log ${host.path('daemon.log')}.\n` +
      `It does not start again after a reboot, unless you have your init system run: ${startLine(host)}`,
  )
  return ready(() => daemon.exitCode !== null || daemon.signalCode !== null)
}

export { dirFlag }

/** The command as it finds the cluster of this host. */
export function commandOn(host: Host): string {
  return host.isDefault ? 'meseta' : `MESETA_CONFIG=${host.config} meseta`
}

function startLine(host: Host): string {
  return hasUnit(host) ? 'systemctl enable --now meseta' : `meseta daemon${dirFlag(host)}`
}

export function stopLine(host: Host): string {
  return hasUnit(host) ? 'systemctl stop meseta' : `kill $(cat ${host.path('daemon.pid')})`
}

/**
 * Resolves when no daemon and no proxy runs. Tasks go on.
 * @param forGood whether it must not start at the next boot either
 */
export async function stopDaemon(host: Host, { forGood = false } = {}): Promise<void> {
  if (hasUnit(host)) {
    systemctl(...(forGood ? ['disable', '--now'] : ['stop']), unit)
    systemctl('reset-failed', unit)
    if (existsSync(enabledUnits)) syncToDisk(enabledUnits)
  }
  // Not daemon.pid, which may come from another boot or machine.
  const { pid } = (await askDaemon(host, 'status')) ?? {}
  if (pid !== undefined) {
    host.ports.programs.kill(pid, 'SIGTERM')
    while ((await askDaemon(host, 'status'))?.pid === pid)
      await sleep(host.ports.clock, lookEveryMs)
  }
  await endProxy(host)
}

async function awaitReady(
  host: Host,
  timeoutMs: number,
  terminal: Terminal,
  hasEnded: () => boolean,
): Promise<void> {
  const startMs = performance.now()
  let reported = { reason: '', atMs: startMs }
  for (;;) {
    const status = await askDaemon(host, 'status')
    requireOriginal(host)
    if (status === undefined && hasEnded()) throw notReady(host, 'its daemon has ended')
    // It cannot become ready before the operator has gone on to the next server.
    if (
      status !== undefined &&
      ((await lacksServersWithKeys(host)) || (await lacksServersForAddress(host)))
    )
      return
    const waiting = status
      ? (status.waiting ?? (await notServing(host)) ?? waitingForKeys(host))
      : starting
    if (waiting === undefined) return
    const { reason, isLasting } = waiting
    const nowMs = performance.now()
    if (isLasting) throw notReady(host, reason)
    if (nowMs - startMs > timeoutMs) {
      const obstacle = await findObstacle(host)
      if (obstacle === undefined)
        throw notReady(host, `${reason}, after ${durationText(timeoutMs)}`)
      const problem = `this host is set up, but not ready: ${obstacle.cause}`
      throw new CommandError('START_FAILED', problem, `${obstacle.next} Then repeat the command.`)
    }
    if (reason !== reported.reason && nowMs - reported.atMs > reportAfterMs) {
      terminal.note(`waiting: ${(await findObstacle(host))?.cause ?? reason}`)
      reported = { reason, atMs: nowMs }
    }
    await pause(lookEveryMs)
  }
}

const starting: Waiting = { reason: 'the daemon is starting' }

async function notServing(host: Host): Promise<Waiting | undefined> {
  const { agent: hasAgent, name = '' } = host.file ?? {}
  try {
    if (host.server === undefined && !hasAgent) return undefined
    return await withCluster(host.connection, async ({ request, subjects }) => {
      const leader = await request(subjects.leader, {}).catch(() => undefined)
      if (leader === undefined) return { reason: 'no master leads' }
      if (!hasAgent) return undefined
      const { actors } = (await request(subjects.nodeActors(agentName(name)), {})) as NodeInfo
      const { state = 'starting' } = actors.find(({ id }) => id === 'agent') ?? {}
      return state === 'running' ? undefined : { reason: `the agent is ${state}` }
    })
  } catch (error) {
    return { reason: (error as Error).message }
  }
}

/** Quotes the last error in the log. */
function notReady(host: Host, reason: string): CommandError {
  const path = host.path('daemon.log')
  const journal = ['--unit', unit, '--lines=200', '--output=cat']
  const isUnit = hasUnit(host)
  const fromFile = () => (existsSync(path) ? readFileSync(path, 'utf8') : '')
  const log = isUnit ? spawnSync('journalctl', journal, { encoding: 'utf8' }).stdout : fromFile()
  const error = log?.match(/^error: .*|\[FTL\].*|^nats-server: .*/gm)?.at(-1)
  return new CommandError(
    'START_FAILED',
    `this host is set up, but not ready: ${reason}${error ? `\n  the last error in its log: ${error}` : ''}`,
    `See ${isUnit ? 'journalctl -u meseta' : path}. Repeat the command when you have removed the cause.`,
  )
}
