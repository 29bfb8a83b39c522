/** The operator's settings for a node's part of a log, shared by all modules that host one. */
import Type from 'typebox'

/** Properties for the options of a module. */
export const logSettings = {
  replicas: Type.String({
    description:
      'names of all nodes with a replica, separated by commas, the same list on each (default: this node alone)',
    default: '',
    placeholder: 'NAME,...',
  }),
  quorum: Type.Integer({
    description: 'number of replicas that make a decision; 0 = the smallest majority',
    default: 0,
    minimum: 0,
  }),
  log_auto_initialize: Type.Boolean({
    description: 'initialize a new log automatically when all replicas are up and empty',
    default: true,
  }),
}

interface LogSettings {
  readonly replicas: string
  readonly quorum: number
  readonly log_auto_initialize: boolean
}

/** The settings as options for the log on a node. */
export function logOptions(
  { replicas, quorum, log_auto_initialize: autoInitialize }: LogSettings,
  node: string,
): Pick<LogOptions, 'node' | 'replicas' | 'quorum' | 'autoInitialize'> {
  const names = replicas === '' ? [node] : replicas.split(',').map((name) => name.trim())
  return { node, replicas: names, autoInitialize, ...(quorum > 0 && { quorum }) }
}

export interface LogOptions {
  /** Directory of the replica's store; absolute. */
  readonly path: string
  /** The node that this runs on; one of `replicas`. */
  readonly node: string
  /** All nodes with a replica, the same list on each. Never changes while the log lives. */
  readonly replicas: readonly string[]
  /** Default: the smallest majority. */
  readonly quorum?: number
  /** Default `log`. Logs with different ids are independent, even on the same nodes. */
  readonly id?: string
  /**
   * Default true: a new log starts by itself when all replicas are up and none has ever held data. Set it to
   * false if all disks may be lost at the same time; an operator then sends INITIALIZE to each replica.
   */
  readonly autoInitialize?: boolean
  /**
   * The longest lease that a replica grants with its promise, ms, the same on each node. Default 0: no leases,
   * so the last candidate becomes the writer.
   */
  readonly leaseMs?: number
}
