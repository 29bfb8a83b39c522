/**
 * A module that a node hosts: `meseta start PATH` imports it, reads its options from flags,
 * environment and file according to its schema, and starts its children under the node's root.
 * Built-in components are started in the same way.
 *
 * export default nodeModule({
 * name: 'counter',
 * summary: 'Counts what it is told.',
 * options: Type.Object({ start: Type.Integer({ default: 0, description: 'first value' }) }),
 * children: ({ start }) => [counter(start)],
 * })
 */

import type { Static, TObject } from 'typebox'
import { isStandard } from '../../protocol/schemas/standard-schema.ts'
import type { ChildSpec } from './actor/context.ts'
import type { SupervisorOptions } from './actor/supervisor.ts'
import type { Vouched } from './node.ts'
import type { Ports } from './ports.ts'

export interface HostContext {
  readonly ports: Ports
  readonly cluster: string
  /** The node's name. */
  readonly node: string
}

/** What a module can ask the cluster before its node starts. */
export interface ClusterView {
  readonly cluster: string
  readonly node: string
  /** Sends a request. Resolves with the decoded answer, or undefined if there is none. */
  readonly ask: (subject: string, request: object) => Promise<unknown>
}

/** What a module can ask the cluster while its node runs. */
export interface RunningView extends Omit<ClusterView, 'ask'> {
  /** Sends a request. Resolves with the decoded answers of all who listen. */
  readonly askAll: (subject: string, request: object) => Promise<readonly unknown[]>
}

export interface NodeModule<Options extends TObject = TObject> {
  /** Its name in commands, with which the node's name begins. */
  readonly name: string
  readonly summary: string
  /**
   * Every property is a string, number, integer, boolean or array of strings, in snake_case, with a
   * `description` and, unless required, a `default`. `work_dir` becomes `--work-dir`,
   * `MESETA_<NAME>_WORK_DIR` and the key `work_dir` of the section `<name>`. `work_dir`, `log_dir`
   * and options with `path: true` reach the module as absolute paths.
   */
  readonly options: Options
  /**
   * Creates the children, before the broker is reached. If it rejects, the message is shown to the
   * operator and the node does not start. An error with the `code` `USAGE` means that an option is
   * wrong.
   */
  readonly children: (
    options: Static<Options>,
    context: HostContext,
  ) => readonly ChildSpec[] | Promise<readonly ChildSpec[]>
  /**
   * Directories that its actors write to, besides `work_dir` and `log_dir`. They are checked before
   * anything starts.
   */
  readonly directories?: (options: Static<Options>) => readonly string[]
  /**
   * Returns a sentence if this node cannot join the cluster in its current state. Called once the
   * broker is reached, before anything starts.
   */
  readonly objection?: (options: Static<Options>, view: ClusterView) => Promise<string | undefined>
  /**
   * Returns a sentence if another node does the same job, and this one must end. Called every few
   * seconds while the node runs.
   */
  readonly rival?: (view: RunningView) => Promise<string | undefined>
  readonly supervision?: Partial<SupervisorOptions>
  /** Makes spans with the OpenTelemetry SDK that the module registers. Default false. */
  readonly tracing?: boolean | undefined
  /** See `NodeOptions`. */
  readonly lanes?: readonly string[]
  /** See `NodeOptions`; for clusters set up by `meseta security`. */
  readonly vouched?: Vouched
  /** See `NodeOptions`; for a node with that name. */
  readonly near?: (options: Static<Options>, node: string) => readonly string[]
}

/** Infers the types of a module's options. */
export function nodeModule<Options extends TObject>(
  module: NodeModule<Options>,
): NodeModule<Options> {
  if (isStandard(module.options))
    throw new TypeError(
      `the options of the module ${module.name} become flags, so write them with Type.Object`,
    )
  return module
}
