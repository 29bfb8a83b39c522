/**
 * The configuration file, in TOML: `--config`, else MESETA_CONFIG, else the user's own `./meseta.toml`, else
 * `~/.config/meseta/config.toml` (below XDG_CONFIG_HOME if that is set), else
 * `/etc/meseta/config.toml`. Only the first one found is read. An unknown key is an error, so that
 * typing errors are not ignored.
 *
 * Names may be written with `_`, `-` or `.` between their words: `[task.ls]`, `[task-ls]` and
 * `[task_ls]` are the same section, and `work-dir` is `work_dir`.
 */
import { closeSync, fstatSync, lstatSync, openSync, readFileSync, type Stats } from 'node:fs'
import { homedir } from 'node:os'
import { join, resolve } from 'node:path'
import { parse, TomlError } from 'smol-toml'
import { isObject } from '../../protocol/schemas/is-object.ts'
import { usage } from '../base/command-error.ts'
import { decodeText } from '../base/input/file-text.ts'
import { nearest } from '../base/input/suggestions.ts'
import type { Setting } from './setting-types.ts'

export interface ConfigFile {
  readonly path: string
  readonly content: Readonly<Record<string, unknown>>
}

/** The part of a section that checking a file needs. */
export interface SectionKeys {
  readonly name: string | undefined
  readonly settings: ReadonlyArray<Pick<Setting, 'key' | 'flag'>>
}

export type Environment = Readonly<Record<string, string | undefined>>

const LOCAL_FILE = 'meseta.toml'

/** The configuration of the whole host. */
export const systemConfigDirectory = '/etc/meseta'

export function userConfigDirectory(env: Environment): string {
  const home = env.XDG_CONFIG_HOME || join(env.HOME || homedir(), '.config')
  return join(home, 'meseta')
}

/**
 * Reads the configuration file; undefined if there is none.
 * @param given the value of `--config`
 * @param warn called if a default file cannot be read: the user may not even know of it
 * @throws CommandError USAGE if a named file cannot be read, or any is not TOML
 */
export function readConfigFile(
  given: string | undefined,
  env: Environment,
  warn: (problem: string) => void = () => {},
): ConfigFile | undefined {
  const named = given ?? (env.MESETA_CONFIG || undefined)
  if (named !== undefined) {
    const path = resolve(named)
    const file = read(path, (problem) => {
      throw usage(
        `cannot read the configuration file ${path}: ${problem}`,
        'Check the path and its permissions.',
      )
    })
    if (file === undefined) {
      throw usage(`there is no configuration file ${path}`, 'Correct --config or MESETA_CONFIG.')
    }
    return file
  }
  for (const path of defaultPaths(env)) {
    const ignore = (problem: string) => warn(`ignoring the configuration file ${path}: ${problem}`)
    const file =
      path === LOCAL_FILE ? read(path, ignore, () => readOwn(path, env)) : read(path, ignore)
    if (file !== undefined) return file
  }
  return undefined
}

function defaultPaths(env: Environment): string[] {
  const directories = [userConfigDirectory(env), systemConfigDirectory]
  return [LOCAL_FILE, ...directories.map((each) => join(each, 'config.toml'))]
}

/**
 * Anybody may have put a file into the working directory, and could send the user's commands and secrets to a broker of
 * their own. As in git, root under sudo also trusts the caller.
 */
function readOwn(path: string, env: Environment): Uint8Array {
  const own = process.geteuid?.()
  const requireOwn = ({ uid }: Stats) => {
    if (own === undefined || uid === own || (own === 0 && String(uid) === env.SUDO_UID)) return
    throw new Error(`it belongs to another user. If you trust it, add --config ${path}`)
  }
  // A link has an owner too, and the name may lead to another file a moment later.
  requireOwn(lstatSync(path))
  const file = openSync(path, 'r')
  try {
    requireOwn(fstatSync(file))
    return readFileSync(file)
  } finally {
    closeSync(file)
  }
}

/** Undefined if there is no such file, or if it is unreadable and `unreadable` does not throw. */
function read(
  given: string,
  unreadable: (problem: string) => void,
  readBytes = (): Uint8Array => readFileSync(given),
): ConfigFile | undefined {
  let path: string
  let bytes: Uint8Array
  try {
    bytes = readBytes()
    path = resolve(given)
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException
    if (code !== 'ENOENT' && code !== 'ENOTDIR') unreadable(message)
    return undefined
  }
  return parseConfigFile(path, bytes)
}

/** @throws CommandError USAGE if the bytes are not TOML */
export function parseConfigFile(path: string, bytes: Uint8Array): ConfigFile {
  const text = decodeText(bytes)
  if (!text.ok) throw usage(`${path}: ${text.error}`, 'The file must be valid TOML.')
  try {
    return { path, content: parse(text.value) }
  } catch (error) {
    if (!(error instanceof TomlError)) throw error
    const sentence = error.message.split('\n')[0]
    throw usage(
      `${path}:${error.line}:${error.column}: ${sentence}`,
      'The file must be valid TOML.',
    )
  }
}

/** A table of the file, or its top level, with its keys but not its subtables. */
interface Table {
  /** The name as written: `task.ls`; undefined for the top level. */
  readonly name: string | undefined
  readonly entries: ReadonlyArray<readonly [key: string, value: unknown]>
}

function tablesOf(content: Readonly<Record<string, unknown>>, name?: string): Table[] {
  const all = Object.entries(content)
  const entries = all.filter(([, value]) => !isTable(value))
  const inner = all.flatMap(([key, value]) =>
    isTable(value) ? tablesOf(value, name === undefined ? key : `${name}.${key}`) : [],
  )
  // `[task.ls]` alone does not create a section `task`.
  return entries.length > 0 || inner.length === 0 ? [{ name, entries }, ...inner] : inner
}

function isTable(value: unknown): value is Readonly<Record<string, unknown>> {
  return isObject(value) && !(value instanceof Date)
}

function isSameName(left: string | undefined, right: string | undefined): boolean {
  return plain(left) === plain(right)
}

function plain(name: string | undefined): string | undefined {
  return name?.replaceAll(/[-.]/g, '_').toLowerCase()
}

/** The value of a section's key, and where it was found. */
export function valueIn(
  { path, content }: ConfigFile,
  section: string | undefined,
  key: string,
): { readonly value: unknown; readonly origin: string } | undefined {
  for (const { name, entries } of tablesOf(content)) {
    if (!isSameName(name, section)) continue
    const found = entries.find(([each]) => isSameName(each, key))
    if (found !== undefined)
      return { value: found[1], origin: `${path}: ${qualifiedKey(name, found[0])}` }
  }
  return undefined
}

/**
 * Refuses keys that no section declares. A table with an unknown name belongs to a module that is
 * not loaded, unless its name and keys match a mistyped section.
 * @param modules names of modules that are known without their sections
 * @throws CommandError USAGE, which names the file, the key and the nearest known one
 */
export function checkKeys(
  file: ConfigFile,
  sections: readonly SectionKeys[],
  modules: readonly string[] = [],
): void {
  const names = [...sections.flatMap(({ name }) => name ?? []), ...modules]
  const seen = new Set<string>()
  for (const { name, entries } of tablesOf(file.content)) {
    // Commands declare only the shared settings that they use; the top level has all of them.
    const known = sections.filter((section) => isSameName(section.name, name))
    if (known.length === 0 && name !== undefined) checkName(file, name, entries, names, sections)
    if (known.length === 0) continue
    for (const [key] of entries) {
      const keyPath = qualifiedKey(name, key)
      const id = plain(keyPath)!
      if (seen.has(id)) throw usage(`${file.path}: ${keyPath}: stands twice`)
      seen.add(id)
      const settings = known.flatMap((section) => section.settings)
      if (settings.some((setting) => isSameName(setting.key, key))) continue
      throw unknownKey(file, keyPath, adviceFor(name, key, settings, sections, names))
    }
  }
}

/** A table without a section of that name. */
function checkName(
  file: ConfigFile,
  name: string,
  entries: Table['entries'],
  names: readonly string[],
  sections: readonly SectionKeys[],
): void {
  if (names.some((each) => isSameName(each, name))) return
  const [first = '', ...rest] = name.split('.')
  const isSetting = sections.some(
    (section) =>
      isSameName(section.name, rest.length === 0 ? undefined : first) &&
      section.settings.some(({ key }) => isSameName(key, rest.at(-1) ?? first)),
  )
  if (isSetting) throw usage(`${file.path}: ${name}: must not be a table`)
  const near = nearest(plain(name)!, names)
  if (near === undefined) return
  // The name alone proves nothing: a new command may be similar to a module of the user.
  const settings = sections.flatMap((section) => (section.name === near ? section.settings : []))
  const isMistyped =
    entries.length === 0 ||
    entries.some(([key]) => settings.some((setting) => isSameName(setting.key, key)))
  if (isMistyped) throw unknownKey(file, name, `Did you mean ${near}?`)
}

function adviceFor(
  section: string | undefined,
  key: string,
  settings: SectionKeys['settings'],
  sections: readonly SectionKeys[],
  names: readonly string[],
): string {
  const keyPaths = settings.map((setting) => qualifiedKey(section, setting.key))
  const byFlag = settings.find(({ flag }) => isSameName(flag.slice(2), key))
  const keys = settings.map((setting) => setting.key)
  const near = byFlag?.key ?? nearest(plain(key)!, keys)
  if (near !== undefined) return `Did you mean ${qualifiedKey(section, near)}?`
  const owners = sections.filter(({ settings: all }) =>
    all.some((each) => isSameName(each.key, key)),
  )
  if (owners.some(({ name }) => name === undefined)) {
    return `${key} applies to all commands: put it above the first [section].`
  }
  const [owner] = owners
  if (owner !== undefined) return `Put it into its section, [${owner.name}].`
  const nearName = section === undefined ? nearest(plain(key)!, names) : undefined
  if (nearName !== undefined) return `Did you mean ${nearName}?`
  return `Known keys: ${[...new Set(keyPaths)].join(', ')}.`
}

function qualifiedKey(section: string | undefined, key: string): string {
  return section === undefined ? key : `${section}.${key}`
}

function unknownKey(file: ConfigFile, key: string, next: string) {
  return usage(`${file.path}: ${key}: unknown key`, next)
}
