/** What the actor of a host keeps, and the steps that its states wait for. */
import { invariant } from '../../../src/base/invariant.ts'
import type { Daemon, HostPart } from '../../../src/host/daemon/context.ts'
import type { ProblemLog } from '../../../src/host/daemon/problem-log.ts'
import { recordLeaving, requireOriginal, requireWork } from '../../../src/host/files/identity.ts'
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
  | ServerReport

export interface HostState {
  readonly daemon: Daemon
  readonly onLaunched: () => void
  /** The parts that run or are stopping. */
  readonly parts: Map<HostPart, Pid>
  readonly fullDisk: ProblemLog
  /** Whether the process of the proxy goes on serving when its actor ends. */
  keepsProxy: boolean
  /** The error with which the daemon ends. */
  failure?: unknown
}

export function waitingOf({ parts, daemon }: HostState, part: HostPart): Waiting | undefined {
  return parts.has(part) ? daemon.waiting.get(part)?.() : undefined
}

/** Finishes the changes that need a stopped server. */
export async function prepareHost({ daemon: { host }, parts, fullDisk }: HostState): Promise<void> {
  if (!parts.has('server')) {
    eraseRemoved(host)
    finishRetirement(host)
    takeNextKeys(host)
  }
  requireWork(host)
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
  report: (event: ServerReport) => void,
): Generator<[HostPart, ChildSpec]> {
  const { daemon, parts } = state
  const { file, server } = daemon.host
  const retirement = retirementOf(daemon.host)
  if (retirement !== undefined) yield ['retired', retiredServer(daemon, retirement)]
  if (file?.agent) yield ['agent', hostAgent(daemon, file)]
  if (file?.proxy) yield ['proxy', hostProxy(daemon, file, () => state.keepsProxy)]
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
