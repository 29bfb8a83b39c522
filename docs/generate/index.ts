/**
 * Writes the pages that are generated from the code, or lists outdated ones.
 *
 * npm run docs               updates the pages
 * npx tsx docs/generate/index.ts   exits with 1 if a page differs from the code
 */
import { readFileSync, writeFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { stringify } from 'yaml'
import { errorPage } from '../../protocol/errors.ts'
import { asyncApiDocument } from './asyncapi.ts'
import { commandPages } from './command-page.ts'
import { sdkPage } from './sdk-page.ts'
import { statechartPage } from './statechart-page.ts'

/** Simple tools read it too, so it has no anchors, no folded lines, and its text is JSON. */
const yamlOptions = {
  aliasDuplicateObjects: false,
  lineWidth: 0,
  defaultKeyType: 'PLAIN',
  defaultStringType: 'QUOTE_DOUBLE',
  doubleQuotedAsJSON: true,
} as const

/** A generated page; `path` is relative to `docs`. */
export interface Page {
  readonly path: string
  readonly content: string
}

/** All generated pages in their current form. */
export async function pages(): Promise<Page[]> {
  return [
    { path: 'asyncapi.yaml', content: stringify(asyncApiDocument(), yamlOptions) },
    ...(await commandPages()).map((page) => ({ ...page, path: `reference/${page.path}` })),
    { path: 'reference/errors.md', content: errorPage() },
    { path: 'reference/sdk-behaviour.md', content: sdkPage() },
    { path: 'internals/statecharts.md', content: statechartPage() },
  ]
}

/** Paths of pages that are missing or outdated. */
export async function outdated(): Promise<string[]> {
  return (await pages()).filter((page) => read(page.path) !== page.content).map((page) => page.path)
}

function locate(path: string): URL {
  return new URL(`../${path}`, import.meta.url)
}

function read(path: string): string | undefined {
  try {
    return readFileSync(locate(path), 'utf8')
  } catch {
    return undefined
  }
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  if (process.argv.includes('--write')) {
    for (const page of await pages()) writeFileSync(locate(page.path), page.content)
  } else {
    const stale = await outdated()
    if (stale.length > 0) {
      process.stderr.write(`out of date: ${stale.join(', ')}; run "npm run docs"\n`)
      process.exitCode = 1
    }
  }
}
