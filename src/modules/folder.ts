/** What agents get for a module that is a folder. */
import { existsSync, readdirSync, realpathSync } from 'node:fs'
import { join } from 'node:path'
import { warnOnce } from '../base/input/warn-once.ts'
import {
  type Dependencies,
  installedDependencies,
  isProvided,
  layOut,
  packagesIn,
} from './layout.ts'
import type { Fits, ModuleFiles } from './module-files.ts'
import { tsconfigOf } from './tsconfig.ts'
import { isFile } from './typescript.ts'

/** The whole folder if it fits. Otherwise only the dependencies of its package.json go with its own files. */
export function folderFiles(folder: string, fits: Fits): ModuleFiles {
  const project = realpathSync(folder)
  warnOfOuterTsconfig(project)
  const modules = join(project, 'node_modules')
  const installed = existsSync(modules) ? packagesIn(modules) : []
  const whole = copiesLosePackages(installed, modules)
    ? withPackages(
        project,
        installed.filter(([name]) => !isProvided(name, modules)),
      )
    : new Map([['', folder]])
  const sources = fits(whole) ? whole : withPackages(project, installedDependencies(project))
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

function withPackages(project: string, packages: Dependencies): Map<string, string> {
  const places = layOut([['/', project]], (folder) =>
    folder === project ? packages : installedDependencies(folder),
  )
  return new Map(
    [...places].flatMap(([path, folder]) =>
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
