/** The warnings about what the user's own code may use, and does not get. */
import { existsSync, statSync } from 'node:fs'
import { basename, dirname, isAbsolute, join, posix, relative, resolve } from 'node:path'
import { commonFolder } from './assembly.ts'
import { fileOf } from './named-files.ts'
import { filesIn, findPackage, packageName } from './packages.ts'
import { pathsOf, type Reference } from './references.ts'
import { CODE, isFile } from './typescript.ts'

/** What a service or job has on an agent. */
export interface Supply {
  /** Whether it is among the module's files, or the document puts it there. */
  hasFile(path: string): boolean
  /** Whether the code of this file runs, also from a bundle. */
  runs(path: string): boolean
  hasPackage(name: string): boolean
  /** The path is relative to the module's folder. */
  provides(path: string): boolean
  readonly hasIncludes: boolean
}

const NAMED_MAX = 10

/**
 * Each continues a sentence about the service or job.
 * @param byFile the references of each of the user's files
 */
export function doubtsOf(
  byFile: ReadonlyMap<string, readonly Reference[]>,
  supply: Supply,
): string[] {
  const likely = likelyFiles(byFile).filter((path) => !supply.hasFile(path) && !supply.runs(path))
  const more = likely.length > NAMED_MAX ? ` and ${likely.length - NAMED_MAX} more` : ''
  const ofLikely = `does not get ${likely.slice(0, NAMED_MAX).map(shown).join(', ')}${more}, which its code may open. If so, add them to module_include`
  return [
    ...(likely.length > 0 ? [ofLikely] : []),
    ...[...byFile].flatMap(([file, references]) => doubtsOfFile(file, references, supply)),
  ]
}

function doubtsOfFile(file: string, references: readonly Reference[], supply: Supply): string[] {
  const guesses = references.filter(({ isCertain }) => !isCertain)
  const matched = [
    ...pathsOf(guesses, 'data'),
    ...pathsOf(guesses, 'module').filter((path) => !supply.runs(path)),
  ]
  // One warning for each folder beside the file, or beside a folder above it.
  const branchOf = (path: string) =>
    relative(dirname(file), path).replace(/^((?:\.\.\/)*[^/]+).*/, '$1')
  const left = matched.filter((path) => !supply.hasFile(path))
  const folders = [...Map.groupBy(left, branchOf).values()].map((paths) =>
    shown(commonFolder(paths)),
  )
  const packages = pathsOf(guesses, 'require')
    .filter((specifier) => !specifier.startsWith('.') && findPackage(specifier, file))
    .map(packageName)
    .filter((name) => !supply.hasPackage(name))
  const inSandbox = pathsOf(guesses, 'sandbox').filter(
    (path) => !supply.provides(posix.join('..', path)),
  )
  const isComputed =
    pathsOf(guesses, 'computed').length > 0 && matched.length === 0 && !supply.hasIncludes
  const name = basename(file)
  return [
    ...folders.map(
      (folder) =>
        `does not get the folder ${folder}, which ${name} uses. If it reads those files, add the folder to module_include`,
    ),
    ...packages.map(
      (each) =>
        `does not get the package ${each}, which ${name} tries to load. If it should have it, add "${each}" to module_include`,
    ),
    ...inSandbox.map(
      (path) =>
        `reads ${path} in its working directory, which on an agent is its sandbox. Add it to files`,
    ),
    ...(isComputed
      ? [
          `loads modules by a computed name in ${name}. Add their folder or packages to module_include`,
        ]
      : []),
  ]
}

/** Those that code may open through a path from a parameter, or from a constant of another file. */
function likelyFiles(byFile: ReadonlyMap<string, readonly Reference[]>): string[] {
  const all = [...byFile.values()].flat()
  const names = [...new Set(pathsOf(all, 'name'))]
  const joined = [...new Set(pathsOf(all, 'folder'))]
    .flatMap((folder) => names.flatMap((name) => (isAbsolute(name) ? [] : join(folder, name))))
    .filter((path) => existsSync(path) && !path.endsWith('/node_modules'))
    .flatMap((path) => (statSync(path).isDirectory() ? filesIn(path) : path))
    .filter((path) => !CODE.test(path) && isFile(path))
  const tried = [...byFile].flatMap(([file, references]) =>
    references.flatMap(({ kind, path, isCertain }) =>
      kind === 'require' && !isCertain && path.startsWith('.')
        ? (fileOf(path, file, true) ?? [])
        : [],
    ),
  )
  // These have a warning of their own.
  const traced = new Set(pathsOf(all, 'data', 'module', 'sandbox').map((path) => resolve(path)))
  return [...new Set([...joined, ...tried, ...names.filter(isAbsolute)])].filter(
    (path) => !traced.has(path),
  )
}

export function shown(path: string): string {
  const near = relative('.', path)
  return near.startsWith('..') ? path : `./${near}`
}
