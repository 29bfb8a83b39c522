/** Which nodes hold a replicated state: the ones the scheduler names, or the program's nodes. */
import { resolve } from 'node:path'
import { STATE_NODES, STATE_REPLICAS, STATE_STORAGE_MB } from '../../../protocol/state/index.ts'
import { PROBLEMS_FILE } from '../../../protocol/work/problems.ts'
import { mebibyte } from '../../../src/base/bytes.ts'
import type { Context } from '../../../src/runtime/index.ts'
import type { Hints } from '../state.ts'

export interface ReplicatedStateOptions {
  /**
   * For nodes that are started by hand: the names of those that keep a replica, in the same order on each. Default:
   * this node alone. In a service, `state_replicas` decides.
   */
  readonly replicas?: readonly string[]
  /** Directory of this node's replica. Default `data/state`. */
  readonly path?: string
  /** Beyond this number, `CommitVariables` creates none. Each needs memory. Default 500,000. */
  readonly variablesMax?: number
  /** What is overwritten or removed leaves the disks within this time. Default: 30 days. */
  readonly purgeMs?: number
}

export interface Settings {
  /** The same on all nodes that share the state: the name of their service, or of their first replica. */
  readonly name: string
  readonly variablesMax: number | undefined
  readonly purgeMs: number | undefined
  readonly hints: Hints
  readonly node: string
  readonly path: string
  /** The size of its volume. Infinity if that is unknown. */
  readonly storageBytes: number
  /** Where the scheduler looks for its problems. Undefined outside a task. */
  readonly problemsPath: string | undefined
  /** The nodes that should be members of the log. The first one starts a new log. */
  readonly replicas: readonly string[]
  /** These, and all others that may hold data. */
  readonly nodes: readonly string[]
}

/** @throws Error in a service or job whose data would not last */
export function settingsOf(
  options: ReplicatedStateOptions & { readonly hints: Hints },
  { node, host }: Context,
): Settings {
  const env = host.env()
  const given = env[STATE_REPLICAS]?.split(',')
  if (given === undefined && (env.MESETA_SERVICE ?? env.MESETA_JOB) !== undefined)
    throw new Error(
      'a replicated state needs a service with storage and state_replicas in its document, as in storage = "1GB" and state_replicas = 1',
    )
  const replicas = given ?? options.replicas ?? [node]
  if (replicas.length === 0) throw new Error('a replicated state needs at least one replica')
  const nodes = env[STATE_NODES]?.split(',') ?? replicas
  const { path = 'data/state', variablesMax } = options
  const name = env.MESETA_SERVICE ?? replicas[0]!
  const storageBytes = Number(env[STATE_STORAGE_MB]) * mebibyte || Number.POSITIVE_INFINITY
  const problemsPath = env.MESOS_SANDBOX ? resolve(env.MESOS_SANDBOX, PROBLEMS_FILE) : undefined
  return {
    name,
    variablesMax,
    purgeMs: options.purgeMs,
    hints: options.hints,
    node,
    path: resolve(path),
    storageBytes,
    problemsPath,
    replicas,
    nodes,
  }
}
