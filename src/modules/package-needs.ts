/** What packages need on an agent besides their code in a bundle: files that they read, and modules that they load by name. */
import { readFileSync, realpathSync } from 'node:fs'
import { dirname, extname, join, relative } from 'node:path'
import { USES_LOCATION } from './bundle.ts'
import { installedDependencies } from './layout.ts'
import { filesIn, findPackage, packageAt, packageFolders, packageName } from './packages.ts'
import { pathsOf, readFacts, referencesInPackage } from './references.ts'
import { requiredFile } from './survey.ts'
import { type Link, type Load, type Trace, traceLoads } from './trace.ts'
import { CODE, isFile } from './typescript.ts'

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

/** These two spare the readers most files of a package. */
const MAY_USE_DISK = new RegExp(
  `${USES_LOCATION.source}|\\brequire\\.resolve\\b|\\bcreateRequire\\b`,
)
const MAY_COMPUTE_LOAD = /(?<![.\w$'"`])(?:require|import)\(\s*[^'"`\s)]/
/** These two also read comments. */
const IMPORT = /\b(?:from|import|require)\s*\(?\s*(['"`])[^'"`\n]*\1/g
const FILE_NAME = /(?<=['"`])(?:\.?\/)?[\w-][\w./-]{0,100}\.\w{1,8}(?=['"`])/g
/** Code mentions these names, but means the files of other packages. */
const NEVER_READ = /\/(?:package|tsconfig)\.json$|\.(?:map|md|node)$/
/** Such as the LICENSE-3rdparty.csv of import-in-the-middle, which the OpenTelemetry SDK uses. */
const LEGAL_TEXT = /\/(?:LICEN[CS]E|NOTICE)[^/]*$/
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
  let doubt: string | undefined
  for (const [file, text] of texts) {
    const mayUseDisk = MAY_USE_DISK.test(text)
    const mayCompute = MAY_COMPUTE_LOAD.test(text)
    if (!mayUseDisk && !mayCompute) continue
    const facts = await readFacts(file)
    loadsByName ||= mayCompute && facts.computed.has('variable')
    // In a bundle, it would start from the bundle's folder.
    if (facts.resolvesRelativePath) doubt ??= 'finds its files with require.resolve'
    if (!mayUseDisk) continue
    const references = await referencesInPackage(file, facts)
    const files = pathsOf(references, 'data').filter((path) => path.includes('/node_modules/'))
    const loads = references.filter(
      ({ kind, path }) => kind !== 'data' && !inputs.get(file)?.has(path) && !inputs.has(path),
    )
    const unseen = loads.filter(({ isCertain }) => isCertain)
    const possible = loads.find(({ isCertain, path }) => !isCertain && requiredFile(path, file))
    if (possible !== undefined) doubt ??= `may load ${possible.path}`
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
  if (loadsByName && peers.length === 0) doubt = 'loads modules by a computed name'
  doubt ??= doubtOfData(need, texts)
  return { need, doubt: FOLLOWED.test(name) ? undefined : doubt, loadsByName }
}

function doubtOfData(
  { home, files }: Need & { readonly home: string },
  texts: ReadonlyMap<string, string>,
): string | undefined {
  const usesFolder = [...texts.values()].some((text) => USES_LOCATION.test(text))
  const mayBeRead = (path: string) => isData(path) && !LEGAL_TEXT.test(path)
  const left = usesFolder && !files.some(isData) ? filesIn(home).find(mayBeRead) : undefined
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

export function namesText(code: string, text: string): boolean {
  return [`'`, '"', '`'].some((quote) => code.includes(quote + text + quote))
}

function required(path: string): Load {
  return { kind: 'require', path }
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
  const names = text.replaceAll(IMPORT, '').match(FILE_NAME) ?? []
  const paths = new Set(names.map((name) => join(dirname(file), name)))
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
