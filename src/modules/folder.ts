/** The part of a project's folder that runs: its own files and its dependencies, without the packages that agents provide. */
import { readdirSync, realpathSync } from 'node:fs'
import { join } from 'node:path'
import type { ModuleFiles } from './files.ts'
import { findPackage, packageAt, packageFolders } from './packages.ts'
import { replacement } from './shared-packages.ts'

/** Far more than a service can send. A cycle of conflicting versions would nest for ever. */
const PACKAGES_MAX = 2000

/** Lays the packages out as npm does, because the links of pnpm cannot be sent. */
export function runningPart(project: string): ModuleFiles {
  const sources = new Map<string, string>()
  /** Local folders, by their paths in the module. */
  const folders = new Map([['/', realpathSync(project)]])
  for (const [path, folder] of folders) {
    if (folders.size > PACKAGES_MAX) throw new Error(`${project} has too many packages`)
    for (const name of readdirSync(folder))
      if (name !== 'node_modules' && name !== '.git')
        sources.set(join(path, name).slice(1), join(folder, name))
    for (const [name, needed] of dependenciesOf(folder)) {
      const visible = packageFolders(join(path, 'package.json'))
        .map((each) => folders.get(join(each, name)))
        .find((each) => each !== undefined)
      if (visible !== needed)
        folders.set(join(visible === undefined ? '/' : path, 'node_modules', name), needed)
    }
  }
  return { main: '', sources }
}

function dependenciesOf(folder: string): Array<[name: string, folder: string]> {
  const { dependencies, optionalDependencies, peerDependencies } = packageAt(folder) ?? {}
  const importer = join(folder, 'package.json')
  return Object.keys({ ...dependencies, ...optionalDependencies, ...peerDependencies })
    .filter((name) => replacement(name, importer) === undefined)
    .flatMap((name) => {
      const found = findPackage(name, importer)
      return found === undefined ? [] : [[name, realpathSync(found.folder)]]
    })
}
