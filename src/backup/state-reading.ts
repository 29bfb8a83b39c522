/** Reads all variables of a running state: as of one moment, or from the best replica that is left. */
import type { Reply } from '../../protocol/schemas/message.ts'
import { RESTORING, SnapshotVariables } from '../../protocol/state/index.ts'
import { CommandError, codeOf } from '../base/command-error.ts'
import { poll, realTime } from '../base/time.ts'
import type { Reach } from '../cluster/service-actors.ts'
import { type RemoteState, replicasBelow } from '../cluster/states.ts'
import { hasQuorum, isReadAlone, logsAmong, type ReplicatedLog } from './replicas.ts'
import type { NamedValue } from './state-file.ts'
import { readVariables, type Variables } from './variables.ts'

/** A snapshot is lost when another node begins to serve the state. */
const attemptsMax = 5
/** Replicas that restart together vote again within this time. */
const quorumWaitMs = 15_000
const pageBytes = 2 ** 20

export interface Page {
  /** The number of variables on all pages. */
  readonly count: number
  readonly variables: readonly NamedValue[]
}

export interface StateReader {
  readonly isStale: boolean
  /**
   * Resolves with the number of variables.
   * @param write is called again if the snapshot is lost, and must then start afresh
   */
  read(write: (pages: AsyncIterable<Page>) => Promise<void>): Promise<number>
}

export interface ReadOptions {
  /** Without a quorum, one replica is enough. */
  readonly stale: boolean
  note(line: string): void
}

export function snapshotReader(state: RemoteState): StateReader {
  return { isStale: false, read: (write) => withSnapshot(state, write) }
}

/**
 * @param id of the state
 * @throws CommandError NO_QUORUM
 */
export async function stateReader(
  reach: Reach,
  state: RemoteState,
  id: string,
  options: ReadOptions,
): Promise<StateReader> {
  const until = (log?: ReplicatedLog) => log === undefined || hasQuorum(log)
  const log = await poll(realTime, { everyMs: 1000, forMs: quorumWaitMs, until }, async () => {
    const logs = await logsAmong(reach, await replicasBelow(reach, id))
    return logs.find(({ nodes }) => nodes.some((node) => state.nodes.includes(node)))
  })
  const name = reach.service === '' ? 'the state' : `the state of ${reach.service}`
  if (log === undefined || !isReadAlone({ terminal: options }, name, log, options.stale))
    return snapshotReader(state)
  return {
    isStale: true,
    async read(write) {
      const variables = await readVariables(reach.ask, log.best, true)
      if (variables.has(RESTORING)) throw incomplete()
      await write(pagesOf(variables))
      return variables.size
    },
  }
}

async function* pagesOf(all: Variables): AsyncGenerator<Page> {
  let variables: NamedValue[] = []
  let bytes = 0
  for (const [name, value] of all) {
    variables.push({ name, value })
    bytes += name.length + value.length
    if (bytes < pageBytes) continue
    yield { count: all.size, variables }
    variables = []
    bytes = 0
  }
  yield { count: all.size, variables }
}

async function withSnapshot(
  state: RemoteState,
  write: (pages: AsyncIterable<Reply<typeof SnapshotVariables>>) => Promise<void>,
): Promise<number> {
  let offset = 0
  async function* pages() {
    for (let next = {}; ;) {
      const page = await state.ask(SnapshotVariables, next)
      if (page.variables.some(({ name }) => name === RESTORING)) throw incomplete()
      yield page
      offset += page.variables.length
      if (offset >= page.count) return
      next = { snapshot: page.snapshot, offset }
    }
  }
  for (let attempt = 1; ; attempt++) {
    try {
      await write(pages())
      return offset
    } catch (error) {
      if (codeOf(error) !== 'PAGE_EXPIRED' || attempt === attemptsMax) throw error
      offset = 0
    }
  }
}

function incomplete(): CommandError {
  const problem = 'the state is incomplete, because its restore has not ended'
  return new CommandError('CONFLICT', problem, 'Wait for the restore, or run it again.')
}
