/** Puts the builder's own Node into a package, with the libraries that a host may lack. */
import { execFileSync, spawnSync } from 'node:child_process'
import { chmodSync, copyFileSync } from 'node:fs'
import { join } from 'node:path'
import { find } from './installers.mjs'

/** Every host has the libraries of C and C++. */
const common = /^(libc|libm|libdl|librt|libpthread|libgcc_s|libstdc\+\+)\.so\.|^libc\.musl/

/** The libraries that a program loads. */
export function librariesOf(program) {
  const listed = spawnSync('ldd', [program], { encoding: 'utf8' }).stdout ?? ''
  return [...listed.matchAll(/^\s*(\S+) => (\/.*) \(0x/gm)].map(([, name, path]) => ({
    name,
    path,
  }))
}

function uncommonLibrariesOf(program) {
  return librariesOf(program).filter(({ name }) => !common.test(name))
}

/** Why this Node cannot go into a package; undefined if it can. */
export function nodeProblem(node) {
  const names = uncommonLibrariesOf(node).map(({ name }) => name)
  // Such a build also reads scripts and certificates from the folders of its distribution.
  if (names.some((name) => name.startsWith('libnode.')))
    return `${node} loads libnode.so, so it does not run on other hosts. Build the packages with a Node from nodejs.org.`
  if (names.length > 0 && find('patchelf') === undefined)
    return `${node} needs ${names.join(', ')}. To include that, install patchelf (Debian: apt-get install patchelf).`
  return undefined
}

export function copyNode(node, directory) {
  const copy = join(directory, 'node')
  copyFileSync(node, copy)
  chmodSync(copy, 0o755)
  const libraries = uncommonLibrariesOf(node)
  for (const { name, path } of libraries) copyFileSync(path, join(directory, name))
  // Not LD_LIBRARY_PATH, because Meseta starts its helpers without variables.
  if (libraries.length > 0)
    execFileSync(find('patchelf'), ['--force-rpath', '--set-rpath', '$ORIGIN', copy])
}
