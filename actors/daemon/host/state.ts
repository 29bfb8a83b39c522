/** What the actor of a host keeps, and the steps that its states wait for. */
import { unlessFull } from '../../../src/adapters/storage/full-disk.ts'
import { invariant } from '../../../src/base/invariant.ts'
import type { Daemon, HostPart } from '../../../src/host/daemon/context.ts'
import type { ProblemLog } from '../../../src/host/daemon/problem-log.ts'
import type { Host } from '../../../src/host/files/host.ts'
import { recordLeaving, requireOriginal, requireWork } from '../../../src/host/files/identity.ts'
import { isLost, lostError } from '../../../src/host/files/loss.ts'
import { endProxy } from '../../../src/host/files/proxy-process.ts'
import { takeNextKeys } from '../../../src/host/files/replacement.ts'
import { finishRetirement } from '../../../src/host/files/retired-server.ts'
import { eraseRemoved, retirementOf } from '../../../src/host/files/retirement.ts'
import type { Waiting } from '../../../src/host/files/waiting.ts'
import type { ChildSpec, Pid } from '../../../src/runtime/index.ts'
import type { ServerReport } from '../server/index.ts'
import { retiredServer, supervisedServer } from '../server/index.ts'
import { hostAgent } from './agent.ts'
import { hostProxy } from './proxy.ts'

export type HostEvent =
  | { readonly type: 'RELOAD' | 'MOVED' | 'PART_ENDED' }
  | { readonly type: 'STOP'; readonly isFinal: boolean }
  | { readonly type: 'LOST'; readonly login: string }
  | ServerReport

export interface HostState {
  readonly daemon: Daemon
  readonly onLaunched: () => void
  /** The parts that run or are stopping. */
  readonly parts: Map<HostPart, Pid>
  readonly fullDisk: ProblemLog
  /** Whether the process of the proxy goes on serving when its actor ends. */
  keepsProxy: boolean
  /** The login that a server has named as lost. A full disk may keep it from the host's record. */
  lostLogin?: string
  /** The error with which the daemon ends. */
  failure?: unknown
}

export function waitingOf({ parts, daemon }: HostState, part: HostPart): Waiting | undefined {
  return parts.has(part) ? daemon.waiting.get(part)?.() : undefined
}

/** A lost host runs neither an agent nor a proxy. A former server on it still has to learn its fate. */
export const isHostLost = ({ daemon, lostLogin }: HostState): boolean =>
  isLost(daemon.host, lostLogin)

/** The replacements of its tasks run elsewhere. The record comes last, so it shows that they have ended. */
export async function endLostTasks({ daemon, parts, lostLogin }: HostState): Promise<void> {
  invariant(!parts.has('agent'), 'no agent runs while its tasks are ended')
  const { host, ports, log } = daemon
  await ports.endTasks()
  unlessFull(() => host.bindToMachine({ lost_login: lostLogin }))
  const { message, advice } = lostError(host)
  if (hasServerPart(host)) log.write('warn', `${message}. ${advice}`)
}

const hasServerPart = (host: Host) => host.server !== undefined || retirementOf(host) !== undefined

/** Finishes the changes that need a stopped server. */
export async function prepareHost(state: HostState): Promise<void> {
  const { daemon, parts, fullDisk } = state
  const { host } = daemon
  if (!parts.has('server')) {
    eraseRemoved(host)
    finishRetirement(host)
    takeNextKeys(host)
  }
  requireWork(host)
  if (isHostLost(state) && !hasServerPart(host)) throw lostError(host)
  fullDisk.note('')
  // A damaged file must end the daemon with its advice, instead of crashing the actor that reads it.
  const { file } = host
  if (host.server !== undefined) void host.shared
  if (file?.agent || file?.proxy) void host.list
  if (!file?.proxy) await endProxy(host)
}

/** The parts that the host's files ask for, and that do not run yet. */
export function* missingParts(
  state: HostState,
  report: (event: HostEvent) => void,
): Generator<[HostPart, ChildSpec]> {
  const { daemon, parts } = state
  const { file, server } = daemon.host
  const retirement = retirementOf(daemon.host)
  if (retirement !== undefined) yield ['retired', retiredServer(daemon, retirement)]
  if (file !== undefined && !isHostLost(state)) {
    const onLost = (login: string) => report({ type: 'LOST', login })
    if (file.agent) yield ['agent', hostAgent(daemon, file, onLost)]
    if (file.proxy) yield ['proxy', hostProxy(daemon, file, () => state.keepsProxy)]
  }
  if (server !== undefined && !parts.has('server'))
    yield ['server', supervisedServer({ daemon, report })]
}

/** Ends a proxy that must not stay, even if no actor has adopted it. */
export async function dropProxy({ daemon, keepsProxy }: HostState): Promise<void> {
  if (!keepsProxy) await endProxy(daemon.host)
}

/** Tasks must not run on both machines. @throws CommandError NEEDS_OPERATOR when that is ensured */
export async function giveWay({ daemon: { host, ports }, parts }: HostState): Promise<void> {
  invariant(parts.size === 0, 'no agent runs while its tasks are ended')
  await ports.endTasks()
  recordLeaving(host)
  requireOriginal(host)
}
