/**
 * Chooses the MessagePack code of the processes that a benchmark starts, to measure what the schema
 * reader and the series gain over msgpackr. The product has no such switch, so Node's module hooks
 * replace the two modules while a process loads them.
 */
import { existsSync } from 'node:fs'
import type { LoadHook } from 'node:module'
import { pathToFileURL } from 'node:url'
import { installedFile } from '../../src/installed.ts'

export const codecs = ['specialised', 'general'] as const
export type Codec = (typeof codecs)[number]

/** @throws Error if the module has moved, because a hook for it would silently replace nothing */
function urlOf(module: string): string {
  const file = installedFile(module)
  if (!existsSync(file)) throw new Error(`cannot choose a codec: ${file} does not exist`)
  return pathToFileURL(file).href
}

/** By URL: the source that is loaded in place of a module. */
function replacementsFor(codec: Codec): Record<string, string> {
  // A bundle has its own copy of both modules, so both codecs are measured without bundles.
  const unbundled = {
    [urlOf('src/cli/main')]: `import '${urlOf('benchmarks/support/unbundled-main')}'`,
  }
  if (codec === 'specialised') return unbundled
  return {
    ...unbundled,
    [urlOf('protocol/encoding/schema-reader')]: 'export const schemaReader = () => () => undefined',
    [urlOf('protocol/series/index')]:
      `import { encode } from '${urlOf('protocol/encoding/codec')}'\nexport const seriesEncoder = () => encode`,
  }
}

/** Node's arguments for a process that uses this codec. */
function argumentsFor(codec: Codec): string[] {
  const options = JSON.stringify({ data: replacementsFor(codec) })
  const source = `import { register } from 'node:module'\nregister('${import.meta.url}', ${options})`
  return ['--import', `data:text/javascript,${encodeURIComponent(source)}`]
}

/** The processes that `measure` starts use this codec. They inherit `process.execArgv`. */
export async function withCodec<T>(codec: Codec, measure: () => Promise<T>): Promise<T> {
  const { execArgv } = process
  process.execArgv = [...execArgv, ...argumentsFor(codec)]
  try {
    return await measure()
  } finally {
    process.execArgv = execArgv
  }
}

// The module hooks. Node calls them in a thread of each started process.

let replacements: Readonly<Record<string, string>> = {}

export function initialize(data: typeof replacements): void {
  replacements = data
}

export const load: LoadHook = (url, context, nextLoad) => {
  const source = replacements[url]
  if (source === undefined) return nextLoad(url, context)
  return { format: 'module', source, shortCircuit: true }
}
