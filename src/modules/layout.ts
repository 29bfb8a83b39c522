/** Lays packages out as npm does, because the links of pnpm cannot be sent. */
import { readdirSync, realpathSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { findPackage, packageAt, packageFolders } from './packages.ts'
import { replacement } from './shared-packages.ts'

/** Local folders without links, by the names under which code imports them. */
export type Dependencies = Iterable<readonly [name: string, folder: string]>

/** Far more than a service can send. A cycle of conflicting versions would nest for ever. */
const PACKAGES_MAX = 2000

/**
 * Adds places until Node finds each dependency from its importer.
 * @param given local folders by their paths in the module, whose own path is `/`
 */
export function layOut(
  given: Iterable<readonly [path: string, folder: string]>,
  dependenciesOf: (folder: string) => Dependencies,
): Map<string, string> {
  const places = new Map(given)
  for (const [path, folder] of places) {
    if (places.size > PACKAGES_MAX) throw new Error(`${places.get('/')} has too many packages`)
    for (const [name, needed] of dependenciesOf(folder)) {
      const visible = packageFolders(join(path, 'package.json'))
        .map((each) => places.get(join(each, name)))
        .find((each) => each !== undefined)
      if (visible !== needed)
        places.set(join(visible === undefined ? '/' : path, 'node_modules', name), needed)
    }
  }
  return places
}

/** What is installed for a package, without the packages that agents provide. */
export function installedDependencies(folder: string): Dependencies {
  const importer = join(folder, 'package.json')
  const manifest = packageAt(folder)
  // Without a package.json, only the links that pnpm has put beside it tell.
  const store = /^.*\/\.pnpm\/[^/]+\/node_modules(?=\/)/.exec(folder)?.[0]
  if (manifest === undefined && store !== undefined)
    return packagesIn(store).filter(
      ([name, each]) => each !== folder && !isProvided(name, importer),
    )
  const { dependencies, optionalDependencies, peerDependencies } = manifest ?? {}
  return Object.keys({ ...dependencies, ...optionalDependencies, ...peerDependencies })
    .filter((name) => !isProvided(name, importer))
    .flatMap((name) => {
      const found = findPackage(name, importer)
      return found === undefined ? [] : [[name, realpathSync(found.folder)] as const]
    })
}

export function isProvided(name: string, importer: string): boolean {
  return replacement(name, importer) !== undefined
}

/** The packages in a `node_modules`, without links that lead nowhere. */
export function packagesIn(modules: string): Array<readonly [name: string, folder: string]> {
  const namesIn = (folder: string) => readdirSync(folder).filter((name) => !name.startsWith('.'))
  return namesIn(modules)
    .map((name) => join(modules, name))
    .flatMap((path) =>
      basename(path).startsWith('@') ? namesIn(path).map((name) => join(path, name)) : path,
    )
    .flatMap((path) => {
      const name = dirname(path) === modules ? basename(path) : path.slice(modules.length + 1)
      try {
        return [[name, realpathSync(path)] as const]
      } catch {
        return []
      }
    })
}
