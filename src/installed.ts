/** The location of Meseta's own files: TypeScript in the sources, JavaScript in the package. */
import { createRequire } from 'node:module'
import { basename, dirname, extname, join, sep } from 'node:path'
import { fileURLToPath } from 'node:url'

// A user's bundle in CommonJS has no `import.meta`.
const here = import.meta.url ? fileURLToPath(import.meta.url) : __filename
/**
 * The directory that contains `src`, `actors` and `protocol`. The bundler also puts this file below
 * `src`.
 */
const base = here.slice(0, here.lastIndexOf(`${sep}src${sep}`))
const packageFolder = basename(base) === 'dist' ? dirname(base) : base

/** The Node that runs this installation, its npm package, and the folder that has its Python package. */
export const installedSdks = {
  node: process.execPath,
  package: packageFolder,
  python: join(base, 'src', 'python'),
} as const

/**
 * The file of a module that is started by its path, not imported.
 * @example installedFile('actors/agent/index') // '/usr/lib/node_modules/meseta/dist/actors/agent/index.js'
 */
export function installedFile(module: string): string {
  return join(base, `${module}${extname(here)}`)
}

/**
 * The program and arguments that start this installation's `meseta`, from any directory.
 * Without `--`, Node would take an `--env-file` among the later arguments for its own.
 */
export function installedCommand(): string[] {
  const loader = extname(here) === '.ts' ? ['--import', createRequire(here).resolve('tsx')] : []
  return [process.execPath, ...loader, '--', installedFile('src/cli/main')]
}

/** The folders that `installedCommand` reads: Node with its libraries, and this package with its dependencies. */
export function installedFolders(): string[] {
  const node = dirname(process.execPath)
  // Package managers put the dependencies beside a package, or further up.
  const packages = /^.*?\/node_modules(?=\/)/.exec(base)?.[0]
  return [node, join(node, '..', 'lib'), packages ?? packageFolder]
}

/** A source file in another language, which the build copies. */
export function installedData(path: string): string {
  return join(base, path)
}

/**
 * A file that the build creates for programs other than Node. It is below `dist` even when running
 * from the sources.
 */
export function builtFile(path: string): string {
  return extname(here) === '.ts' ? join(base, 'dist', path) : join(base, path)
}
