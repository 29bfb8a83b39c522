/**
 * Options of modules that are paths. Actors can open only absolute ones, so relative ones are
 * completed here, from the directory in which the command is started. The keywords `path` and
 * `separator` mark them (settings.ts).
 */
import { statSync } from 'node:fs'
import { isAbsolute, join, resolve } from 'node:path'
import type { Static, TObject } from 'typebox'
import type { NodeModule } from '../runtime/index.ts'
import type { SettingKeywords } from './setting-types.ts'
import { resolveSettings, type Sources, section } from './settings.ts'

/** In every module, these options are directories that the node writes to. */
export const directoryKeys: readonly string[] = ['work_dir', 'log_dir']

/**
 * The options of a module, with absolute paths.
 * @throws CommandError USAGE
 */
export function moduleOptions(module: NodeModule, sources: Sources): Static<TObject> {
  const values: Record<string, unknown> = resolveSettings(
    section(module.name, module.options),
    sources,
  )
  for (const [key, schema] of Object.entries(module.options.properties)) {
    const { path = directoryKeys.includes(key), separator } = schema as SettingKeywords
    const value = values[key]
    if (path === false) continue
    const one = (text: string) => {
      const given = path === true && separator === undefined ? text : text.trim()
      return isPath(given, path) ? absolute(given, sources.env.HOME) : text
    }
    if (Array.isArray(value)) values[key] = value.map(one)
    else if (typeof value !== 'string') continue
    else if (separator === undefined) values[key] = one(value)
    else values[key] = value.split(separator).map(one).join(separator)
  }
  return values
}

function isPath(text: string, kind: SettingKeywords['path']): boolean {
  if (text === '') return false
  if (kind === 'or-json') return !text.startsWith('{')
  if (kind === 'or-text') return /^(?:file:\/\/|\.{0,2}\/)/.test(text) || isFile(text)
  return true
}

function absolute(given: string, home = ''): string {
  const path = given.replace(/^file:\/\//, '')
  if (isAbsolute(path)) return path
  return home !== '' && path.startsWith('~/') ? join(home, path.slice(2)) : resolve(path)
}

function isFile(path: string): boolean {
  try {
    return statSync(path).isFile()
  } catch {
    // The text may also be too long for a name.
    return false
  }
}
