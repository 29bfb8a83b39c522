/** What the user's own code needs at run time, beyond its imports. */
import { existsSync, readFileSync } from 'node:fs'
import { dirname, extname, isAbsolute, normalize, resolve } from 'node:path'
import { fileOf, filesBeside } from './named-files.ts'
import { filesIn, hasComputedLoad, type Need, traceFrom } from './package-needs.ts'
import { packageName } from './packages.ts'
import type { Program } from './program.ts'
import { SHARED } from './shared-packages.ts'
import { referencesOf } from './trace.ts'
import { computedSources } from './tsc-idioms.ts'
import { ANY_TYPESCRIPT, CODE, isFile } from './typescript.ts'

export interface OwnNeeds {
  /** Files that it opens by a constant path. */
  readonly data: readonly string[]
  /** Files that it loads in a way that the bundler does not follow. */
  readonly modules: readonly string[]
  readonly workers: readonly string[]
  readonly packages: readonly Need[]
  /** The files of folders and patterns. They may be what the program has written on this machine. */
  readonly matched: readonly string[]
  /** Relative paths that exist in the working directory. */
  readonly inWorkingDirectory: readonly string[]
  readonly loadsByName: boolean
}

/** Other code has nothing but its imports, and tracing takes time. */
const MAY_LOAD =
  /\bimport\s*[.(]|__dirname|__filename|[rR]equire\b|\b(?:transport|view engine|register)\b/
const TEMPLATE = /\.(?:ejs|eta|hbs|handlebars|liquid|mustache|njk|pug|proto)$/
const INCLUDES_TEMPLATE = /\b(?:include|extends|import|layout)\b|\{\{>/
const STARTS_CODE = /\b(?:Worker|fork|Piscina|Tinypool|pool)\(/
const STARTS_WORKER = /\bnew (?:\w+\.)?Worker\(/
const STARTS_ITSELF =
  /\bWorker\(\s*(?:new URL\(|fileURLToPath\()?\s*(?:__filename|import\.meta\.(?:url|filename))\b/
const WORKER_FILE = /\.m?[jt]s$/
const RELATIVE_READ =
  /(?:\b(?:read(?:File|dir)(?:Sync)?|createReadStream|renderFile|express\.static)\(|\bprocess\.cwd\(\)\s*,)\s*(['"])(?<path>[^'"/\n][^'"\n]*)\1/g

export async function needsOfOwnFile(file: string, { running }: Program): Promise<OwnNeeds> {
  const text = readFileSync(file, 'utf8')
  const isTraced = MAY_LOAD.test(text) || running.get(file)?.imports.size === 0
  const none = { files: [], loads: [] }
  const { files, loads } = isTraced ? await referencesOf(file, false) : none
  const patterns = isTraced ? await referencesOf(file, true) : none
  // Only the scanner knows that `work.js` means `work.ts`.
  const scanned = (await filesBeside(file)).filter(({ isWorker }) => isWorker)
  const named = [...new Set([...files, ...scanned.map(({ path }) => path)])]
  const started = STARTS_CODE.test(text) ? named.filter((path) => CODE.test(path)) : []
  const workers = STARTS_WORKER.test(text) ? started.filter((path) => WORKER_FILE.test(path)) : []
  const unseen = loads.filter(({ specifier }) => !running.get(file)?.imports.has(specifier))
  const ofPackages = unseen.filter(
    ({ specifier }) => !/^(?:[./#]|\w+:)/.test(specifier) && !SHARED.test(specifier),
  )
  const packages: Need[] = []
  for (const load of ofPackages)
    packages.push({ name: packageName(load.specifier), ...(await traceFrom(file, [load])) })
  const matchedModules = [
    ...patterns.loads.map(({ specifier }) => specifier).filter(isAbsolute),
    ...(ANY_TYPESCRIPT.test(file) ? computedSources(text, file) : []),
  ]
  return {
    data: named.filter((path) => !started.includes(path)),
    modules: [
      ...started.filter((path) => !workers.includes(path)),
      ...unseen.flatMap(({ specifier }) =>
        specifier.startsWith('.') ? (fileOf(specifier, file, true) ?? []) : [],
      ),
    ],
    workers: STARTS_ITSELF.test(text) ? [...workers, file] : workers,
    packages,
    matched: [
      ...patterns.files.filter((path) => !named.includes(path)),
      ...named.flatMap(templatesBeside),
      ...matchedModules.filter((path) => isFile(path) && !running.has(path)),
    ],
    inWorkingDirectory: [...text.matchAll(RELATIVE_READ)]
      .map(({ groups }) => normalize(groups?.path ?? '').replace(/\/$/, ''))
      .filter((path) => !/^\.\.?(?:\/|$)/.test(path) && existsSync(resolve(path))),
    loadsByName: await hasComputedLoad(file, text),
  }
}

/** Those that a template may include. */
function templatesBeside(path: string): string[] {
  if (!TEMPLATE.test(path) || !INCLUDES_TEMPLATE.test(readFileSync(path, 'utf8'))) return []
  return filesIn(dirname(path)).filter((each) => extname(each) === extname(path))
}

/** The deepest folder that contains all these paths. */
export function commonFolder([first = '/', ...others]: readonly string[]): string {
  let folder = dirname(first)
  while (folder !== '/' && others.some((path) => !path.startsWith(`${folder}/`)))
    folder = dirname(folder)
  return folder
}
