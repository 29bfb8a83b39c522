/** Imports files at run time, also from a bundle of the command that `bundle.mjs` builds. */
import { pathToFileURL } from 'node:url'

/** What code in the bundle gets from its surroundings. */
export interface Bundle {
  readonly url: string
  /** A script that is compiled by hand cannot use `import()` without an experimental flag. */
  import(specifier: string): Promise<unknown>
  /** Runs the command line again, from the modules that users' programs import. */
  runUnbundled(): Promise<number>
  /** The components in the bundle, by the paths of their files. The bundle fills it. */
  readonly components: Map<string, () => Promise<unknown>>
}

declare const BUNDLE: Bundle

/** Undefined unless this code runs in the bundle. */
export const bundle: Bundle | undefined = typeof BUNDLE === 'object' ? BUNDLE : undefined

export function importModule(specifier: string): Promise<unknown> {
  return bundle === undefined ? import(specifier) : bundle.import(specifier)
}

export function importFile(path: string): Promise<unknown> {
  return bundle?.components.get(path)?.() ?? importModule(pathToFileURL(path).href)
}
