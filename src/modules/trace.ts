/** Follows the loads of packages with `@vercel/nft`, to find all their files that Node reads. */
import { realpathSync } from 'node:fs'
import { isBuiltin } from 'node:module'
import { basename, dirname, join } from 'node:path'
import { compiled } from './compiled.ts'
import { isProvided } from './layout.ts'
import { findPackage, isNative, packageName } from './packages.ts'
import {
  isInProjectOf,
  nft,
  type Reference,
  readFacts,
  requiresIn,
  runTracer,
} from './references.ts'
import { CODE, isFile } from './typescript.ts'

/** Its kind is `require` or `import`. */
export type Load = Pick<Reference, 'kind' | 'path'>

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

/** All that Node reads from packages if `importer` loads these modules. */
export async function traceLoads(importer: string, loads: readonly Load[]): Promise<Trace> {
  const links = [] as Link[]
  const addons = new Set<string>()
  // The tracer gets a file beside the importer that has nothing but these imports.
  const start = join(dirname(importer), `${basename(importer)}.loads.mjs`)
  const { fileList } = await runTracer(start, {
    readFile: async (path) => (path === start ? codeFor(loads) : codeToTrace(path)),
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

function codeFor(loads: readonly Load[]): string {
  return loads.map(({ kind, path }) => `\n;${kind}(${JSON.stringify(path)})`).join('')
}

/** With the loads through `createRequire` in a form that nft knows. Null if there is no such file. */
async function codeToTrace(path: string): Promise<string | null> {
  if (!isFile(path)) return null
  const code = await compiled(path).catch(() => undefined)
  if (!CODE.test(path) || code?.includes('createRequire') === false) return code ?? ''
  // It also warns of a file that does not compile.
  const requires = requiresIn(await readFacts(path), true).filter(({ isCertain }) => isCertain)
  return (code ?? '') + codeFor(requires)
}
