/** Gives each file of a program, and of the packages that it needs, its path in the module. */
import { dirname, join, relative } from 'node:path'
import { layOut } from './layout.ts'
import type { ModuleFiles, Source } from './module-files.ts'
import type { Need } from './package-needs.ts'
import { packageOf } from './packages.ts'
import type { Program } from './program.ts'
import { tsconfigOf } from './tsconfig.ts'

export interface Assembly extends ModuleFiles {
  /** Local folders of packages, by their paths below `/`, which is the module's own folder. */
  readonly places: ReadonlyMap<string, string>
  /** The same for packages in the bundle that cannot keep their place, by their local folders. */
  readonly moved: ReadonlyMap<string, string>
}

/**
 * Packages never move the module's folder upward, because code may reach the document's other `files` through `..`.
 * @param main the local path of the file to start
 */
export function assemble(program: Program, main: string, needs: readonly Need[]): Assembly {
  const root = commonFolder([main, ...program.sources.keys()])
  const sources = new Map<string, Source>(
    [...program.sources].map(([path, source]) => [relative(root, path), source]),
  )
  const links = needs.flatMap((need) => need.links)
  const homes = needs.flatMap(({ home }) => home ?? [])
  const folders = [...new Set([...homes, ...links.map(({ folder }) => folder)])]
  const ownerOf = (path: string) =>
    packageOf(path)?.folder ?? folders.find((folder) => path.startsWith(`${folder}/`)) ?? root
  const linksFrom = Map.groupBy(links, ({ importer }) => ownerOf(importer))
  // A computed `require` in a bundle starts its search in the bundle's folder.
  const fromRoot = [...(linksFrom.get(root) ?? []), ...needs.flatMap(({ shared = [] }) => shared)]
  const moved = new Map(
    homes
      .filter((home) => !home.startsWith(`${root}/`))
      .map((home, index) => [
        home,
        `/node_modules/.bundled/${index}${home.slice(home.lastIndexOf('/node_modules/'))}`,
      ]),
  )
  const given = homes.map((home) => [moved.get(home) ?? home.slice(root.length), home] as const)
  const places = layOut([['/', root], ...given], (folder) =>
    (folder === root ? fromRoot : (linksFrom.get(folder) ?? [])).map(
      ({ name, folder }) => [name, folder] as const,
    ),
  )
  const filesOf = Map.groupBy(
    needs.flatMap(({ files }) => files),
    ownerOf,
  )
  for (const [place, folder] of places) {
    if (place === '/') continue
    for (const file of filesOf.get(folder) ?? []) {
      const path = join(place, relative(folder, file)).slice(1)
      if (!sources.has(path)) sources.set(path, file)
    }
  }
  const origins = new Map<string, string>()
  for (const [path, text, from] of tsconfigsFor(program, root)) {
    if (sources.has(path)) continue
    sources.set(path, Buffer.from(text))
    origins.set(path, `the settings of ${from} that change what the code does`)
  }
  const inlined = [...program.running].flatMap(([path, { isBundled }]) => (isBundled ? path : []))
  return { main: relative(root, main), root, sources, origins, inlined, places, moved }
}

/** Agents compile the files that are sent as they are. They get the settings only if those make a difference. */
function tsconfigsFor(
  { running }: Program,
  root: string,
): Array<[path: string, text: string, from: string]> {
  const compiled = [...running].flatMap(([path, { settings }]) => {
    const from = tsconfigOf(path)?.path
    return settings === undefined || from === undefined ? [] : { path, settings, from }
  })
  if (![...running.values()].some(({ needsSettings }) => needsSettings)) return []
  return compiled
    .sort((a, b) => b.from.length - a.from.length)
    .map(({ settings, from }) => [
      from.startsWith(`${root}/`) ? relative(root, from) : 'tsconfig.json',
      `${JSON.stringify({ compilerOptions: settings }, undefined, 2)}\n`,
      from,
    ])
}

/** The deepest folder that contains all these paths. */
export function commonFolder([first = '/', ...others]: readonly string[]): string {
  let folder = dirname(first)
  while (folder !== '/' && others.some((path) => !path.startsWith(`${folder}/`)))
    folder = dirname(folder)
  return folder
}
