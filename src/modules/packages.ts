/** The packages that npm or pnpm has installed in a user's project. */
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'

type Versions = Readonly<Record<string, string>>

/** A folder, and what its package.json says. */
export interface Package {
  readonly folder: string
  readonly version: string
  readonly type?: string
  readonly dependencies?: Versions
  readonly optionalDependencies?: Versions
  readonly peerDependencies?: Versions
  readonly peerDependenciesMeta?: Readonly<Record<string, unknown>>
  readonly devDependencies?: Versions
}

export function packageAt(folder: string): Package | undefined {
  const path = join(folder, 'package.json')
  if (!existsSync(path)) return undefined
  return { version: '', ...JSON.parse(readFileSync(path, 'utf8').trim()), folder }
}

/** The package that Node would find for an import in a file. */
export function findPackage(specifier: string, importer: string): Package | undefined {
  for (const folder of packageFolders(importer)) {
    const found = packageAt(join(folder, packageName(specifier)))
    if (found !== undefined) return found
  }
  return undefined
}

/** The installed package that contains a file. Undefined for the user's own files. */
export function packageOf(path: string): Package | undefined {
  const folder = /^.*\/node_modules\/(?:@[^/]+\/)?[^/]+/.exec(path)?.[0]
  return folder === undefined ? undefined : packageAt(folder)
}

/** The package.json that decides what kind of module a file is. Node reports one that it cannot read. */
export function nearestPackage(path: string): Package | undefined {
  const folder = dirname(path)
  if (folder === path) return undefined
  try {
    return packageAt(folder) ?? nearestPackage(folder)
  } catch {
    return undefined
  }
}

export function packageName(specifier: string): string {
  return specifier.split('/', specifier.startsWith('@') ? 2 : 1).join('/')
}

export function packageFolders(path: string): string[] {
  const parent = dirname(path)
  return parent === path ? [] : [join(parent, 'node_modules'), ...packageFolders(parent)]
}

/** Whether a package has machine code: in its own folder, or in a further package for each platform. */
export function isNative({ folder, optionalDependencies = {} }: Package): boolean {
  return (
    Object.keys(optionalDependencies).some((name) => /linux-(?:x64|arm64)/.test(name)) ||
    existsSync(join(folder, 'binding.gyp')) ||
    containsAddon(folder)
  )
}

function containsAddon(folder: string): boolean {
  return readdirSync(folder, { withFileTypes: true }).some((entry) =>
    entry.isDirectory()
      ? entry.name !== 'node_modules' && containsAddon(join(folder, entry.name))
      : entry.name.endsWith('.node'),
  )
}

/** Without the packages that are installed in the folder. A link counts as a file. */
export function filesIn(folder: string): string[] {
  return readdirSync(folder, { withFileTypes: true })
    .filter(({ name }) => name !== 'node_modules' && name !== '.git')
    .flatMap((entry) =>
      entry.isDirectory() ? filesIn(join(folder, entry.name)) : join(folder, entry.name),
    )
    .sort()
}
