/**
 * Modules that `meseta start` hosts. Built-in modules and those of users are found and loaded in
 * the same way, so the command imports no component.
 */
import { importFile } from '../../../bundled.ts'
import { findModuleFile } from '../../../input/module-file.ts'
import { nearest } from '../../../input/suggestions.ts'
import { installedFile } from '../../../installed.ts'
import type { NodeModule } from '../../../runtime/index.ts'
import { CommandError, commandError, usage } from '../../errors.ts'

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
  let loaded: { readonly default?: unknown }
  try {
    loaded = (await importFile(file)) as typeof loaded
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    if (code === 'ERR_UNKNOWN_FILE_EXTENSION') {
      throw usage(
        `this Node (${process.version}) cannot run TypeScript: ${file}`,
        'Compile the module, use a newer Node, or run the command with NODE_OPTIONS="--import tsx".',
      )
    }
    throw new CommandError(
      'MODULE_FAILED',
      `could not load the module ${file}: ${error instanceof Error ? error.message : String(error)}`,
      'Correct the module. The error occurred in its imports or top-level code.',
      { cause: error },
    )
  }
  if (!isNodeModule(loaded.default)) {
    throw usage(
      `${file} is not a module that a node can host`,
      'Its default export must be created by nodeModule({ name, summary, options, children }).',
    )
  }
  return loaded.default
}

function isNodeModule(value: unknown): value is NodeModule {
  if (typeof value !== 'object' || value === null) return false
  const { name, options, children } = value as Partial<NodeModule>
  return (
    typeof name === 'string' &&
    typeof children === 'function' &&
    typeof (options as { properties?: unknown } | undefined)?.properties === 'object'
  )
}
