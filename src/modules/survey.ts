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
import { warnOnce } from '../base/input/warn-once.ts'
import { compiled } from './compiled.ts'
import { findPackage, packageOf } from './packages.ts'
import { SHARED } from './shared-packages.ts'
import { isAlias, type Settings, settingsOf, tsconfigOf } from './tsconfig.ts'
import {
  ANY_TYPESCRIPT,
  CODE,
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
  /** The user's own files that were reached. */
  readonly files: ReadonlyMap<string, SurveyedFile>
}

export interface SurveyedFile {
  /** The specifiers of its imports. */
  readonly imports: Set<string>
  /** Set for TypeScript, like `settings`. */
  code?: string
  settings?: Settings
}

/** Outside its namespace `file`, esbuild resolves nothing itself. It reports such an import, unless the code catches its failure. */
const namespace = 'survey'
const external = { external: true }
/** Like `external`, but esbuild has not found it. */
const absent = { external: true }
const UNLINKED = /^(?:Could not resolve "|No matching export)/

/** @param isProvided whether the destination has a package by other means */
export async function survey(
  entry: string,
  destination: Destination,
  isProvided: (specifier: string) => boolean = () => false,
): Promise<Survey> {
  const asSet = await link(entry, destination, isProvided, settingsOf)
  const [keeper] = [...asSet.files].find(([, file]) => file.settings?.importsNotUsedAsValues) ?? []
  if (keeper === undefined || !(asSet.needsBundle || asSet.lacksImport)) return asSet
  // An import that is only kept for its effects may lead to nothing but types.
  const withoutUnused = await link(entry, destination, isProvided, (path) => {
    const { importsNotUsedAsValues: _, ...rest } = settingsOf(path)
    return rest
  })
  if (withoutUnused.needsBundle || withoutUnused.lacksImport) return asSet
  const text = `${tsconfigOf(keeper)?.path}: unused imports are dropped despite verbatimModuleSyntax, because one of them cannot be loaded. Write "import type" for types`
  warnOnce(text)
  return withoutUnused
}

async function link(
  entry: string,
  destination: Destination,
  isProvided: (specifier: string) => boolean,
  settingsFor: (path: string) => Settings,
): Promise<Survey & { readonly lacksImport: boolean }> {
  const files = new Map<string, SurveyedFile>()
  let lacksImport = false
  const setup = (build: PluginBuild) => {
    build.onResolve({ filter: /^/ }, async (args) => {
      if (args.kind === 'entry-point') return { path: entry, namespace }
      if (args.namespace !== namespace) return undefined
      const { path, kind, importer } = args
      if (kind !== 'require-resolve') files.get(importer)?.imports.add(path)
      if (isBuiltin(path) || SHARED.test(path) || /^(?:\/|\w+:)/.test(path)) return external
      if (kind !== 'import-statement' && isProvided(path)) return external
      const followed = await follow(build, args, destination)
      lacksImport ||= followed === absent && kind === 'import-statement'
      return followed
    })
    build.onLoad({ filter: /^/, namespace }, ({ path }) => {
      const file = { imports: new Set<string>() }
      files.set(path, file)
      return load(path, file, settingsFor)
    })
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
  return { needsBundle, files, lacksImport }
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
  if (found === '' && destination === 'agent' && path.startsWith('../')) return absent
  if (isRelative || destination === 'agent') return undefined
  const installed = findPackage(path, importer)
  const required = requiredFile(path, importer)
  if (installed === undefined && required === undefined) return undefined
  if (found === '') return absent
  if (packageOf(found)) return external
  // A package of the same workspace is the user's own code. Node would ignore an entry in `paths` that leads to its sources.
  return isAlias(path, importer) && found !== required ? undefined : { path: found, namespace }
}

/** Where tsc has run, every source has such a file. */
let hasWarnedOfHiddenFile = false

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
  if (source !== undefined && isFile(exact) && !hasWarnedOfHiddenFile) {
    hasWarnedOfHiddenFile = true
    warnOnce(
      `${exact} is ignored, because in TypeScript its name means ${basename(source)}. Delete such files if tsc wrote them, or else rename them.`,
    )
  }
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
async function load(
  path: string,
  file: SurveyedFile,
  settingsFor: (path: string) => Settings,
): Promise<OnLoadResult> {
  if (!CODE.test(path)) return { contents: 'module.exports = {}' }
  if (path.endsWith('x')) throw new Error('JSX imports its runtime')
  const source = readFileSync(path, 'utf8')
  if (!ANY_TYPESCRIPT.test(path)) return { contents: source }
  const settings = settingsFor(path)
  const code = await compiled(path, settings)
  if (/^var __decorat/m.test(code)) throw new Error('decorators are always bundled')
  if (isEsModule(source) && (await needsCommonJs(code))) throw new Error('it must be converted')
  Object.assign(file, { code, settings })
  return { contents: code }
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
