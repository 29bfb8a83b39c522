/**
 * Bundles a module with its packages, by the rules of its tsconfig.json. The bundle runs in the folder of the entry file,
 * and each file in it keeps its own `import.meta` and `__dirname`. A bundle for an agent has only relative paths, so
 * the same project makes the same bytes on every machine.
 */
import { readFileSync } from 'node:fs'
import { isBuiltin } from 'node:module'
import { basename, dirname, relative, resolve } from 'node:path'
import type {
  BuildOptions,
  Message,
  Metafile,
  OnLoadResult,
  OnResolveArgs,
  OnResolveResult,
  PluginBuild,
} from 'esbuild'
import { isCommonJs } from './commonjs.ts'
import { findPackage, isNative, type Package, packageName, packageOf } from './packages.ts'
import { replacement } from './shared-packages.ts'
import type { Destination } from './survey.ts'
import { withTiedChildren } from './tied-children.ts'
import { withTscIdioms } from './tsc-idioms.ts'
import { warnOfSettings } from './tsconfig.ts'
import {
  ANY_TYPESCRIPT,
  CODE,
  esbuild,
  isFile,
  loaderOf,
  messagesOf,
  sourceFor,
} from './typescript.ts'

export interface ModuleBundle {
  readonly code: string
  /** Belongs in `OUTFILE.map`. A bundle for the project contains its map instead. */
  readonly map: string | undefined
  /** The files whose code it has, each with the specifiers of its imports. */
  readonly inputs: ReadonlyMap<string, ReadonlySet<string>>
  /** Its paths are relative to the folder of the entry file. */
  readonly metafile: Metafile
}

export interface BundleOptions {
  /** Where the bundle will be, in the folder of its entry file. */
  readonly outfile?: string
  /** Whether an agent has this package in a `node_modules`, so that the bundle leaves it out. */
  isSent?(name: string, installed: Package): boolean
  /** Where a file would lie on an agent, which its `import.meta` must say. */
  placeOf?(path: string): string
}

/** Matches the code that may read the files around it. */
export const USES_LOCATION = /\bimport\s*\.\s*meta\b|\b__(?:dir|file)name\b/

/** Smaller bundles keep their lines, so that `meseta plan` can show what has changed. */
const READABLE_LENGTH_MAX = 2 ** 21
const ERRORS_SHOWN_MAX = 10
/** The namespace of CommonJS that Node loads itself. Through `require`, its exports look as they would in the bundle. */
const REQUIRED = 'required'

const banner = `const require = process.getBuiltinModule('node:module').createRequire(import.meta.url);
function __importMetaOf(path) {
  const { dirname, resolve } = require('node:path'), filename = resolve(import.meta.dirname, path);
  const url = require('node:url').pathToFileURL(filename).href;
  return { url, filename, dirname: dirname(filename), resolve: (name) => name[0] === '.' ? new URL(name, url).href : import.meta.resolve(name) };
}`

export function isBundle(code: string): boolean {
  return code.includes(`${banner}\n`)
}

/**
 * @param entry a path without links
 * @throws Error with a line for each problem, which names its file and line
 */
export async function bundleModule(
  entry: string,
  destination: Destination,
  options: BundleOptions = {},
): Promise<ModuleBundle> {
  const { outfile = `${entry}.mjs` } = options
  const folder = dirname(entry)
  const build = async (minifyWhitespace: boolean): Promise<ModuleBundle> => {
    const { outputFiles, metafile } = await esbuild().build({
      ...buildOptions(entry, destination, options),
      minifyWhitespace,
    })
    const textOf = (path: string) => outputFiles.find((file) => file.path === path)?.text
    const inputs = new Map(
      Object.entries(metafile.inputs)
        .filter(([path]) => !path.startsWith(`${REQUIRED}:`))
        .map(([path, { imports }]) => [
          resolve(folder, path.replace(/ with \{.*/, '')),
          new Set(
            imports.flatMap(({ kind, original, path }) =>
              kind === 'require-resolve' ? [] : (original ?? path),
            ),
          ),
        ]),
    )
    warnOfSettings([...inputs.keys()].filter((path) => ANY_TYPESCRIPT.test(path) && isFile(path)))
    return { code: textOf(outfile) as string, map: textOf(`${outfile}.map`), inputs, metafile }
  }
  try {
    const readable = await build(false)
    const isLarge = destination === 'agent' && readable.code.length > READABLE_LENGTH_MAX
    return isLarge ? await build(true) : readable
  } catch (error) {
    throw errorOf(messagesOf(error), folder)
  }
}

/**
 * Calls `changed` once at the start, and then whenever the module's code is different, or does not compile.
 * @returns the function that ends this
 */
export async function watchModule(
  entry: string,
  changed: (problem?: string) => void,
): Promise<() => void> {
  let last: string | undefined
  let isOver = false
  const setup = (build: PluginBuild) =>
    build.onEnd(({ errors, outputFiles }) => {
      const problem = errors.length > 0 ? errorOf(errors, dirname(entry)).message : undefined
      const outcome = problem ?? outputFiles?.[0]?.hash
      if (outcome !== last && !isOver) changed(problem)
      last = outcome
    })
  const options = buildOptions(entry, 'project', {})
  const plugins = [...options.plugins, { name: 'watch', setup }]
  // A process that runs already, from the last compilation, would not be tied to this one.
  await esbuild().stop()
  const context = await withTiedChildren(() => esbuild().context({ ...options, plugins }))
  await context.watch()
  return () => {
    isOver = true
    void esbuild().stop()
  }
}

function buildOptions(entry: string, destination: Destination, options: BundleOptions) {
  const { outfile = `${entry}.mjs`, isSent = () => false, placeOf = (path) => path } = options
  const setup = (build: PluginBuild) => {
    build.onResolve({ filter: /^/, namespace: 'file' }, externalImports(build, destination, isSent))
    build.onResolve({ filter: /^/, namespace: REQUIRED }, () => ({ external: true }))
    build.onLoad({ filter: /^/, namespace: REQUIRED }, ({ path }) => ({
      contents: `module.exports = require(${JSON.stringify(path)})`,
    }))
    build.onLoad({ filter: CODE, namespace: 'file' }, ({ path }) => load(path, entry, placeOf))
  }
  return {
    absWorkingDir: dirname(entry),
    entryPoints: [entry],
    outfile,
    write: false,
    allowOverwrite: true,
    bundle: true,
    format: 'esm',
    platform: 'node',
    // COMPAT(0.9.0): its agents may run their modules on Node 20.19.
    target: destination === 'agent' ? 'node20.19' : 'node26',
    // The default adds `module`, which Node does not know.
    conditions: [],
    keepNames: true,
    banner: { js: banner },
    define: {
      'import.meta': '__importMeta',
      __dirname: '__importMeta.dirname',
      __filename: '__importMeta.filename',
    },
    sourcemap: destination === 'agent' ? 'linked' : 'inline',
    sourcesContent: false,
    metafile: true,
    logLevel: 'silent',
    plugins: [{ name: 'meseta', setup }],
  } satisfies BuildOptions
}

/** Finds the imports that stay out of the bundle. For all others, esbuild must resolve the path, or it ignores tsconfig.json. */
function externalImports(
  build: PluginBuild,
  destination: Destination,
  isSent: NonNullable<BundleOptions['isSent']>,
) {
  const natives = new Map<string, boolean>()
  const hasAddon = (found: Package) => {
    if (!natives.has(found.folder)) natives.set(found.folder, isNative(found))
    return natives.get(found.folder)
  }
  return async ({ path, importer, kind, resolveDir }: OnResolveArgs) => {
    if (importer === '' || isBuiltin(path)) return undefined
    if (replacement(path, importer) !== undefined) return { external: true }
    const installed = /^[./]/.test(path) ? undefined : findPackage(path, importer)
    if (
      installed !== undefined &&
      (destination === 'project' || isSent(packageName(path), installed))
    ) {
      const { path: found } = await build.resolve(path, { kind, resolveDir })
      const isRequired = found !== '' && isCommonJs(found)
      if (destination === 'agent')
        return isRequired ? { path, namespace: REQUIRED } : { external: true }
      // In a bundle, a computed `require` would look in the wrong folder.
      if (isRequired && packageOf(found) && !hasAddon(installed))
        return { path: found, namespace: REQUIRED }
    }
    const isAddon = path.endsWith('.node') || (installed !== undefined && hasAddon(installed))
    if (kind === 'import-statement' && !isAddon) return undefined
    const { path: found } = await build.resolve(path, { kind, resolveDir })
    // Packages try to load others that need not be installed.
    if (found === '') return kind === 'import-statement' ? undefined : { external: true }
    if (!found.endsWith('.node') && !(installed && hasAddon(installed))) return undefined
    return destination === 'project'
      ? { path: found, external: true }
      : withoutAddon(path, importer)
  }
}

/** A package that only runs faster with an addon, as `ws` does, can go without it. */
function withoutAddon(specifier: string, importer: string): OnResolveResult {
  const { optionalDependencies, peerDependencies } = packageOf(importer) ?? {}
  if (packageName(specifier) in { ...optionalDependencies, ...peerDependencies })
    return { external: true }
  const text = `${specifier} is a native addon, which a bundle cannot contain. Use a package in JavaScript or WebAssembly. Or, if the agents have this machine's system and processor, name the package in module_include, or the project's folder as the module`
  return { errors: [{ text }] }
}

function load(path: string, entry: string, placeOf: (path: string) => string): OnLoadResult {
  const mayBeOutput = ANY_TYPESCRIPT.test(entry) && !path.includes('/node_modules/')
  const source = mayBeOutput ? sourceFor(path) : undefined
  if (source !== undefined) {
    // esbuild prefers what tsc has left beside a source. In TypeScript, the default export may be missing.
    const from = `from ${JSON.stringify(`./${basename(source)}`)}`
    return { contents: `export * ${from}; export { default } ${from}`, loader: 'ts' }
  }
  const given = readFileSync(path, 'utf8')
  const text = ANY_TYPESCRIPT.test(path) ? withTscIdioms(given, path) : given
  if (!USES_LOCATION.test(text))
    return text === given ? {} : { contents: text, loader: loaderOf(path) }
  // On the first line, so that all lines keep their numbers.
  const meta = `var __importMeta = /* @__PURE__ */ __importMetaOf(${JSON.stringify(relative(dirname(entry), placeOf(path)))});`
  return { contents: meta + text.replace(/^#!/, '//'), loader: loaderOf(path) }
}

function errorOf(messages: readonly Message[], folder: string): Error {
  const thrown = messages.find(({ detail }) => detail instanceof Error)?.detail
  const lines = messages.slice(0, ERRORS_SHOWN_MAX).map((message) => describe(message, folder))
  return thrown ?? new Error(lines.join('\n'))
}

function describe({ location, text }: Message, folder: string): string {
  const where = location === null ? '' : `${resolve(folder, location.file)}:${location.line}: `
  const advice = /^Could not resolve "[^./]/.test(text) ? '. Install it in the project' : ''
  return `${where}${text}${advice}`
}
