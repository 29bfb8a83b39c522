/** Asks `@vercel/nft` which files and modules code uses at run time. It evaluates constant paths, and runs none of the code. */
import { existsSync, readFileSync, realpathSync } from 'node:fs'
import { createRequire, isBuiltin } from 'node:module'
import { homedir } from 'node:os'
import { basename, dirname, join } from 'node:path'
import type { NodeFileTraceOptions } from '@vercel/nft'
import { installedFile } from '../installed.ts'
import { isProvided } from './layout.ts'
import { findPackage, isNative, packageName } from './packages.ts'
import { ANY_TYPESCRIPT, CODE, esbuild, isFile, loaderOf } from './typescript.ts'

export interface Load {
  /** An absolute path if a pattern has matched it. */
  readonly specifier: string
  readonly isRequired: boolean
}

export interface References {
  /** What the code opens or starts by its path. */
  readonly files: readonly string[]
  readonly loads: readonly Load[]
}

/** An import of a package in another package, or in the user's own code. */
export interface Link {
  readonly importer: string
  readonly name: string
  readonly folder: string
}

export interface Trace {
  readonly files: readonly string[]
  readonly links: readonly Link[]
  /** Packages with machine code, which were not followed. */
  readonly addons: readonly string[]
}

const common = {
  base: '/',
  // A task runs in its sandbox, so a path in the working directory names none of the project's files.
  processCwd: '/dev/null',
  mixedModules: true,
  moduleSyncCatchall: true,
  fileIOConcurrency: 64,
} satisfies NodeFileTraceOptions

/** Only `plan` and `apply` pay for loading it. */
function nft(): typeof import('@vercel/nft') {
  return createRequire(installedFile('src/modules/shared-packages'))('@vercel/nft')
}

/** @param withFolders whether a folder or a pattern stands for all its files */
export async function referencesOf(file: string, withFolders: boolean): Promise<References> {
  const loads: Load[] = []
  const { reasons } = await nft().nodeFileTrace([file], {
    ...common,
    depth: 1,
    analysis: { emitGlobs: withFolders },
    // Files that are sent as they are keep the paths by which code names them.
    readlink: async () => null,
    readFile: javaScriptOf,
    // nft would search a whole system folder that the code names.
    ignore: (path) => path.includes('*') && !isInProjectOf(file, `/${path}`),
    async resolve(specifier, _importer, _job, isRequired) {
      if (!isBuiltin(specifier)) loads.push({ specifier, isRequired })
      return []
    },
  })
  const files = [...reasons]
    .filter(([, { type }]) => type.includes('asset') || type.includes('dependency'))
    .map(([path]) => `/${path}`)
    .filter((path) => path !== file && isInProjectOf(file, path))
  return { files: files.sort(), loads }
}

/** All that Node reads from packages if `importer` loads these modules. */
export async function traceLoads(importer: string, loads: readonly Load[]): Promise<Trace> {
  const [links, addons] = [[] as Link[], new Set<string>()]
  // The tracer gets a file beside the importer that has nothing but these imports.
  const start = join(dirname(importer), `${basename(importer)}.loads.mjs`)
  const code = loads.map(
    ({ specifier, isRequired }) =>
      `${isRequired ? 'require' : 'import'}(${JSON.stringify(specifier)})`,
  )
  const { fileList } = await nft().nodeFileTrace([start], {
    ...common,
    readFile: async (path) => (path === start ? code.join('\n') : javaScriptOf(path)),
    ignore: (path) => !isInProjectOf(importer, `/${path}`),
    async resolve(specifier, parent, job, isRequired) {
      if (isBuiltin(specifier) || isProvided(specifier, parent)) return []
      const name = packageName(specifier)
      const installed = /^[./#]/.test(specifier) ? undefined : findPackage(name, parent)
      if (installed !== undefined && isNative(installed)) {
        addons.add(name)
        return []
      }
      if (installed !== undefined)
        links.push({ importer: parent, name, folder: realpathSync(installed.folder) })
      return nft().resolve(specifier, parent, job, isRequired)
    },
  })
  const files = [...fileList].map((path) => `/${path}`).filter(isFile)
  // The tracer works on many files at once, but the same project must give the same layout.
  const keyOf = ({ importer, name }: Link) => `${importer}\0${name}`
  links.sort((a, b) => (keyOf(a) < keyOf(b) ? -1 : 1))
  return {
    files: files.map((path) => realpathSync(path)).sort(),
    links,
    addons: [...addons].sort(),
  }
}

/** Agents have their own /etc and home. A project reaches up to its outermost folder with one of these, but never includes a home. */
function isInProjectOf(file: string, path: string): boolean {
  const markers = ['package.json', 'node_modules', 'tsconfig.json', '.git']
  const home = homedir()
  let project = dirname(file)
  for (let folder = project; folder !== '/' && folder !== home; folder = dirname(folder))
    if (markers.some((name) => existsSync(join(folder, name)))) project = folder
  const isHidden = project === home && path.startsWith(`${home}/.`)
  return path.includes('/node_modules/') || (path.startsWith(`${project}/`) && !isHidden)
}

/** The tracer reads neither types nor JSX. Null if there is no such file. */
async function javaScriptOf(path: string): Promise<string | null> {
  if (!isFile(path)) return null
  const text = readFileSync(path, 'utf8')
  if (!CODE.test(path) || !(ANY_TYPESCRIPT.test(path) || path.endsWith('x'))) return text
  const options = { loader: loaderOf(path), target: 'es2022', logLevel: 'silent' } as const
  // A syntax error is reported where the file is compiled.
  return esbuild()
    .transform(text, options)
    .then(
      ({ code }) => code,
      () => '',
    )
}
