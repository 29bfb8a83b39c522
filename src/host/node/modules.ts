/**
 * Modules that `meseta start` hosts. Built-in modules and users' modules are found and loaded in
 * the same way, so the command imports no component.
 */

import { CommandError, commandError, usage } from '../../base/command-error.ts'
import { nearest } from '../../base/input/suggestions.ts'
import { importFile } from '../../bundled.ts'
import { installedData, installedFile } from '../../installed.ts'
import { findModuleFile } from '../../modules/find.ts'
import { importUserModule } from '../../modules/import.ts'
import { NEWER_MESETA } from '../../modules/shared-packages.ts'
import type { NodeModule } from '../../runtime/index.ts'

/** The components that an operator starts. */
export const builtInModules = ['master', 'agent', 'gateway', 'state', 'scheduler', 'proxy'] as const

/**
 * The file of a module: `agent` is built in, anything else is a path (a file, or a directory with
 * an index) or a package that can be resolved from the working directory.
 * @throws CommandError NOT_FOUND
 */
export function findModule(name: string, workingDirectory = process.cwd()): string {
  if ((builtInModules as readonly string[]).includes(name)) {
    return installedFile(`actors/${name}/index`)
  }
  const file = findModuleFile(name, workingDirectory)
  if (file !== undefined) return file
  const near = nearest(name, builtInModules)
  const hint = near === undefined ? '' : ` Did you mean ${near}?`
  const { message } = commandError('NOT_FOUND', { kind: 'module', id: name })
  throw new CommandError(
    'NOT_FOUND',
    message,
    `Use ${builtInModules.join(', ')}, or the path of a module whose default export was created by nodeModule.${hint}`,
  )
}

/**
 * Loads a module and checks that a node can host it.
 * @throws CommandError NOT_FOUND, USAGE
 */
export async function loadModule(name: string, workingDirectory?: string): Promise<NodeModule> {
  const file = findModule(name, workingDirectory)
  const load = file.startsWith(installedData('actors/')) ? importFile : importUserModule
  const loaded = (await load(file).catch((error: unknown) => {
    throw loadFailed(file, error)
  })) as { readonly default?: unknown }
  // For CommonJS, which tsc writes in a new project, Node's default export is the whole of `exports`.
  const { default: exported } = loaded
  const found = isNodeModule(exported) ? exported : (exported as typeof loaded | undefined)?.default
  if (!isNodeModule(found)) {
    throw usage(
      `${file} is not a module that a node can host`,
      'Its default export must be created by nodeModule({ name, summary, options, children }).',
    )
  }
  return found
}

function loadFailed(file: string, error: unknown): CommandError {
  const { code, message = String(error) } = (error ?? {}) as Partial<NodeJS.ErrnoException>
  if (code === NEWER_MESETA)
    return usage(
      message,
      'Upgrade the command, or use the one in the project: npx meseta start ...',
    )
  const hint = hints.find(([pattern]) => pattern.test(`${code} ${message}`))?.[1]
  return new CommandError(
    'MODULE_FAILED',
    `could not load the module ${file}: ${message}`,
    hint ?? 'Correct the module. The error occurred in its imports or top-level code.',
    { cause: error },
  )
}

/** What to do about Node's errors, by their code and message. */
const hints: ReadonlyArray<readonly [RegExp, string]> = [
  [
    /^ERR_UNSUPPORTED_(TYPESCRIPT_SYNTAX|NODE_MODULES_TYPE_STRIPPING)|^ERR_UNKNOWN_FILE_EXTENSION.*"\.c?ts"/,
    'Write TypeScript with "import" and "export" in a .ts or .mts file, or compile it to JavaScript.',
  ],
  [
    /outside a module|Unexpected token 'export'/,
    'Name the file *.mjs or *.mts, or put "type": "module" into its package.json.',
  ],
  [
    /does not provide an export named/,
    'Correct the name. In TypeScript, import a type with "import type".',
  ],
  [
    /Dynamic require of/,
    'This bundle lacks "require". Bundle it with --format=cjs, or name its entry file: the command bundles that itself.',
  ],
  [
    /^ERR_DLOPEN_FAILED|No native build was found/,
    'A native addon does not fit this system, processor or Node. Install it on a machine like this one.',
  ],
  [
    /Cannot find package|Could not resolve "[^./]/,
    'Install the package beside the module. The command provides only meseta, xstate and typebox.',
  ],
]

function isNodeModule(value: unknown): value is NodeModule {
  if (typeof value !== 'object' || value === null) return false
  const { name, options, children } = value as Partial<NodeModule>
  return (
    typeof name === 'string' &&
    typeof children === 'function' &&
    typeof (options as { properties?: unknown } | undefined)?.properties === 'object'
  )
}
