/** A replicated log, for programs. Guide: docs/develop/log.md. */
import { Append, CatchUp, Elect, Positions, Resign, Truncate } from '../../protocol/log/index.ts'
import { pid } from '../runtime/index.ts'
import { connectAsker } from './asking.ts'
import { type ClusterOptions, clusterOf } from './connect.ts'
import { type LogEntry, readRange } from './log-reading.ts'

export type { LogEntry }

export interface LogConnectOptions extends ClusterOptions {
  /** Node whose replica is used for reading and writing. */
  readonly node: string
  /** Id of the log. Default `log`. */
  readonly id?: string
  /**
   * How long to wait for an answer, ms. Default 60,000, because the log may have to be completed
   * first.
   */
  readonly timeoutMs?: number
}

/** The only writer of the log. A later election replaces it, and its next change is refused. */
export interface LogWriter {
  /** Increases with each election. */
  readonly epoch: number
  /** Last position of the log at the election. */
  readonly position: number
  /**
   * Appends an entry. Resolves with its position when a quorum has it on disk. Several appends may
   * be pending; entries keep their order. After a CallError LOG_NOT_WRITER the entry may or may not
   * be in the log.
   */
  append(data: Uint8Array): Promise<number>
  /** Removes all positions before `to`. */
  truncate(to: number): Promise<void>
  /** Lets another client write. */
  resign(): Promise<void>
}

export interface LogClient {
  /** The first existing position and the last learned one; `last < first` in an empty log. */
  bounds(): Promise<{ readonly first: number; readonly last: number }>
  /**
   * The entries of a range, including both ends, in parts. Positions without an entry are left out.
   * If the writer truncates an entry before it is read, this fails with the CallError LOG_POSITION.
   */
  read(from: number, to: number): AsyncGenerator<LogEntry>
  /** Elects this client as the writer. */
  write(): Promise<LogWriter>
  close(): Promise<void>
}

/** Connects to a log. Rejects if the broker cannot be reached. */
export async function connectLog(options: LogConnectOptions): Promise<LogClient> {
  const { node, id = 'log', timeoutMs = 60_000 } = options
  const { ports, cluster } = clusterOf(options)
  const { ask, close } = await connectAsker(ports, cluster)
  const replica = pid(id, node)
  const writer = pid(`${id}-writer`, node)
  return {
    async bounds() {
      const { to: last } = await ask(replica, CatchUp, {}, timeoutMs)
      const { begin: first } = await ask(replica, Positions, {}, timeoutMs)
      return { first, last }
    },
    async *read(from, to) {
      for await (const part of readRange(ask, replica, { from, to }, timeoutMs)) yield* part
    },
    async write() {
      const { epoch, position } = await ask(writer, Elect, {}, timeoutMs)
      return {
        epoch,
        position,
        append: async (data) => (await ask(writer, Append, { epoch, data }, timeoutMs)).position,
        truncate: async (to) => void (await ask(writer, Truncate, { epoch, to }, timeoutMs)),
        resign: async () => void (await ask(writer, Resign, { epoch }, timeoutMs)),
      }
    },
    close,
  }
}
