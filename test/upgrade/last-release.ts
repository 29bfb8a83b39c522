/** The release from which users upgrade to this tree. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'

const read = (path: string) => readFileSync(join(import.meta.dirname, path), 'utf8')

/** The changelog's first section describes this tree, with or without a date. So the second is the last release. */
export function lastRelease(changelog = read('../../docs/CHANGELOG.md')) {
  const [, version] = changelog.match(/(?<=^## )\d+\.\d+\.\d+/gm) ?? []
  const lines = read('releases.txt').split('\n')
  const [, commit] = lines.map((line) => line.split(/ +/)).find(([each]) => each === version) ?? []
  if (version === undefined || commit === undefined)
    throw new Error(`Add the commit of ${version} to test/upgrade/releases.txt.`)
  return { version, commit }
}
