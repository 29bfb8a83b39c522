/** Spark's lists of files: paths, patterns as in Hadoop, and URIs, each with an optional `#name`. */
import { existsSync, readdirSync, statSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { unescape as percentDecode } from 'node:querystring'
import { usage } from '../../base/command-error.ts'

export function entriesOf(list = ''): string[] {
  return list
    .split(',')
    .map((entry) => entry.trim())
    .filter(Boolean)
}

/**
 * The absolute paths that an entry means on this machine; undefined if it is a URI of another kind.
 * As in Spark, a pattern matches only files, and may match none.
 * @throws CommandError USAGE
 */
export function localFilesOf(entry: string): string[] | undefined {
  const [address = '', name] = entry.split('#')
  const [, ofUri] = /^file:(?:\/\/(?:localhost)?)?(.*)$/is.exec(address) ?? []
  if (ofUri === undefined && /^[a-z][a-z0-9+.-]*:/i.test(address)) return undefined
  const path = ofUri === undefined ? address : percentDecode(ofUri)
  if (!isPattern(path) || existsSync(path)) return [resolve(path)]
  const files = path
    .split('/')
    .reduce(
      (folders, part) => folders.flatMap((each) => matches(each, part)),
      [path.startsWith('/') ? '/' : resolve()],
    )
    .filter((each) => statSync(each, { throwIfNoEntry: false })?.isFile())
  if (name !== undefined && files.length > 1)
    throw usage(`'${entry}' gives one name to ${files.length} files`, 'Name one of them.')
  return files
}

function isPattern(path: string): boolean {
  return /[*?[{\\]/.test(path)
}

function matches(folder: string, part: string): string[] {
  if (!statSync(folder, { throwIfNoEntry: false })?.isDirectory()) return []
  if (!isPattern(part)) return [join(folder, part)]
  const pattern = regexOf(part)
  // Hadoop hides its checksum files.
  const names = readdirSync(folder).filter(
    (name) => pattern.test(name) && !/^\..*\.crc$/.test(name),
  )
  return names.sort().map((name) => join(folder, name))
}

const wildcards: Readonly<Record<string, string>> = { '*': '.*', '?': '.', '{': '', '}': '' }

function regexOf(part: string): RegExp {
  const source = part.replace(/\\(.)|\[[!^]?[^\]]+\]|./gs, (token, escaped?: string) => {
    if (escaped === undefined && token.length > 1) return token.replace(/^\[!/, '[^')
    return wildcards[token] ?? RegExp.escape(escaped ?? token)
  })
  try {
    return new RegExp(`^${source}$`, 's')
  } catch {
    throw usage(`'${part}' is not a valid pattern`)
  }
}
