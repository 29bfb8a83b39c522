/**
 * What a file uses at run time. Two readers look at its compiled code: `@vercel/nft`, which knows the habits of many
 * packages, and one walk of the same parser. Neither runs any of the code. What is certain is sent, and the rest warns.
 */
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { createRequire, isBuiltin } from 'node:module'
import { homedir } from 'node:os'
import { dirname, extname, isAbsolute, join, normalize, relative, resolve } from 'node:path'
import type { NodeFileTraceOptions, NodeFileTraceResult } from '@vercel/nft'
import { warnOnce } from '../base/input/warn-once.ts'
import { installedFile } from '../installed.ts'
import { type CodeFacts, factsOf, noFacts } from './code-facts.ts'
import { compiled } from './compiled.ts'
import { fileOf, filesBeside } from './named-files.ts'
import { filesIn } from './packages.ts'
import type { RunningFile } from './program.ts'
import { Syntax } from './syntax.ts'
import { computedSources } from './tsc-idioms.ts'
import type { Settings } from './tsconfig.ts'
import { ANY_TYPESCRIPT, CODE, isFile, messagesOf } from './typescript.ts'

export interface Reference {
  /**
   * - `data`, `module`, `worker`: a file that it opens, loads or starts. It is uncertain if only a pattern matches it.
   * - `require`, `import`: a specifier.
   * - `name`: a path that it mentions. A relative one may start from any `folder` of the program.
   * - `sandbox`: a path that exists in the working directory.
   * - `computed`: the file itself, which loads modules by a computed name.
   */
  readonly kind:
    | 'data'
    | 'module'
    | 'worker'
    | 'require'
    | 'import'
    | 'name'
    | 'folder'
    | 'sandbox'
    | 'computed'
  readonly path: string
  readonly isCertain: boolean
}

/** nft takes time, and in other code it finds only absolute paths, which mean the agent's files. */
const MAY_LOAD =
  /\bimport\s*[.(]|__dirname|__filename|[rR]equire\b|\b(?:transport|view engine|register)\b/
const TEMPLATE = /\.(?:ejs|eta|hbs|handlebars|liquid|mustache|njk|pug|proto)$/
const INCLUDES_TEMPLATE = /\b(?:include|extends|import|layout)\b|\{\{>/
const FOR_TOOLS = /\/(?:\.[^/]*|(?:package|tsconfig|pnpm)[^/]*)$|\.(?:md|toml|lock)$/
const STARTERS = ['Worker', 'fork', 'Piscina', 'Tinypool', 'pool']

/** The references of one of the user's own files. */
export async function referencesOf(file: string, running: RunningFile): Promise<Reference[]> {
  const { settings, imports } = running
  const facts = await readFacts(file, settings)
  const source = readFileSync(file, 'utf8')
  const isTraced = MAY_LOAD.test(source) || imports.size === 0
  const exact = isTraced ? await traced(file, false, settings) : []
  const patterns = isTraced ? await traced(file, true, settings) : []
  // Only the scanner knows that `work.js` means `work.ts`.
  const scanned = (await filesBeside(file)).filter(({ isWorker }) => isWorker)
  const known = [...exact, ...scanned.map(({ path }) => certain('data', path))]
  const walked = [...pathsIn(facts, file), ...requiresIn(facts, false)]
  const found = merged([...known, ...walked])
  const opened = new Set(pathsOf(found, 'data'))
  const matchedModules = [
    ...pathsOf(patterns, 'require', 'import').filter(isAbsolute),
    ...(ANY_TYPESCRIPT.test(file) ? computedSources(source, file) : []),
  ]
  const matchedData = [
    ...pathsOf(patterns, 'data').filter((path) => !opened.has(path)),
    ...[...opened].flatMap(templatesBeside),
  ]
  return [
    ...found.map((each) => asStarted(each, facts)),
    ...(facts.place.has('started as a worker') ? [certain('worker', file)] : []),
    ...matchedData.map((path) => uncertain('data', path)),
    ...matchedModules.filter(isFile).map((path) => uncertain('module', path)),
    ...guessesIn(facts, file),
  ]
}

/** The references of a file in a package. Nobody writes into its folders, so all that a pattern matches is certain. */
export async function referencesInPackage(file: string, facts: CodeFacts): Promise<Reference[]> {
  return merged([...(await traced(file, true)), ...requiresIn(facts, true)])
}

/** There are none if the file cannot be read, and a warning says so. */
export async function readFacts(file: string, settings?: Settings): Promise<CodeFacts> {
  try {
    return factsOf(new Syntax(await compiled(file, settings)), file)
  } catch (error) {
    const [first] = error instanceof Error && 'errors' in error ? messagesOf(error) : []
    warnOfUnreadable(file, first ? `${first.text} (line ${first.location?.line})` : `${error}`)
    return noFacts()
  }
}

const unreadable = new Set<string>()

function warnOfUnreadable(file: string, why: string): void {
  if (unreadable.has(file)) return
  unreadable.add(file)
  warnOnce(
    `cannot find out what ${file} needs: ${why}. If it runs on an agent, add what it opens or loads to module_include`,
  )
}

export function pathsOf(all: readonly Reference[], ...kinds: Array<Reference['kind']>): string[] {
  return all.flatMap(({ kind, path }) => (kinds.includes(kind) ? path : []))
}

function certain(kind: Reference['kind'], path: string): Reference {
  return { kind, path, isCertain: true }
}

function uncertain(kind: Reference['kind'], path: string): Reference {
  return { kind, path, isCertain: false }
}

/** Each once, and certain if any reader is. */
function merged(references: readonly Reference[]): Reference[] {
  const all = new Map<string, Reference>()
  for (const each of references) {
    const key = `${each.kind} ${each.path}`
    if (!all.get(key)?.isCertain) all.set(key, each)
  }
  return [...all.values()]
}

/** A file that the code can go without gets only a warning. */
function pathsIn({ paths }: CodeFacts, file: string): Reference[] {
  return paths.flatMap(({ path: given, use, timing }) => {
    const isSpecifier = use === 'load' || use === 'resolve'
    const path = (isSpecifier && fileOf(relative(dirname(file), given), file, false)) || given
    if (path === file || !isFile(path) || !isInProjectOf(file, path)) return []
    if (use === 'text' || timing === 'optional') return uncertain('name', path)
    return certain(use === 'load' ? 'module' : 'data', path)
  })
}

/** Most functions of a package are never called. */
export function requiresIn({ requires }: CodeFacts, isInPackage: boolean): Reference[] {
  return requires
    .filter(({ specifier }) => !isBuiltin(specifier))
    .map(({ specifier, timing }) => ({
      kind: 'require',
      path: specifier,
      isCertain: timing === 'always' || (timing === 'deferred' && !isInPackage),
    }))
}

/** A file that starts code means the code that it names. */
function asStarted(reference: Reference, { called }: CodeFacts): Reference {
  const { kind, path } = reference
  if (kind !== 'data' || !CODE.test(path) || !STARTERS.some((name) => called.has(name)))
    return reference
  const isWorker = called.has('Worker') && ['.js', '.mjs', '.ts', '.mts'].includes(extname(path))
  return { ...reference, kind: isWorker ? 'worker' : 'module' }
}

function guessesIn(facts: CodeFacts, file: string): Reference[] {
  const { place, names, inWorkingDirectory, computed } = facts
  const folder = dirname(file)
  // A constant for the project's root is often one folder above the code.
  const folders = place.has('left upward') ? [folder, dirname(folder)] : [folder]
  const beside = (place.has('joined to a variable') ? readdirSync(folder) : [])
    .map((name) => join(folder, name))
    .filter((path) => !FOR_TOOLS.test(path) && !CODE.test(path) && isFile(path))
  const inSandbox = [...inWorkingDirectory]
    .map((path) => normalize(`${path}/`).slice(0, -1))
    .filter((path) => !['.', '..'].includes(path.split('/')[0]!) && existsSync(resolve(path)))
  return [
    ...(place.has('read') ? folders : []).map((path) => uncertain('folder', path)),
    ...[...names].map((name) => uncertain('name', join('.', name))),
    ...beside.map((path) => uncertain('name', path)),
    ...inSandbox.map((path) => uncertain('sandbox', path)),
    ...(computed.has('other') ? [uncertain('computed', file)] : []),
  ]
}

/** Those that a template may include. */
function templatesBeside(path: string): string[] {
  if (!TEMPLATE.test(path) || !INCLUDES_TEMPLATE.test(readFileSync(path, 'utf8'))) return []
  return filesIn(dirname(path)).filter((each) => extname(each) === extname(path))
}

/** @param withFolders whether a folder or a pattern stands for all its files */
async function traced(file: string, withFolders: boolean, settings?: Settings) {
  const loads: Reference[] = []
  const { reasons } = await runTracer(file, {
    depth: 1,
    analysis: { emitGlobs: withFolders },
    // Files that are sent as they are keep the paths by which code names them.
    readlink: async () => null,
    // `readFacts` warns of a file that does not compile.
    readFile: async (path) => (isFile(path) ? compiled(path, settings).catch(() => '') : null),
    // nft would search a whole system folder that the code names.
    ignore: (path) => path.includes('*') && !isInProjectOf(file, `/${path}`),
    async resolve(specifier, _importer, _job, isRequired) {
      if (!isBuiltin(specifier)) loads.push(certain(isRequired ? 'require' : 'import', specifier))
      return []
    },
  })
  const files = [...reasons]
    .filter(([, { type }]) => type.includes('asset') || type.includes('dependency'))
    .map(([path]) => `/${path}`)
    .filter((path) => path !== file && isInProjectOf(file, path))
  return [...files.sort().map((path) => certain('data', path)), ...loads]
}

/** Only `plan` and `apply` pay for loading it. */
export function nft(): typeof import('@vercel/nft') {
  return createRequire(installedFile('src/modules/shared-packages'))('@vercel/nft')
}

export async function runTracer(
  file: string,
  options: NodeFileTraceOptions,
): Promise<NodeFileTraceResult> {
  const result = await nft().nodeFileTrace([file], {
    base: '/',
    // A task runs in its sandbox, so a path in the working directory names none of the project's files.
    processCwd: '/dev/null',
    mixedModules: true,
    moduleSyncCatchall: true,
    fileIOConcurrency: 64,
    ...options,
  })
  for (const { message } of result.warnings) {
    // nft skips such a file, and says so only in these words.
    const [, parsed, analyzed, why = ''] =
      /^Failed to (?:parse (.+) as module|analyze (.+)):\n(.*)/.exec(message) ?? []
    const path = parsed ?? analyzed ?? ''
    if (CODE.test(path)) warnOfUnreadable(path, why)
  }
  return result
}

/** Agents have their own /etc and home. A project reaches up to its outermost folder with one of these, but never includes a home. */
export function isInProjectOf(file: string, path: string): boolean {
  const markers = ['package.json', 'node_modules', 'tsconfig.json', '.git']
  const home = homedir()
  let project = dirname(file)
  for (let folder = project; folder !== '/' && folder !== home; folder = dirname(folder))
    if (markers.some((name) => existsSync(join(folder, name)))) project = folder
  const isHidden = project === home && path.startsWith(`${home}/.`)
  return path.includes('/node_modules/') || (path.startsWith(`${project}/`) && !isHidden)
}
