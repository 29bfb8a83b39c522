/**
 * Decides whether a module runs file by file, or needs a bundle. Files are better where they work: Node itself then
 * handles computed imports and workers, and a service's version does not depend on the version of esbuild.
 *
 * To find out, esbuild links the module with only the rules that Node and the hooks of `shared-packages.ts` have.
 */
import { readFileSync, realpathSync } from 'node:fs'
import { createRequire, isBuiltin } from 'node:module'
import { basename, dirname, resolve } from 'node:path'
import type { OnLoadResult, OnResolveArgs, OnResolveResult, PluginBuild } from 'esbuild'
import { warnOnce } from '../input/warn-once.ts'
import { findPackage, packageOf } from './packages.ts'
import { SHARED } from './shared-packages.ts'
import {
  ANY_TYPESCRIPT,
  CODE,
  compileOptions,
  esbuild,
  isEsModule,
  isFile,
  messagesOf,
  sourceFor,
  TYPESCRIPT,
} from './typescript.ts'

/** Where a module will run: in its project, with the installed packages, or on an agent, without them. */
export type Destination = 'project' | 'agent'

export interface Survey {
  readonly needsBundle: boolean
  /** The user's own files that were reached, each with its JavaScript if it was compiled. */
  readonly files: ReadonlyMap<string, string | undefined>
}

/** Outside its namespace `file`, esbuild resolves nothing itself. It reports such an import, unless the code catches its failure. */
const namespace = 'survey'
const external = { external: true }
const UNLINKED = /^(?:Could not resolve "|No matching export)/

/** @param isProvided whether the destination has a package by other means */
export async function survey(
  entry: string,
  destination: Destination,
  isProvided: (specifier: string) => boolean = () => false,
): Promise<Survey> {
  const files = new Map<string, string | undefined>()
  const setup = (build: PluginBuild) => {
    build.onResolve({ filter: /^/ }, (args) => {
      if (args.kind === 'entry-point') return { path: entry, namespace }
      if (args.namespace !== namespace) return undefined
      const { path, kind } = args
      if (isBuiltin(path) || SHARED.test(path) || /^(?:\/|\w+:)/.test(path)) return external
      if (kind !== 'import-statement' && isProvided(path)) return external
      return follow(build, args, destination)
    })
    build.onLoad({ filter: /^/, namespace }, ({ path }) => load(path, files))
  }
  const errors = await esbuild()
    .build({
      entryPoints: [entry],
      bundle: true,
      write: false,
      format: 'esm',
      platform: 'node',
      logLevel: 'silent',
      plugins: [{ name: namespace, setup }],
    })
    .then(() => [], messagesOf)
  // Other errors do not count, because esbuild refuses some JavaScript that Node runs.
  const needsBundle = errors.some(({ text, pluginName }) => pluginName || UNLINKED.test(text))
  return { needsBundle, files }
}

/** Undefined if only a bundler can follow the import. */
async function follow(
  build: PluginBuild,
  args: OnResolveArgs,
  destination: Destination,
): Promise<OnResolveResult | undefined> {
  const { path, importer, kind } = args
  const isRelative = /^\.\.?(?:\/|$)/.test(path)
  const file = isRelative ? relativeFile(args) : undefined
  if (file !== undefined)
    return { path: destination === 'project' ? realpathSync(file) : file, namespace }
  const { path: found } = await build.resolve(path, { kind, resolveDir: dirname(importer) })
  // A bundle would not help, and the code may never get there.
  if (found === '' && kind !== 'import-statement') return external
  // The document's `files` may put it beside the module.
  if (found === '' && destination === 'agent' && path.startsWith('../')) return external
  if (isRelative || destination === 'agent') return undefined
  if (!findPackage(path, importer) && !requiredFile(path, importer)) return undefined
  // A package of the same workspace is the user's own code.
  return found === '' || packageOf(found) ? external : { path: found, namespace }
}

function relativeFile({
  path,
  importer,
  kind,
  with: attributes,
}: OnResolveArgs): string | undefined {
  if (kind.startsWith('require')) return requiredFile(path, importer)
  if (!path.includes('/') || (path.endsWith('.json') && attributes.type !== 'json'))
    return undefined
  const exact = resolve(dirname(importer), path.replace(/[?#].*/, ''))
  const source = TYPESCRIPT.test(importer) ? sourceFor(exact) : undefined
  if (source !== undefined && isFile(exact))
    warnOnce(
      'hidden JavaScript',
      `${exact} is ignored, because in TypeScript its name means ${basename(source)}. Delete such files if tsc wrote them, or else rename them.`,
    )
  return source ?? (isFile(exact) ? exact : undefined)
}

/** The file that `require` would load. */
export function requiredFile(specifier: string, importer: string): string | undefined {
  try {
    return createRequire(importer).resolve(specifier)
  } catch {
    return undefined
  }
}

/** @throws Error if the file runs only in a bundle */
async function load(path: string, files: Map<string, string | undefined>): Promise<OnLoadResult> {
  files.set(path, undefined)
  if (!CODE.test(path)) return { contents: 'module.exports = {}' }
  if (path.endsWith('x')) throw new Error('JSX needs the settings of tsconfig.json')
  const source = readFileSync(path, 'utf8')
  if (!ANY_TYPESCRIPT.test(path)) return { contents: withAttributes(source) }
  const { code } = await esbuild().transform(source, compileOptions(path))
  if (/^var __decorat/m.test(code)) throw new Error('decorators need the settings of tsconfig.json')
  if (isEsModule(source) && (await needsCommonJs(code))) throw new Error('it must be converted')
  files.set(path, code)
  return { contents: withAttributes(code) }
}

/** Node 20 also takes the older keyword, of which esbuild tells a plugin nothing. */
function withAttributes(code: string): string {
  return code.replaceAll(/\bassert(?=\s*:?\s*\{\s*type\b)/g, 'with')
}

/** Whether code uses the variables of CommonJS, without declaring them or asking if they exist. */
async function needsCommonJs(code: string): Promise<boolean> {
  const names = ['require', '__dirname', '__filename']
  if (!names.some((name) => code.includes(name))) return false
  const marker = '__ofCommonJs'
  const define = Object.fromEntries(names.map((name) => [name, marker]))
  const { code: marked } = await esbuild().transform(code, { define, logLevel: 'silent' })
  return marked.includes(marker) && !marked.includes(`typeof ${marker}`)
}
