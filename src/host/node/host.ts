/** Hosts a module on a node in this process, as `start` does, and `up` without a broker. */
import { createHash } from 'node:crypto'
import { accessSync, constants, mkdirSync, statSync } from 'node:fs'
import { hostname } from 'node:os'
import { dirname, resolve } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import type { Static, TObject } from 'typebox'
import { advice } from '../../../protocol/errors.ts'
import { loginKeyAnnotation } from '../../../protocol/node.ts'
import { isCorrupt } from '../../adapters/storage/checksummed-store.ts'
import { CommandError, codeOf, usage } from '../../base/command-error.ts'
import type { DaemonContext } from '../../runtime/daemon-context.ts'
import {
  type ChildSpec,
  describe,
  type ExitReason,
  type Node,
  type NodeModule,
  type Ports,
  startNode,
} from '../../runtime/index.ts'
import { type Transport, TransportError } from '../../runtime/ports.ts'
import { directoryKeys } from '../../settings/path-settings.ts'
import { healthReporter } from './health-reporter.ts'
import { problemReporter } from './problem-reporter.ts'

export interface HostOptions {
  readonly module: NodeModule
  readonly options: Static<TObject>
  readonly name: string
  readonly cluster: string
  readonly ports: Ports
  /** Whether its login was made by `meseta security`. */
  readonly issued?: boolean
  /** The public key of that login. */
  readonly loginKey?: string | undefined
  readonly daemon?: DaemonContext
}

interface Failure {
  /** A sentence. */
  readonly problem: string
  /** Whether another start would end in the same way, until an operator mends the cause. */
  readonly isLasting: boolean
  /** A significant child has ended normally. */
  readonly isFinished?: boolean
}

/** A running node. */
export interface HostedNode {
  readonly node: Node
  /** Resolves if the node fails permanently; its process should then end. */
  readonly failed: Promise<Failure>
}

/**
 * The child specs of the module. Most errors in its options show up here, without a broker.
 * @throws CommandError with the module's sentence: USAGE for wrong options, else START_FAILED
 */
export async function childrenOf({
  module,
  options,
  name,
  cluster,
  ports,
  daemon,
}: HostOptions): Promise<readonly ChildSpec[]> {
  try {
    return await module.children(options, { ...daemon, ports, cluster, node: name })
  } catch (error) {
    if (error instanceof Error && codeOf(error) === 'USAGE') throw usage(error.message)
    throw startFailed(name, error)
  }
}

/**
 * Checks directories in advance. A component that cannot write would fail and restart forever.
 * @throws CommandError STORAGE_FAILED for a directory that this user cannot write
 */
export function requireDirectories(module: NodeModule, options: Static<TObject>): void {
  const settings = options as Record<string, unknown>
  for (const key of directoryKeys) {
    const path = settings[key]
    if (typeof path === 'string' && path !== '') {
      requireWritable(path, `use another one with --${key.replace('_', '-')}`)
    }
  }
  for (const path of module.directories?.(options) ?? []) requireWritable(path, 'move it away')
}

function requireWritable(path: string, alternative: string): void {
  try {
    makeWritable(path)
  } catch (error) {
    throw new CommandError(
      'STORAGE_FAILED',
      `cannot write to the directory ${path}: ${(error as Error).message}`,
      `Make it writable for the current user, or ${alternative}.`,
    )
  }
}

/**
 * Creates the directory if it does not exist.
 * @throws Error of the system if the directory is not writable
 */
export function makeWritable(path: string): void {
  makeDirectory(resolve(path))
  accessSync(path, constants.W_OK | constants.X_OK)
}

/**
 * Node's own recursive `mkdir` never returns on file systems that accept no new names, such as
 * /proc.
 */
function makeDirectory(path: string): void {
  const found = () => statSync(path, { throwIfNoEntry: false })
  const exists = () => found()?.isDirectory() ?? false
  if (exists()) return
  if (found() !== undefined) throw new Error('it is a file')
  makeDirectory(dirname(path))
  try {
    mkdirSync(path)
  } catch (error) {
    // Another process may have created it in the meantime.
    if (!exists()) throw error
  }
}

/** Starts the children of a module on a node. @throws CommandError CONNECTION_FAILED, START_FAILED */
export async function hostModule(
  { module, options, name, cluster, ports, issued = false, loginKey }: HostOptions,
  children: readonly ChildSpec[],
): Promise<HostedNode> {
  let fail: (failure: Failure) => void = () => {}
  const failed = new Promise<Failure>((resolve) => {
    fail = resolve
  })
  const end =
    (verb: string, isOrderly = false) =>
    (reason: ExitReason) =>
      fail({
        problem: `the node ${name} ${verb}: ${describe(reason)}`,
        isLasting: reason.lasting ?? false,
        isFinished: isOrderly && !reason.lasting,
      })
  try {
    const node = await startNode({
      name,
      kind: module.name,
      cluster,
      ports,
      children: [
        ...withLoginKey(children, loginKey),
        ...healthReporter(module.name, children),
        ...problemReporter(children, ports.host.env()),
      ],
      ...(module.supervision && { supervision: module.supervision }),
      tracing: module.tracing,
      lanes: module.lanes ?? [],
      ...(issued && module.vouched && { vouched: module.vouched }),
      ...(module.near && { near: module.near(options, name) }),
      onFailure: end('gave up'),
      onEnd: end('has nothing left to do', true),
      onReplaced: () =>
        fail({
          problem: `another node took the name ${name} while this one did not answer`,
          isLasting: true,
        }),
    })
    return { node, failed }
  } catch (error) {
    throw startFailed(name, error)
  }
}

function withLoginKey(children: readonly ChildSpec[], key?: string): readonly ChildSpec[] {
  const [first, ...others] = children
  if (first === undefined || key === undefined) return children
  return [{ ...first, annotations: { ...first.annotations, [loginKeyAnnotation]: key } }, ...others]
}

function startFailed(name: string, error: unknown): CommandError {
  if (error instanceof TransportError) {
    const code = error.code === 'DENIED' ? 'DENIED' : 'CONNECTION_FAILED'
    return new CommandError(code, error.message, advice(code))
  }
  const reason = error instanceof Error ? error.message : String(error)
  if (error instanceof Error && isCorrupt(error.cause)) {
    return new CommandError(
      'NEEDS_OPERATOR',
      `${name} could not start: ${reason}`,
      'Keep the damaged files, and start the node on an empty work directory. ' +
        'An agent has the data of services below volumes/ in the old one: "meseta storage pack" saves it for "restore".',
      { cause: error },
    )
  }
  const next =
    codeOf(error) === 'INCOMPATIBLE_AGENT'
      ? advice('INCOMPATIBLE_AGENT')
      : 'See the log above, and correct the setting or module that it names.'
  return new CommandError('START_FAILED', `${name} could not start: ${reason}`, next, {
    cause: error,
  })
}

/** How long `connect` waits for the broker: practically for ever. */
export const retryTimeoutMs = 2 ** 40

/**
 * A transport that reports once that it waits for the broker, and then waits for as long as it
 * takes.
 */
export function retryingTransport(
  once: Transport,
  forEver: Transport,
  report: (problem: string) => void,
): Transport {
  return {
    async connect(options) {
      try {
        return await once.connect(options)
      } catch (error) {
        if (!(error instanceof TransportError)) throw error
        report(`waiting for the broker: ${error.message}`)
        return forEver.connect(options)
      }
    },
  }
}

const refusedPauseMs = 2000

/** Also waits while the brokers refuse the login, or have other keys. Each attempt reads the login again. */
export function insistentTransport(
  transport: Transport,
  report: (problem: string) => void,
): Transport {
  let last = ''
  return {
    async connect(options) {
      for (;;) {
        try {
          return await transport.connect(options)
        } catch (error) {
          if (!(error instanceof TransportError)) throw error
          if (error.message !== last) report(`waiting for the broker: ${error.message}`)
          last = error.message
        }
        await pause(refusedPauseMs)
      }
    },
  }
}

const nameMax = 64

/**
 * `agent-host7`: the default name of a node. Only letters, digits, `-` and `_`. Hosts in clouds have
 * long names that differ only at the end, so a hash stands for the part that does not fit.
 * @param isStored a log or a login may belong to the name that was simply cut off
 */
export function defaultNodeName(module: string, host = hostname(), isStored = true): string {
  const name = `${module}-${host}`.replaceAll(/[^A-Za-z0-9_-]/g, '-')
  if (name.length <= nameMax || isStored) return name.slice(0, nameMax)
  const hash = createHash('sha256').update(host).digest('hex').slice(0, 8)
  return `${name.slice(0, nameMax - hash.length - 1)}-${hash}`
}
