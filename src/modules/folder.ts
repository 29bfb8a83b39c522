/** What agents get for a module that is a folder. */
import { existsSync, readdirSync, realpathSync, statSync } from 'node:fs'
import { isAbsolute, join, relative } from 'node:path'
import { warnOnce } from '../base/input/warn-once.ts'
import { shown } from './doubts.ts'
import {
  type Dependencies,
  installedDependencies,
  isProvided,
  layOut,
  packagesIn,
} from './layout.ts'
import type { Fits, ModuleFiles } from './module-files.ts'
import { PRIVATE_REMEDY, withheldFiles } from './private-files.ts'
import { tsconfigOf } from './tsconfig.ts'
import { isFile } from './typescript.ts'

interface FolderDocument {
  /** The private files in the folder that are sent all the same. */
  readonly include: readonly string[]
  readonly fits: Fits
  /** The text continues a sentence about the service or job. */
  warn(text: string): void
}

/**
 * The whole folder if it fits. Otherwise only the dependencies of its package.json go with its own files. Private files
 * and the repository stay behind.
 * @throws Error if `include` names anything outside the folder
 */
export function folderFiles(folder: string, { include, fits, warn }: FolderDocument): ModuleFiles {
  const project = realpathSync(folder)
  const isInside = (path: string) =>
    isAbsolute(path) && existsSync(path) && realpathSync(path).startsWith(`${project}/`)
  if (!include.every(isInside))
    throw new Error(
      'a folder is sent whole, so module_include can only name private files in it. For other files and packages, name its entry file as the module',
    )
  warnOfOuterTsconfig(project)
  const own = pathsBelow(project)
  const index = own.find((path) => /^index\.m?[jt]s$/.test(relative(project, path))) ?? project
  const withheld = withheldFiles(own.filter(isFile), index, include)
  for (const [why, group] of Map.groupBy(withheld, ([, each]) => each)) {
    const more = group.length > 1 ? ` and ${group.length - 1} more like it` : ''
    warn(`does not get ${shown(group[0]![0])}${more}: it ${why}${PRIVATE_REMEDY}`)
  }
  const ownSources = own.flatMap((path) =>
    withheld.has(path) ? [] : [[relative(project, path), path] as const],
  )
  const withPackages = (packages: Dependencies) =>
    new Map([...ownSources, ...packageSources(project, packages)])
  const modules = join(project, 'node_modules')
  const installed = existsSync(modules) ? packagesIn(modules) : []
  const whole = copiesLosePackages(installed, modules)
    ? withPackages(installed.filter(([name]) => !isProvided(name, modules)))
    : new Map([...ownSources, ...(existsSync(modules) ? [['node_modules', modules] as const] : [])])
  const sources = fits(whole) ? whole : withPackages(installedDependencies(project))
  return { main: '', root: project, sources, origins: new Map(), inlined: [] }
}

/** A link is sent as a copy. Node looks for the dependencies of a link beside its target, but those of a copy beside the copy. */
function copiesLosePackages(installed: Dependencies, modules: string): boolean {
  const beside = new Map(installed)
  return [...beside]
    .filter(([name, folder]) => folder !== join(modules, name) && !isProvided(name, modules))
    .some(([, folder]) =>
      [...installedDependencies(folder)].some(
        ([name, needed]) =>
          beside.get(name) !== needed && needed !== join(folder, 'node_modules', name),
      ),
    )
}

/** The files and empty folders of the project itself. Links are followed, unless they lead to a folder above them. */
function pathsBelow(folder: string, above: readonly string[] = []): string[] {
  const real = realpathSync(folder)
  if (above.includes(real)) throw new Error(`${folder} is a link to a folder above it`)
  const names = readdirSync(folder).filter(
    (name) => name !== '.git' && (name !== 'node_modules' || above.length > 0),
  )
  if (readdirSync(folder).length === 0) return [folder]
  return names.sort().flatMap((name) => {
    const path = join(folder, name)
    const isOwnFolder =
      name !== 'node_modules' && statSync(path, { throwIfNoEntry: false })?.isDirectory()
    return isOwnFolder ? pathsBelow(path, [...above, real]) : path
  })
}

function packageSources(project: string, packages: Dependencies): Map<string, string> {
  const places = layOut([['/', project]], (folder) =>
    folder === project ? packages : installedDependencies(folder),
  )
  return new Map(
    [...places]
      .filter(([path]) => path !== '/')
      .flatMap(([path, folder]) =>
        readdirSync(folder)
          .filter((name) => name !== 'node_modules' && name !== '.git')
          .map((name) => [join(path, name).slice(1), join(folder, name)] as const),
      ),
  )
}

/** The agent compiles the folder, with only the settings that are in it. */
function warnOfOuterTsconfig(project: string): void {
  const index = ['index.ts', 'index.mts'].map((name) => join(project, name)).find(isFile)
  const path = index === undefined ? undefined : tsconfigOf(index)?.path
  if (path === undefined || path === join(project, 'tsconfig.json')) return
  const text = `${path} is outside the module's folder, so it has no effect on agents. Name ${index} as the module`
  warnOnce(text)
}
