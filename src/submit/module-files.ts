/** Finds the local files that make up a module: itself, and all that it imports by a relative path. */
import { readFileSync, statSync } from 'node:fs'
import { createRequire, isBuiltin } from 'node:module'
import { dirname, relative, resolve, sep } from 'node:path'
import { sourceFor, TYPESCRIPT } from '../input/typescript.ts'
import { withoutComments } from './script-comments.ts'

export interface ModuleFiles {
  /** The lowest folder that contains all of them. */
  readonly root: string
  /** Below the root, like the others. Empty for a folder. */
  readonly main: string
  /** Undefined: the whole folder. */
  readonly paths: readonly string[] | undefined
}

/** It also matches in a text, which may be the code of a worker. */
const RELATIVE = /\b(?:from|import|require|URL)\s*\(?\s*(['"`])(\.{1,2}\/[^'"`\n]+)\1/g
/** Only statements, because a match refuses the module. */
const PACKAGE =
  /^(?:import|export)\b(?!\s+type\b)(?:[\w\s{},*$]*\bfrom)?\s*['"]([^.'"\n][^'"\n]*)['"]/gm
/** The command that hosts a module provides these. */
const PROVIDED = /^(?:meseta|xstate|typebox)(?:\/|$)/
const CODE = /\.[cm]?[jt]s$/

/** @throws Error if the module is missing, or needs a package that agents do not have */
export function moduleFiles(path: string): ModuleFiles {
  const stats = statSync(path, { throwIfNoEntry: false })
  if (stats === undefined) throw new Error(`${path} does not exist`)
  if (stats.isDirectory()) return { root: path, main: '', paths: undefined }
  const files = new Set([path])
  for (const file of files) {
    const text = CODE.test(file) ? withoutComments(readFileSync(file, 'utf8')) : ''
    for (const [, , specifier = ''] of text.matchAll(RELATIVE)) {
      const found = fileOf(specifier, file)
      if (found !== undefined) files.add(found)
    }
    for (const [, name = ''] of text.matchAll(PACKAGE)) {
      if (!isBuiltin(name) && !PROVIDED.test(name))
        throw new Error(
          `${file} imports ${name}, which agents do not have: bundle the module, or name a folder with its index.mjs and node_modules`,
        )
    }
  }
  let root = dirname(path)
  const isOutside = (file: string) => relative(root, file).startsWith(`..${sep}`)
  while ([...files].some(isOutside)) root = dirname(root)
  return { root, main: relative(root, path), paths: [...files].map((file) => relative(root, file)) }
}

/** As `require` finds it, which also covers the exact paths of `import`. */
function fileOf(specifier: string, importer: string): string | undefined {
  const exact = resolve(dirname(importer), specifier)
  try {
    if (statSync(exact, { throwIfNoEntry: false })?.isFile()) return exact
    return createRequire(importer).resolve(exact)
  } catch {
    return TYPESCRIPT.test(importer) ? sourceFor(exact) : undefined
  }
}
