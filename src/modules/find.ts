/**
 * Modules named in options: a file or folder relative to the user's directory, a package, or a URL.
 */
import { createRequire } from 'node:module'
import { join, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { importFile, importModule } from '../bundled.ts'
import { isFile } from './typescript.ts'

/** Files that represent a directory, in order of preference. */
const indexNames = ['index.js', 'index.mjs', 'index.ts', 'index.mts']

/** The file of the module called `name`, or undefined if there is none. */
export function findModuleFile(name: string, workingDirectory = process.cwd()): string | undefined {
  const path = name.startsWith('file:') ? fileURLToPath(name) : resolve(workingDirectory, name)
  const file = isFile(path) ? path : indexNames.map((each) => join(path, each)).find(isFile)
  if (file !== undefined || /^(?:\.|\/|file:)/.test(name)) return file
  try {
    return createRequire(join(workingDirectory, 'package.json')).resolve(name)
  } catch {
    return undefined
  }
}

/**
 * The default export of the module called `name`.
 * @throws Error if there is no such module, or the module's own error
 */
export async function importDefault(name: string, workingDirectory?: string): Promise<unknown> {
  const file = findModuleFile(name, workingDirectory)
  const loaded = (await (file === undefined ? importModule(name) : importFile(file))) as {
    readonly default?: unknown
  }
  return loaded.default
}
