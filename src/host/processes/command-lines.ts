/** The command lines with which `meseta up` and `meseta daemon` start their parts. */

/** The command line of this program with other arguments. */
export function ownCommand(args: readonly string[]): string[] {
  return [process.execPath, ...process.execArgv, process.argv[1]!, ...args]
}

export interface NodeArguments {
  readonly module: string
  readonly name: string
  readonly flags: readonly string[]
}

export interface StartOptions {
  readonly cluster: string
  /** Undefined: the inherited variable has it. */
  readonly natsUrl: string | undefined
  /** Empty: none. */
  readonly credentials: string
  /** Further options of the process. */
  readonly flags: readonly string[]
}

/** The command line of a process that runs these nodes. */
export function startCommandLine(
  { cluster, natsUrl, credentials, flags }: StartOptions,
  first: NodeArguments,
  ...others: readonly NodeArguments[]
): string[] {
  const login = credentials === '' ? [] : [`--nats-credentials=${credentials}`]
  const brokers = natsUrl === undefined ? [] : [`--nats=${natsUrl}`]
  const shared = [`--cluster=${cluster}`, ...brokers, ...login]
  const further = others.flatMap((node) => [
    '--and',
    node.module,
    ...node.flags,
    `--name=${node.name}`,
  ])
  const nodes = [first.module, ...first.flags, ...further]
  return ownCommand(['start', ...flags, `--name=${first.name}`, ...shared, ...nodes])
}
