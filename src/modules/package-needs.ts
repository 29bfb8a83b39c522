/** What packages need on an agent besides their code in a bundle: files that they read, and modules that they load by name. */
import { readdirSync, readFileSync, realpathSync } from 'node:fs'
import { dirname, extname, join, relative } from 'node:path'
import { USES_LOCATION } from './bundle.ts'
import { installedDependencies } from './layout.ts'
import { findPackage, packageAt, packageFolders, packageName } from './packages.ts'
import { type Link, type Load, referencesOf, type Trace, traceLoads } from './trace.ts'
import { CODE, esbuild, isFile, loaderOf } from './typescript.ts'

/** Files that are only of use together. */
export interface Need extends Trace {
  /** The package that users know it by. */
  readonly name: string
  /** A package in the bundle that looks for files in its own folder. */
  readonly home?: string
  /** Packages that must stay out of the bundle, so that the process has one instance of each. */
  readonly shared?: readonly Link[]
}

export interface PackageNeeds {
  readonly need: Need
  /** What it does that cannot be followed: the rest of a sentence. */
  readonly doubt: string | undefined
  readonly loadsByName: boolean
}

const MAY_USE_DISK = new RegExp(
  `${USES_LOCATION.source}|\\brequire\\.resolve\\b|\\bcreateRequire\\b`,
)
const COMPUTED_LOAD = /(?<![.\w$'"`])(?:require|import)\(\s*[^'"`\s)]/
const RELATIVE_RESOLVE = /\brequire\.resolve\(\s*['"`]\./
const IMPORT = /\b(?:from|import|require)\s*\(?\s*(['"`])[^'"`\n]*\1/g
const FILE_NAME = /(?<=['"`])(?:\.?\/)?[\w-][\w./-]{0,100}\.\w{1,8}(?=['"`])/g
/** Code mentions these names, but means the files of other packages. */
const NEVER_READ = /\/(?:package|tsconfig)\.json$|\.(?:map|md|node)$/
/** What a package has for people, compilers and browsers. */
const NOT_DATA = /^$|^\.(?:[cm]?[jt]sx?|json|map|md|markdown|txt|ya?ml|flow|node|lock)$/i
/** The tracer knows how their users tell them what to load. */
const FOLLOWED = /^(?:express|fastify|pino|thread-stream|real-require)$/

/** @param inputs its files in the bundle, each with the imports that the bundler has followed */
export async function needsOfPackage(
  folder: string,
  name: string,
  inputs: ReadonlyMap<string, ReadonlySet<string>>,
): Promise<PackageNeeds> {
  const traces: Trace[] = []
  const texts = new Map([...inputs.keys()].map((file) => [file, readFileSync(file, 'utf8')]))
  let loadsByName = false
  for (const [file, text] of texts) {
    loadsByName ||= await hasComputedLoad(file, text)
    if (!MAY_USE_DISK.test(text)) continue
    const references = await referencesOf(file, true)
    const files = references.files.filter((path) => path.includes('/node_modules/'))
    const unseen = references.loads.filter(
      ({ specifier }) => !inputs.get(file)?.has(specifier) && !inputs.has(specifier),
    )
    const started = files.filter((path) => CODE.test(path)).map(required)
    traces.push({ files: [...files, ...dataNamedIn(file)], links: [], addons: [] })
    if (unseen.length + started.length > 0)
      traces.push(await traceFrom(file, [...unseen, ...started]))
  }
  const importer = join(folder, 'package.json')
  const peers = loadsByName ? peersNamedIn(folder, [...texts.values()]) : []
  const unbundled = peers.filter((peer) => ![...inputs.values()].some((seen) => seen.has(peer)))
  const ofPeers = await (unbundled.length > 0
    ? traceFrom(importer, unbundled.map(required))
    : undefined)
  const shared = ofPeers?.links.filter(({ name }) => unbundled.includes(name)) ?? []
  const need = { name, home: folder, shared, ...merged([...traces, ...(ofPeers ? [ofPeers] : [])]) }
  const doubt = FOLLOWED.test(name)
    ? undefined
    : await doubtOf(need, texts, loadsByName && peers.length === 0)
  return { need, doubt, loadsByName }
}

async function doubtOf(
  { home, files }: Need & { readonly home: string },
  texts: ReadonlyMap<string, string>,
  loadsUnknown: boolean,
): Promise<string | undefined> {
  if (loadsUnknown) return 'loads modules by a computed name'
  // In a bundle, it would start from the bundle's folder.
  for (const [file, text] of texts)
    if (await hasCode(RELATIVE_RESOLVE, file, text)) return 'finds its files with require.resolve'
  const usesFolder = [...texts.values()].some((text) => USES_LOCATION.test(text))
  const left = usesFolder && !files.some(isData) ? filesIn(home).find(isData) : undefined
  return left && `may read files such as ${relative(home, left)}`
}

/** The trace, with the files that the tracer cannot see. */
export async function traceFrom(importer: string, loads: readonly Load[]): Promise<Trace> {
  const trace = await traceLoads(importer, loads)
  return { ...trace, files: trace.files.flatMap((file) => [file, ...dataNamedIn(file)]) }
}

/**
 * All files of a package and of its dependencies.
 * @throws Error if it is not installed
 */
export function wholePackage(name: string, importer: string): Need {
  // pnpm keeps the packages that the project does not name itself in a folder of its own.
  const installed = [
    importer,
    ...packageFolders(importer).map((each) => join(each, '.pnpm', 'lock.yaml')),
  ]
    .map((each) => findPackage(name, each))
    .find((each) => each !== undefined)
  if (installed === undefined || name !== packageName(name))
    throw new Error(
      `module_include has ${name}, which is not an installed package. Install it, or write ./${name} for a file or folder`,
    )
  const links: Link[] = [{ importer, name, folder: realpathSync(installed.folder) }]
  const folders = new Set(links.map(({ folder }) => folder))
  for (const each of folders)
    for (const [name, folder] of installedDependencies(each)) {
      links.push({ importer: join(each, 'package.json'), name, folder })
      folders.add(folder)
    }
  return {
    name,
    files: [...folders].flatMap(filesIn),
    links,
    addons: [],
    shared: links.slice(0, 1),
  }
}

/** Without the packages that are installed in the folder. A link counts as a file. */
export function filesIn(folder: string): string[] {
  return readdirSync(folder, { withFileTypes: true })
    .filter(({ name }) => name !== 'node_modules' && name !== '.git')
    .flatMap((entry) =>
      entry.isDirectory() ? filesIn(join(folder, entry.name)) : join(folder, entry.name),
    )
    .sort()
}

/** The texts in code that look like the relative path of a file, except in imports. */
export function namesOfFilesIn(code: string): string[] {
  return code.replaceAll(IMPORT, '').match(FILE_NAME) ?? []
}

export function namesText(code: string, text: string): boolean {
  return [`'`, '"', '`'].some((quote) => code.includes(quote + text + quote))
}

function required(specifier: string): Load {
  return { specifier, isRequired: true }
}

function isData(path: string): boolean {
  return (
    !NOT_DATA.test(extname(path)) &&
    !/\/(?:tests?|docs?|examples?|\.[^/]+)\//.test(path.replace(/^.*\/node_modules\//, '/'))
  )
}

function merged(traces: readonly Trace[]): Trace {
  return {
    files: [...new Set(traces.flatMap(({ files }) => files))],
    links: traces.flatMap(({ links }) => links),
    addons: traces.flatMap(({ addons }) => addons),
  }
}

/** Emscripten's code, for one, passes the name of its .wasm through functions before it joins it to its folder. */
function dataNamedIn(file: string): string[] {
  const text = CODE.test(file) ? readFileSync(file, 'utf8') : ''
  if (!USES_LOCATION.test(text)) return []
  const paths = new Set(namesOfFilesIn(text).map((name) => join(dirname(file), name)))
  return [...paths].filter((path) => !CODE.test(path) && !NEVER_READ.test(path) && isFile(path))
}

/** The drivers that the project has installed for a package such as Sequelize. */
function peersNamedIn(folder: string, texts: readonly string[]): string[] {
  const { peerDependencies, peerDependenciesMeta } = packageAt(folder) ?? {}
  return Object.keys({ ...peerDependencies, ...peerDependenciesMeta }).filter(
    (name) =>
      findPackage(name, join(folder, 'package.json')) !== undefined &&
      texts.some((text) => namesText(text, name)),
  )
}

export function hasComputedLoad(file: string, text: string): Promise<boolean> {
  return hasCode(COMPUTED_LOAD, file, text)
}

/** Comments do not count, nor does a `require` that the code declares itself. */
async function hasCode(pattern: RegExp, file: string, text: string): Promise<boolean> {
  if (!pattern.test(text)) return false
  const { code } = await esbuild()
    .transform(text, {
      loader: loaderOf(file),
      define: { require: '__ofNode' },
      minifyWhitespace: true,
      legalComments: 'none',
      logLevel: 'silent',
    })
    .catch(() => ({ code: '' }))
  return pattern.test(code.replaceAll(/\brequire\b/g, 'declared').replaceAll('__ofNode', 'require'))
}
