/**
 * A user's module shares some packages with the command that hosts it: Meseta itself, XState, whose actors the
 * runtime drives, and TypeBox, whose formats it checks. Imports of these lead to the command's copy. So the module
 * needs no project, and the process has one instance of each. The same hooks compile its TypeScript.
 */
import { readFileSync } from 'node:fs'
import Module, { type LoadHookSync, type ResolveHookSync, registerHooks } from 'node:module'
import { fileURLToPath, pathToFileURL } from 'node:url'
import manifest from '../../package.json' with { type: 'json' }
import { installedFile } from '../installed.ts'
import { importedUrl, wrapperOf } from './default-import.ts'
import { findPackage, packageFolders } from './packages.ts'
import { compile, isEsModule, sourceFor, TYPESCRIPT } from './typescript.ts'

export const SHARED = /^(meseta|xstate|typebox)(\/.*)?$/
const ownFile = installedFile('src/modules/shared-packages')
const ownUrl = pathToFileURL(ownFile).href

/** The user has chosen a compiler, which may know more of the project. */
export const hasCompiler = /(?:^|[\s=/])(?:tsx|ts-node)(?:$|[\s/])/.test(
  [...process.execArgv, process.env.NODE_OPTIONS].join(' '),
)

/** The `code` of the error for a project that needs a later release of Meseta. */
export const NEWER_MESETA = 'NEWER_MESETA'

/** Node's private loader of CommonJS. */
interface Loader {
  _resolveFilename(request: string, parent?: { filename?: string }, ...rest: unknown[]): string
}

/** JavaScript that is ready, by the URL that it stands for. */
type Compiled = ReadonlyMap<string, string | undefined>

const compiled = new Map<string, string | undefined>()
/** The JavaScript of the TypeScript files that run one by one, by their URLs. */
const loaded = new Map<string, string>()
let isShared = false

/**
 * Applies to all later imports of this process.
 * @param typeScript given if the module is TypeScript
 */
export function sharePackages(typeScript?: Compiled): void {
  if (isShared && typeScript === undefined) return
  for (const [url, code] of typeScript ?? []) compiled.set(url, code)
  // A hook for `load` changes how Node loads CommonJS, so other modules go without it.
  registerHooks({ resolve, ...(typeScript && { load }) })
  if (isShared) return
  isShared = true
  // A hook cannot change where `require` looks.
  const loader = Module as unknown as Loader
  const resolveFilename = loader._resolveFilename.bind(loader)
  const own = Object.assign(new Module(ownFile), {
    filename: ownFile,
    paths: packageFolders(ownFile),
  })
  loader._resolveFilename = (request, parent, ...rest) => {
    const replaced = parent?.filename ? replacement(request, parent.filename) : undefined
    return resolveFilename(replaced ?? request, replaced === undefined ? parent : own, ...rest)
  }
}

/** Node's hook for `import`. */
const resolve: ResolveHookSync = (specifier, context, next) => {
  const { parentURL = '' } = context
  const isInTypeScript = /^file:.*\.m?ts(?:$|\?)/.test(parentURL)
  if (isInTypeScript && /^\.\.?\//.test(specifier)) {
    const source = sourceFor(fileURLToPath(new URL(specifier, parentURL)))
    if (source !== undefined) return next(pathToFileURL(source).href, context)
  }
  const isCandidate = parentURL.startsWith('file:') && SHARED.test(specifier)
  const replaced = isCandidate ? replacement(specifier, fileURLToPath(parentURL)) : undefined
  if (replaced === undefined) {
    const resolved = next(specifier, context)
    const code = loaded.get(parentURL)
    if (code === undefined || context.conditions?.includes('require')) return resolved
    return {
      ...resolved,
      url: importedUrl(resolved.url, specifier, fileURLToPath(parentURL), code),
    }
  }
  if (SHARED.test(replaced)) return next(replaced, { ...context, parentURL: ownUrl })
  return { url: pathToFileURL(replaced).href, shortCircuit: true }
}

/** Node's hook for the files of `import`. */
const load: LoadHookSync = (url, context, next) => {
  const path = url.startsWith('file:') ? fileURLToPath(url) : ''
  const ready = compiled.get(url)
  compiled.delete(url)
  const generated = url.endsWith('?bundle') ? ready : wrapperOf(url)
  if (generated !== undefined) return { format: 'module', source: generated, shortCircuit: true }
  if (!TYPESCRIPT.test(path) || hasCompiler) return next(url, context)
  const source = readFileSync(path, 'utf8')
  if (!isEsModule(source)) return next(url, context)
  const code = ready ?? compile(source, path)
  loaded.set(url, code)
  return { format: 'module', source: code, shortCircuit: true }
}

/**
 * What the command would import instead: a path, or the name of a package. Undefined if the import stays as it is.
 * @throws Error NEWER_MESETA
 */
export function replacement(specifier: string, importer: string): string | undefined {
  const [, name, subpath = ''] = SHARED.exec(specifier) ?? []
  if (name === undefined) return undefined
  const theirs = findPackage(name, importer)
  if (name !== manifest.name) {
    const ours = findPackage(name, ownFile)?.version ?? ''
    // Another major version, or a later one, may have functions that the command's lacks.
    const isCovered =
      theirs === undefined ||
      (Number.parseInt(theirs.version, 10) === Number.parseInt(ours, 10) &&
        !isLater(theirs.version, ours))
    return isCovered ? specifier : undefined
  }
  if (theirs !== undefined && isLater(theirs.version, manifest.version)) {
    const message = `${importer} uses Meseta ${theirs.version} from ${theirs.folder}, but this command is the older ${manifest.version}`
    throw Object.assign(new Error(message), { code: NEWER_MESETA })
  }
  const entries: Record<string, string | { default: string }> = manifest.exports
  const entry = entries[`.${subpath}`]
  if (typeof entry !== 'object') return specifier
  return installedFile(entry.default.replace(/^\.\/dist\/(.*)\.js$/, '$1'))
}

/** Patch releases add nothing, so only the first two numbers count. */
function isLater(version: string, than: string): boolean {
  const [[major = 0, minor = 0] = [], [otherMajor = 0, otherMinor = 0] = []] = [version, than].map(
    (each) => each.split('.').map(Number),
  )
  return major === otherMajor ? minor > otherMinor : major > otherMajor
}
