/** A node in this process that keeps a state in a folder. Its network is in memory, so it needs no broker and opens no port. */
import { resolve } from 'node:path'
import { ListVariables } from '../../protocol/state/index.ts'
import { type SystemPortsOptions, systemClock, systemPorts } from '../adapters/index.ts'
import { memoryBroker } from '../adapters/memory/memory-broker.ts'
import { Asker } from '../runtime/asking.ts'
import {
  CallError,
  type ChildSpec,
  DiskError,
  describe,
  type ExitReason,
  type Ports,
  pid,
  startNode,
} from '../runtime/index.ts'
import type { ActorsClient } from './asking.ts'

export const LOCAL_NODE = 'local'
/** The node first reads its whole log. */
const OPEN_MS = 120_000
const RETRY_MS = 50

interface LocalNodeOptions {
  readonly log?: SystemPortsOptions['log']
  readonly tracing?: boolean | undefined
}

/** As with `meseta start`, whose default is `data/state`. */
export function statePathIn(folder: string): string {
  return resolve(folder, 'state')
}

/**
 * Resolves when the state answers.
 * @param child hosts the actor `state`, with its replica at `statePathIn(folder)`
 * @throws CallError CONFLICT if the folder is open already, or START_FAILED
 */
export async function openLocalNode(
  folder: string,
  child: ChildSpec,
  { log = { level: 'warn' }, tracing }: LocalNodeOptions = {},
): Promise<ActorsClient> {
  const ports = localPorts(log)
  await requireUsable(folder, ports)
  const asker = new Asker(ports.clock)
  // Waiting for the state is not the program's work, so it makes no spans.
  const opener = tracing ? new Asker(ports.clock) : undefined
  const own = opener ? [{ ...opener.spec('opener'), traced: false }] : []
  let ending: ExitReason | undefined
  const end = (reason: ExitReason) => {
    ending = reason
    queueMicrotask(() => void node.stop())
  }
  const node = await startNode({
    name: LOCAL_NODE,
    ports,
    tracing,
    children: [child, asker.spec('asker'), ...own],
    onFailure: end,
    onEnd: end,
  })
  const untilMs = ports.clock.monotonic() + OPEN_MS
  for (;;) {
    try {
      await (opener ?? asker).ask(pid('state', LOCAL_NODE), ListVariables, { prefix: '', limit: 1 })
      return { ask: asker.ask, adopt: asker.adopt, close: () => node.stop() }
    } catch (error) {
      await new Promise<void>((resume) => ports.clock.setTimeout(resume, RETRY_MS))
      if (ending === undefined && ports.clock.monotonic() < untilMs) continue
      await node.stop()
      throw cannotOpen(folder, ending === undefined ? (error as Error).message : describe(ending))
    }
  }
}

function localPorts(log: NonNullable<SystemPortsOptions['log']>): Ports {
  const transport = memoryBroker({ clock: systemClock }).transport(LOCAL_NODE)
  // The process is the user's, so its death says nothing about an entity.
  const { openCrashNote: _, ...ports } = systemPorts({ transport, log })
  // In a task, the variables of its service would make this node look for other replicas.
  return { ...ports, host: { ...ports.host, env: () => ({}) } }
}

/** A replica would wait for its disk. A program should hear at once what is wrong. */
async function requireUsable(folder: string, { storage }: Ports): Promise<void> {
  try {
    await (await storage.open(statePathIn(folder))).close()
  } catch (error) {
    const { message } = error as Error
    if (error instanceof DiskError && error.code === 'EXISTS')
      throw new CallError(
        'CONFLICT',
        `${folder} is open already, in this process or another`,
        'Close it there first. To share entities between processes, run them on a cluster.',
      )
    const isBundled = /No native build|__dirname is not defined|Dynamic require/.test(message)
    const bundled = 'a bundle cannot contain the native addon classic-level: mark it as external'
    throw cannotOpen(folder, isBundled ? bundled : message)
  }
}

function cannotOpen(folder: string, why: string): CallError {
  return new CallError('START_FAILED', `cannot open ${folder}: ${why}`, '')
}
