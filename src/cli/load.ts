/**
 * Loads a bundle of the command with V8's cache of its compiled code. That takes a fraction of the time that Node
 * needs to find, read and compile the modules.
 */
import { readdirSync, readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { fileURLToPath } from 'node:url'
import { Script } from 'node:vm'
import type { Bundle } from '../bundled.ts'
import type { Catalog } from './catalog.ts'

export interface Loaded {
  readonly script: Script
  readonly program: typeof import('./command-line.ts')
  readonly components: Bundle['components']
}

/** V8 refuses a cache from another V8 version, but accepts one from another Node with the same V8. */
export function cacheName(name: string): string {
  return `${name}.${process.version}-${process.arch}.cache`
}

/**
 * The smallest bundle for a command line. The module of `start` is a guess, because the options are not parsed yet.
 * After a wrong guess, that command runs without a bundle.
 */
export function bundleFor([command, ...rest]: readonly string[], directory: URL): string {
  if (command === 'start' && rest.includes('--and')) return 'modules'
  const modules = rest
    .filter((_, at) => !['--name', '--cluster'].includes(rest[at - 1] ?? ''))
    .map((word) => /\/actors\/(\w+)\/index\.js$/.exec(word)?.[1] ?? word)
  const names =
    command === 'start' ? modules.map((module) => `module-${module}`) : [`command-${command}`]
  const files = readdirSync(directory)
  return names.find((name) => files.includes(`${name}.js`)) ?? 'commands'
}

export function loadBundle(
  directory: URL,
  name: string,
  runUnbundled: Bundle['runUnbundled'],
): Loaded {
  const url = new URL(`${name}.js`, directory)
  const cachedData = readIfThere(new URL(cacheName(name), directory))
  // The bundler escapes everything but ASCII.
  const script = new Script(readFileSync(url, 'latin1'), {
    filename: fileURLToPath(url),
    ...(cachedData && { cachedData }),
  })
  const bundle: Bundle = {
    url: url.href,
    import: (specifier) => import(specifier),
    runUnbundled,
    components: new Map(),
  }
  const module = { exports: undefined as unknown as Loaded['program'] }
  script.runInThisContext()(module, createRequire(url), bundle)
  return { script, program: module.exports, components: bundle.components }
}

export function readCatalog(directory: URL): Catalog {
  return JSON.parse(readFileSync(new URL('catalog.json', directory), 'utf8'))
}

function readIfThere(url: URL): Buffer | undefined {
  try {
    return readFileSync(url)
  } catch {
    return undefined
  }
}
