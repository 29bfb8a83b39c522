/** The operator's settings for a node's part of a log, shared by all modules that host one. */
import Type, { type Static, type TObject } from 'typebox'

/** Properties for the options of a module. */
export const logSettings = {
  replicas: Type.String({
    description:
      'names of the first members of a new log, separated by commas, the same list on each (default: this node alone)',
    default: '',
    placeholder: 'NAME,...',
  }),
  join: Type.Boolean({
    description: 'never start a new log, but wait for "meseta log add"; --replicas is not needed',
    default: false,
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

type LogSettings = Omit<Static<TObject<typeof logSettings>>, 'join'> & { readonly join?: boolean }

/** The settings as options for the log on a node. */
export function logOptions(
  { replicas, join, quorum, log_auto_initialize: autoInitialize }: LogSettings,
  node: string,
): Pick<LogOptions, 'node' | 'replicas' | 'join' | 'quorum' | 'autoInitialize'> {
  const names = replicas === '' ? [node] : replicas.split(',').map((name) => name.trim())
  return {
    node,
    replicas: names,
    autoInitialize,
    ...(join && { join }),
    ...(quorum > 0 && { quorum }),
  }
}

export interface LogOptions {
  /** Directory of the replica's store; absolute. */
  readonly path: string
  /** The node that this runs on; one of `replicas`. */
  readonly node: string
  /** The first members, the same list on each. Once they have changed, the stored ones apply. */
  readonly replicas: readonly string[]
  /** Never starts a new log, and ignores `replicas`: an empty replica waits until it is added. */
  readonly join?: boolean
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
   * The longest lease that a replica grants with its promise, ms. Default 0: no leases, so the last candidate
   * becomes the writer.
   */
  readonly leaseMs?: number
  /**
   * How long the writer may delay messages that no append waits for, in order to send several together. Default 20.
   * With 0, all replicas get each entry at once.
   */
  readonly lingerMs?: number
}
