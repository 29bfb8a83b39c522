/** `meseta store`: named variables in a replicated log. */
import { readFileSync } from 'node:fs'
import { setTimeout as pause } from 'node:timers/promises'
import Type from 'typebox'
import type { NodeInfo } from '../../../protocol/node.ts'
import {
  ExpungeVariable,
  FetchVariable,
  ListVariables,
  StoreVariable,
} from '../../../protocol/state.ts'
import { CommandError, commandError, usage } from '../../base/command-error.ts'
import { type ConnectionOptions, withCluster } from '../../cluster/connection.ts'
import { asNode, nodesWith } from '../../cluster/nodes.ts'
import { requireOneLog } from '../../cluster/replicas.ts'
import type { Ask } from '../../framework/asking.ts'
import { CallError } from '../../framework/driver.ts'
import { type Pid, pid } from '../../runtime/index.ts'
import { connectionSettings, outputSettings } from '../../settings/shared-settings.ts'
import { type Listing, renderJson, renderListing } from '../../terminal/listing.ts'
import { command, noun } from '../options/command.ts'

const stateSettings = {
  state: Type.String({ description: 'id of the state', default: 'state', placeholder: 'ID' }),
  node: Type.String({
    description: 'node of the state to use (default: any, if all are replicas of one state)',
    default: '',
    placeholder: 'NAME',
  }),
}

const versionSetting = {
  if_version: Type.Optional(
    Type.String({
      description: 'change the variable only if it has this version (default: any)',
      placeholder: 'VERSION',
    }),
  ),
}

/** An election and reading the log may come first. */
const timeoutMs = 60_000
/**
 * Temporary refusals: another node of the state is the log's writer, or too many requests wait
 * there.
 */
const passing = new Set(['LOG_NOT_ELECTED', 'LOG_BUSY'])
/** Number of attempts for a change of any version. */
const attemptsMax = 10

interface StateOptions extends ConnectionOptions {
  readonly state: string
  readonly node: string
}

function withState<T>(
  options: StateOptions,
  use: (ask: Ask, state: Pid) => Promise<T>,
): Promise<T> {
  return withCluster(options, async (client) => {
    const nodes = options.node === '' ? await nodesWith(client, options.state) : []
    return asNode(options, async (ask) => {
      const what = `states called ${options.state}`
      const members = await requireOneLog(ask, logsOf(nodes, options.state), what)
      const [any] = [...nodes.filter(({ node }) => members?.includes(node)), ...nodes]
      const node = options.node || (any?.node ?? '')
      return use(retrying(ask), pid(options.state, node))
    })
  })
}

/** The log of a state on each node: the one named after it, or the node's only one. */
function logsOf(nodes: readonly NodeInfo[], state: string): Map<string, string> {
  const logs = new Map<string, string>()
  for (const { node, actors } of nodes) {
    const ids = actors.filter(({ label }) => label === 'log replica').map(({ id }) => id)
    const log = ids.length === 1 ? ids[0] : ids.find((id) => id === `${state}-log`)
    if (log !== undefined) logs.set(node, log)
  }
  return logs
}

/**
 * Retries a request that had no effect and may succeed a little later, for as long as one request
 * may take.
 */
function retrying(ask: Ask): Ask {
  const untilMs = performance.now() + timeoutMs
  return async (...request) => {
    for (;;) {
      try {
        return await ask(...request)
      } catch (error) {
        const passes = error instanceof CallError && passing.has(error.code)
        if (!passes || performance.now() >= untilMs) throw error
        // Random, so that two clients that compete for the log do not retry at the same time.
        await pause(100 + Math.random() * 400)
      }
    }
  }
}

const get = command({
  name: 'get',
  operands: '<name>',
  summary: 'Print the value of a variable.',
  about: 'Exits with 3 if there is no such variable.',
  examples: [
    ['meseta store get config', 'the raw value'],
    ['meseta store get config -o json', 'with its version; the value is in Base64'],
  ],
  shared: { ...connectionSettings, ...outputSettings },
  own: stateSettings,
  run: ({ options, operands, terminal }) =>
    withState(options, async (ask, state) => {
      const name = operands[0]!
      const { version, value } = await ask(state, FetchVariable, { name }, timeoutMs)
      if (value === undefined) throw commandError('NOT_FOUND', { kind: 'variable', id: name })
      if (options.output === 'json') {
        const base64 = Buffer.from(value).toString('base64')
        terminal.out(renderJson({ name, version, value: base64 }))
      } else if (options.output === 'name') terminal.out(`${version}\n`)
      else terminal.out(terminal.live ? Buffer.from(value).toString() : value)
    }),
})

const set = command({
  name: 'set',
  operands: '<name> <value>',
  summary: 'Set a variable and print its new version. "@FILE" uses the contents of a file.',
  about:
    '--if-version prevents lost updates: if the variable has changed in the meantime, the command is ' +
    'refused and exits with 1. An empty version means that the variable must not exist.',
  examples: [
    ['meseta store set greeting hello', 'create or overwrite it'],
    [
      'meseta store set config @config.json --if-version 1b2c',
      'only if nobody else has changed it',
    ],
  ],
  shared: { ...connectionSettings, ...outputSettings },
  own: { ...stateSettings, ...versionSetting },
  run: ({ options, operands, terminal }) =>
    withState(options, async (ask, state) => {
      const [name = '', text = ''] = operands
      const value = text.startsWith('@')
        ? new Uint8Array(readFileSync(text.slice(1)))
        : new TextEncoder().encode(text)
      const version = await change(ask, state, name, options.if_version, (version) =>
        ask(state, StoreVariable, { name, value, version }, timeoutMs),
      )
      const json = options.output === 'json'
      terminal.out(json ? renderJson({ name, version }) : `${version}\n`)
    }),
})

const rm = command({
  name: 'rm',
  operands: '<name>',
  summary: 'Remove a variable.',
  about: 'Exits with 3 if there is no such variable.',
  examples: [['meseta store rm greeting', 'delete the variable']],
  shared: { ...connectionSettings, ...outputSettings },
  own: { ...stateSettings, ...versionSetting },
  run: ({ options, operands, terminal }) =>
    withState(options, async (ask, state) => {
      const name = operands[0]!
      if (options.if_version === '')
        throw usage('--if-version: is empty, but every variable has a version')
      await change(ask, state, name, options.if_version, (version) => {
        if (version === '') throw commandError('NOT_FOUND', { kind: 'variable', id: name })
        return ask(state, ExpungeVariable, { name, version }, timeoutMs)
      })
      terminal.out(options.output === 'json' ? renderJson({ name }) : `removed ${name}\n`)
    }),
})

/** Changes the given version or, if none is given, the current one. */
async function change(
  ask: Ask,
  state: Pid,
  name: string,
  given: string | undefined,
  make: (version: string) => Promise<{ readonly changed: boolean; readonly version: string }>,
): Promise<string> {
  let expected = given ?? (await ask(state, FetchVariable, { name }, timeoutMs)).version
  for (let attempt = 1; ; attempt++) {
    const { changed, version } = await make(expected)
    if (changed) return version
    if (given !== undefined || attempt === attemptsMax) {
      throw new CommandError(
        'CONFLICT',
        version === ''
          ? `${name} does not exist`
          : expected === ''
            ? `${name} exists already, with version ${version}`
            : `${name} has version ${version}, not ${expected}`,
        'Check the current value, and use its version.',
      )
    }
    expected = version
  }
}

const ls = command({
  name: 'ls',
  operands: '[prefix]',
  summary: 'List the variables.',
  examples: [['meseta store ls web/', 'only names with this prefix']],
  shared: { ...connectionSettings, ...outputSettings },
  own: stateSettings,
  run: ({ options, operands, terminal }) =>
    withState(options, async (ask, state) => {
      const { names } = await ask(state, ListVariables, { prefix: operands[0] ?? '' }, timeoutMs)
      terminal.out(renderListing(listing, names, options.output, terminal))
    }),
})

const listing: Listing<string> = {
  empty: 'There are no variables.',
  name: (name) => name,
  document: (name) => ({ name }),
  columns: [{ title: 'NAME', value: (name) => name }],
}

export const storeCommand = noun('store', 'Read and write replicated variables.', [
  get,
  set,
  ls,
  rm,
])
