/**
 * Loads a bundle of the command with V8's cache of its compiled code. That takes a fraction of the time that Node
 * needs to find, read and compile the modules.
 */
import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { fileURLToPath } from 'node:url'
import { Script } from 'node:vm'
import type { Bundle } from '../bundled.ts'
import type { Catalog } from './catalog.ts'

/** Only `nodes` has the components. Each megabyte delays the start. */
export type BundleName = 'commands' | 'nodes'

export interface Loaded {
  readonly script: Script
  readonly program: typeof import('./command-line.ts')
  readonly components: Bundle['components']
}

/** V8 refuses a cache from another V8 version, but accepts one from another Node with the same V8. */
export function cacheName(name: BundleName): string {
  return `${name}.${process.version}-${process.arch}.cache`
}

export function bundleFor(args: readonly string[]): BundleName {
  // Shared options may stand before the name of the command.
  const words = args[0]?.startsWith('-') ? args : args.slice(0, 1)
  return words.includes('start') || words.includes('up') ? 'nodes' : 'commands'
}

export function loadBundle(
  directory: URL,
  name: BundleName,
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
