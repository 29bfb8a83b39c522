/** Finds the files that code names by a literal, relative path. */
import { readFileSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { USES_LOCATION } from './bundle.ts'
import { requiredFile } from './survey.ts'
import { CODE, esbuild, isFile, loaderOf, sourceFor, TYPESCRIPT } from './typescript.ts'

export interface NamedFile {
  readonly path: string
  /** A worker has imports of its own. */
  readonly isWorker: boolean
}

/** It also matches imports of types, and in a text, which may be the code of a worker. */
const RELATIVE = /\b(?:from|import|require|URL)\s*\(?\s*(['"`])(?<path>\.{1,2}\/[^'"`\n]+)\1/g
const BESIDE = [
  /\bURL\(\s*(['"`])(?<path>[^'"`\n]+)\1\s*,\s*import\.meta\.url/g,
  /\b(?:__dirname|import\.meta\.dirname)\s*[,+]\s*(['"`])(?<path>[^'"`\n]+(?:\1\s*,\s*\1[^'"`\n]+)*)\1/g,
  /\b(?:__dirname|import\.meta\.dirname)\}(?<path>[^`\n]+)`/g,
]
const REQUIRED = /\brequire\(\s*(['"`])(?<path>\.{1,2}\/[^'"`\n]+)\1/g

/** What a file needs if it is sent as it is. */
export async function filesNamedBy(file: string): Promise<NamedFile[]> {
  return CODE.test(file) ? search(file, readFileSync(file, 'utf8'), [RELATIVE]) : []
}

/** What a file in a bundle still reads from the disk. */
export async function filesBeside(file: string): Promise<NamedFile[]> {
  const text = CODE.test(file) && isFile(file) ? readFileSync(file, 'utf8') : ''
  if (!USES_LOCATION.test(text)) return []
  return search(file, text, text.includes('createRequire') ? [...BESIDE, REQUIRED] : BESIDE)
}

/** Comments do not count, because they may name a file that must stay private. */
async function search(file: string, text: string, patterns: RegExp[]): Promise<NamedFile[]> {
  const matchesIn = (code: string) =>
    patterns
      .flatMap((pattern) => [...code.matchAll(pattern)])
      .flatMap(({ 0: match, groups, index }) => {
        const specifier = (groups?.path ?? '').replaceAll(/['"`]\s*,\s*['"`]/g, '/')
        const path = fileOf(specifier, file, /^(?:from|import[^.])/.test(match))
        const isWorker = /\bWorker\([\w\s.(]*$/.test(code.slice(Math.max(0, index - 40), index))
        return path === undefined ? [] : { path, isWorker, index }
      })
  const code = await withoutComments(text, file)
  const found = matchesIn(code ?? text.replaceAll(/\/\*[\s\S]*?\*\/|(?<!\S)\/\/.*/g, ''))
  for (const match of matchesIn(text)) {
    if (found.some(({ path }) => path === match.path)) continue
    // esbuild has dropped it, as a type or as a comment. Only a comment takes stray characters without a trace.
    const disturbed = `${text.slice(0, match.index)}@@${text.slice(match.index)}`
    if ((await withoutComments(disturbed, file)) !== code) found.push(match)
  }
  return found
}

/** Undefined if the text has a syntax error. */
async function withoutComments(text: string, file: string): Promise<string | undefined> {
  const result = await esbuild()
    .transform(text, {
      loader: loaderOf(file),
      minifyWhitespace: true,
      legalComments: 'none',
      logLevel: 'silent',
    })
    .catch(() => undefined)
  return result?.code
}

export function fileOf(specifier: string, importer: string, isImport: boolean): string | undefined {
  const exact = resolve(join(dirname(importer), specifier))
  const source = TYPESCRIPT.test(importer) ? sourceFor(exact) : undefined
  if (isImport && source !== undefined) return source
  return isFile(exact) ? exact : (requiredFile(exact, importer) ?? source)
}
