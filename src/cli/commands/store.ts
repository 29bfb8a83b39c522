/** `meseta store`: named variables in a replicated log. */
import { readFileSync } from 'node:fs'
import Type from 'typebox'
import {
  ExpungeVariable,
  FetchVariable,
  FetchVariables,
  StoreVariable,
} from '../../../protocol/state/index.ts'
import {
  areOtherServices,
  isStateFileOf,
  originText,
  otherSource,
  requireReplaceable,
} from '../../backup/saved-files.ts'
import { restoreState, saveState, withSavedFile } from '../../backup/state-copy.ts'
import { snapshotReader, stateReader } from '../../backup/state-reading.ts'
import { CommandError, commandError, usage } from '../../base/command-error.ts'
import { counted } from '../../base/counted.ts'
import { withFolderState } from '../../cluster/folder-state.ts'
import {
  type Reach,
  type ServiceOptions,
  serviceSetting,
  withActors,
} from '../../cluster/service-actors.ts'
import { findState, type RemoteState, serviceOf } from '../../cluster/states.ts'
import * as option from '../../settings/option.ts'
import { connectionSettings, outputSettings } from '../../settings/shared-settings.ts'
import { type Listing, renderJson, renderListing } from '../../terminal/listing.ts'
import type { Terminal } from '../../terminal/terminal.ts'
import { command, noun } from '../options/command.ts'
import { outputFile } from '../options/output-file.ts'
import { forceSaveSetting, otherSourceSetting } from '../options/saved-files.ts'

const stateSettings = {
  ...serviceSetting,
  state: option.text('id of the state', 'ID', { default: 'state' }),
  node: option.text(
    'node of the state to use (default: any, if all are replicas of one state)',
    'NAME',
  ),
  folder: option.text('use this folder of openEntities in place of a cluster', 'DIR', {
    overrides: ['state', 'node', ...Object.keys(connectionSettings)],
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

/** Number of attempts for a change of any version. */
const attemptsMax = 10

function withState<T>(
  options: ServiceOptions & {
    readonly state: string
    readonly node: string
    readonly folder: string
  },
  { env }: Terminal,
  use: (state: RemoteState, reach?: Reach) => Promise<T>,
  mayCreate = false,
): Promise<T> {
  if (options.folder !== '' && options.service !== '')
    throw usage('--folder and --service name two states: give one of them')
  if (options.folder !== '') return withFolderState(options.folder, mayCreate, use)
  return withActors(options, async (reach) =>
    use(await findState(reach, options, env.MESETA_SERVICE), reach),
  )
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
    withState(options, terminal, async (state) => {
      const name = operands[0]!
      const { version, value } = await state.ask(FetchVariable, { name })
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
    withState(options, terminal, async (state) => {
      const [name = '', text = ''] = operands
      const value = text.startsWith('@')
        ? new Uint8Array(readFileSync(text.slice(1)))
        : new TextEncoder().encode(text)
      const version = await change(state, name, options.if_version, (version) =>
        state.ask(StoreVariable, { name, value, version }),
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
    withState(options, terminal, async (state) => {
      const name = operands[0]!
      if (options.if_version === '')
        throw usage('--if-version: is empty, but every variable has a version')
      await change(state, name, options.if_version, (version) => {
        if (version === '') throw commandError('NOT_FOUND', { kind: 'variable', id: name })
        return state.ask(ExpungeVariable, { name, version })
      })
      terminal.out(options.output === 'json' ? renderJson({ name }) : `removed ${name}\n`)
    }),
})

/** Also of a variable whose value is lost, so that it can be replaced. */
async function versionOf(state: RemoteState, name: string): Promise<string> {
  const { variables } = await state.ask(FetchVariables, { names: [name], allows_unreadable: true })
  return variables[0]!.version
}

/** Changes the given version or, if none is given, the current one. */
async function change(
  state: RemoteState,
  name: string,
  given: string | undefined,
  make: (version: string) => Promise<{ readonly changed: boolean; readonly version: string }>,
): Promise<string> {
  let expected = given ?? (await versionOf(state, name))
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
    withState(options, terminal, async (state) => {
      const names = await state.names(operands[0] ?? '')
      terminal.out(renderListing(listing, names, options.output, terminal))
    }),
})

const listing: Listing<string> = {
  empty: 'There are no variables.',
  name: (name) => name,
  document: (name) => ({ name }),
  columns: [{ title: 'NAME', value: (name) => name }],
}

/** Empty for a folder. */
async function serviceWith(state: RemoteState, id: string, reach?: Reach): Promise<string> {
  return reach ? serviceOf(reach.ask, id, { node: state.nodes[0] ?? '' }) : ''
}

const save = command({
  name: 'save',
  operands: '<file>',
  summary: 'Save all variables, and so all entities, to a file. "-" is standard output.',
  about:
    'The state keeps working, and is saved as of one moment. Only you can read the file, and it is not encrypted. ' +
    'Standard output gets it through a temporary file.',
  examples: [
    ['meseta store save shop.state --service shop', 'the state of a service'],
    ['meseta store save shop.state --folder data', 'the entities of a program that has stopped'],
    ['meseta store save - --service shop | gzip >shop.gz', 'compressed'],
    ['meseta store save shop.state --service shop --stale', 'after most replicas were lost'],
  ],
  shared: { ...connectionSettings, ...outputSettings },
  own: {
    ...stateSettings,
    stale: option.flag('without a quorum, save what the most current replica has'),
    ...forceSaveSetting,
  },
  async run({ options, operands: [file = ''], terminal }) {
    if (file === '-' && terminal.live) throw usage('standard output is a terminal: redirect it')
    const path = file === '-' ? file : outputFile(file)
    const variables = await withState(options, terminal, async (state, reach) => {
      const service = await serviceWith(state, options.state, reach)
      if (path !== '-')
        requireReplaceable(path, options, 'this state', () => isStateFileOf(path, service))
      const origin = service === '' ? undefined : { service, saved: new Date().toISOString() }
      const choices = { stale: options.stale, note: terminal.note }
      const reader = reach
        ? await stateReader(reach, state, options.state, choices)
        : snapshotReader(state)
      return saveState(reader, path, origin)
    })
    const line = `saved ${counted(variables, 'variable')}`
    if (file === '-') terminal.note(line)
    else if (options.output === 'json') terminal.out(renderJson({ file, variables }))
    else terminal.out(`${line} to ${file}\n`)
  },
})

const restore = command({
  name: 'restore',
  operands: '<file>',
  summary: 'Replace all variables with those of a saved file. "-" is standard input.',
  about:
    'The state must run. It may belong to another cluster, and have another number of replicas. A file of another service needs --other-source. ' +
    'The whole file is checked first. Entities stop until the restore is complete. If it is interrupted, run it again.',
  examples: [
    ['meseta store restore shop.state --service shop', 'into an empty state'],
    ['meseta store restore shop.state --service copy --other-source', 'into another service'],
    ['meseta store restore shop.state --service shop --force', 'back to that moment'],
  ],
  shared: { ...connectionSettings, ...outputSettings },
  own: {
    ...stateSettings,
    force: option.flag('replace a state that has variables'),
    ...otherSourceSetting,
  },
  run: ({ options, operands: [file = ''], terminal }) =>
    withSavedFile(file, async (saved) => {
      const { service: source = '', saved: date = '' } = saved.origin ?? {}
      const origin = originText(source, date)
      const load = async (state: RemoteState, reach?: Reach) => {
        const target = await serviceWith(state, options.state, reach)
        if (areOtherServices(source, target) && !options.other_source)
          throw otherSource(file === '-' ? 'the input' : file, origin, target)
        await restoreState(state, saved, options.force)
      }
      await withState(options, terminal, load, true)
      if (source !== '') terminal.note(`the data was ${origin}`)
      const variables = saved.names.size
      if (options.output === 'json') terminal.out(renderJson({ file, variables }))
      else terminal.out(`restored ${counted(variables, 'variable')}\n`)
    }),
})

export const storeCommand = noun('store', 'Read, write, save and restore replicated variables.', [
  get,
  set,
  ls,
  rm,
  save,
  restore,
])
