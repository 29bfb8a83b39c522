/** The actors of `meseta daemon`. README.md draws their tree. */
import type { AnyMachineSnapshot } from 'xstate'
import type { NodeInfo } from '../../protocol/node.ts'
import { defaultCluster } from '../../protocol/subjects.ts'
import type { DaemonOptions, RunningDaemon } from '../../src/host/daemon/context.ts'
import { ProblemLog } from '../../src/host/daemon/problem-log.ts'
import type { Waiting } from '../../src/host/files/waiting.ts'
import { Liveness } from '../../src/host/processes/liveness.ts'
import type { Node } from '../../src/runtime/index.ts'
import { child, describe, isOrderly, startNode, statechart } from '../../src/runtime/index.ts'
import { Inspection } from './host/inspection.ts'
import { hostMachine } from './host/machine.ts'
import type { HostEvent, HostState } from './host/state.ts'
import { waitingOf } from './host/state.ts'
import { daemonActorId } from './periodic.ts'

const id = daemonActorId('host')
/** The node has no peers, so its heartbeat has nothing to do. */
const heartbeatMs = 60_000

const behaviour = statechart<HostState, [], HostState>({
  label: 'host',
  messages: [],
  machine: hostMachine,
  handlers: {},
  exited({ parts }, { pid, reason }, cx) {
    const [part] = [...parts].find(([, each]) => each === pid) ?? []
    if (part === undefined) return
    parts.delete(part)
    if (isOrderly(reason)) return cx.raise({ type: 'PART_ENDED' })
    // The part's supervisor has given up. The service manager is the next one above.
    cx.raise({
      type: 'FAILED',
      error: new Error(`the daemon's ${part} has failed: ${describe(reason)}`),
    })
  },
})

export async function startDaemon(options: DaemonOptions): Promise<RunningDaemon> {
  const { host, ports, hangTimeoutMs, onLaunched } = options
  const inspection = new Inspection()
  const nodePorts = options.nodePorts({ connect: async () => inspection })
  const { log } = nodePorts
  const liveness = new Liveness(hangTimeoutMs, host.ports)
  const state: HostState = {
    daemon: {
      host,
      ports,
      log,
      liveness,
      waiting: new Map(),
      expose: (connection) => inspection.expose(connection),
    },
    onLaunched,
    parts: new Map(),
    fullDisk: new ProblemLog(log, 'error', 'waiting for free disk space: '),
    keepsProxy: true,
  }
  const failure = Promise.withResolvers<unknown>()
  const { name = 'host', cluster = defaultCluster } = host.file ?? {}
  const node = await startNode({
    name: `daemon-${name}`,
    kind: 'daemon',
    cluster,
    ports: nodePorts,
    heartbeatMs,
    // These actors hold the keys, so no other node may send them anything.
    reachable: false,
    children: [child({ id, behaviour, args: state, significant: true })],
    onEnd: () => failure.resolve(state.failure),
    onFailure: (reason) => failure.resolve(new Error(`the daemon has failed: ${describe(reason)}`)),
  })
  return {
    ended: failure.promise.then(async (error) => {
      await node.stop()
      if (error !== undefined) throw error
    }),
    summary: () =>
      waitingOfHost(node, state)?.reason ??
      `${host.file?.name} is ${state.parts.has('retired') ? 'retired as a server' : 'up'}`,
    async answer(order) {
      if (order === 'reload') await deliver(node, { type: 'RELOAD' })
      const status = { waiting: waitingOfHost(node, state), restarts: liveness.restarts }
      if (order !== 'actors') return status
      return { ...status, node: inspection.ask(node.subjects.nodeActors(node.name)) as NodeInfo }
    },
    stop: (isFinal) => void deliver(node, { type: 'STOP', isFinal }),
  }
}

/** Resolves after the turn, so that the next status shows the event's effect. */
function deliver(node: Node, event: HostEvent): Promise<void> {
  return new Promise((resolve) => {
    const cell = node.cell(id)
    if (cell === undefined) resolve()
    else node.call(cell, () => resolve(cell.raise(event)))
  })
}

function waitingOfHost(node: Node, state: HostState): Waiting | undefined {
  const snapshot = node.cell(id)?.snapshot as AnyMachineSnapshot | undefined
  const starting = { reason: 'the daemon is starting' }
  if (snapshot?.matches({ active: 'running' }))
    return (
      waitingOf(state, 'server') ??
      waitingOf(state, 'agent') ??
      waitingOf(state, 'watchers') ??
      waitingOf(state, 'proxy')
    )
  if (snapshot?.matches({ active: 'launching' })) return waitingOf(state, 'server') ?? starting
  return state.fullDisk.last === ''
    ? starting
    : { reason: `the disk is full (${state.fullDisk.last})` }
}
