/** The release from which users upgrade to this tree. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'

const read = (path: string) => readFileSync(join(import.meta.dirname, path), 'utf8')

export function lastRelease(): { readonly version: string; readonly commit: string } {
  const [, version = '', commit = ''] = /^([\d.]+) +(\w+)$/m.exec(read('releases.txt')) ?? []
  return { version, commit }
}
