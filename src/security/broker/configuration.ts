/** The configuration file of the command for one user of a secured cluster. */
import { isDeepStrictEqual } from 'node:util'
import { parse, stringify } from 'smol-toml'
import { MesetaError } from '../../../protocol/errors.ts'
import type { SyncFiles } from '../../adapters/storage/sync-files.ts'
import { systemFiles } from '../../adapters/storage/sync-files.ts'
import { decodeText } from '../../base/input/file-text.ts'

export interface Member {
  /** Name in the credentials, and of the node that uses them. */
  readonly name: string
  readonly role: string
  readonly cluster: string
  readonly nats_url: string
  /** For a master: the names of all masters. */
  readonly replicas?: string
}

type Table = Record<string, unknown>
type Setting = readonly [section: string | undefined, key: string, value: string | number | boolean]

/**
 * The text of a configuration file; empty if there is none.
 * @throws MesetaError CONFLICT if it is not TOML, because its settings could not be kept
 */
export function readConfiguration(path: string, files: SyncFiles = systemFiles): string {
  try {
    const text = decodeText(files.readBytes(path))
    if (!text.ok) throw new Error(text.error)
    contentOf(text.value)
    return text.value
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException
    if (code === 'ENOENT') return ''
    const problem = `the settings in ${path} cannot be read (${message.split('\n')[0]}): correct or remove the file`
    throw new MesetaError('CONFLICT', { problem })
  }
}

/** The value of a setting in such a text. */
export function settingIn(text: string, section: string | undefined, key: string): unknown {
  const table = tableIn(contentOf(text), section)
  return table[spelling(table, key)]
}

/**
 * Sets what a member needs, and keeps all other settings and the comments.
 * @param credentials path of its `.creds` file
 * @param present the text of the file so far
 */
export function configurationOf(member: Member, credentials: string, present = ''): string {
  const { name, role, cluster, nats_url, replicas } = member
  const settings: Setting[] = [
    [undefined, 'nats_credentials', credentials],
    [undefined, 'nats_url', nats_url],
    [undefined, 'cluster', cluster],
    ['start', 'name', name],
  ]
  if (replicas !== undefined)
    settings.push(['master', 'authenticate', true], ['master', 'replicas', replicas])
  if (role === 'agent') settings.push(['agent', 'authenticate', true])
  return settings.reduce(withSetting, present)
}

/** Sets settings of a section or of the top level, and keeps all others and the comments. */
export function withSettings(
  text: string,
  settings: Readonly<Record<string, string | number>>,
  section?: string,
): string {
  return Object.entries(settings).reduce(
    (edited, [key, value]) => withSetting(edited, [section, key, value]),
    text,
  )
}

/** Changes one line. Where that is not enough, as in an inline table, the comments are lost. */
function withSetting(text: string, [section, name, value]: Setting): string {
  const content = contentOf(text)
  const header = section && spelling(content, section)
  const table = tableIn(content, section)
  const key = spelling(table, name)
  if (table[key] === value) return text
  table[key] = value
  const edited = withLine(text, header, key, stringify({ value }).trim().slice('value = '.length))
  try {
    if (isDeepStrictEqual(contentOf(edited), content)) return edited
  } catch {
    // The line does not fit the way in which the file is written.
  }
  return `${stringify(content)}\n`
}

/** @param value in TOML */
function withLine(text: string, header: string | undefined, key: string, value: string): string {
  const lines = text.split('\n')
  const headers = lines.map((line) => /^\s*\[\s*(.*?)\s*\]/.exec(line)?.[1])
  const start = header === undefined ? 0 : headers.indexOf(header) + 1
  if (header !== undefined && start === 0)
    return `${text.trimEnd()}\n\n[${header}]\n${key} = ${value}\n`
  const assignment = new RegExp(String.raw`^(\s*${key}\s*=\s*)(?:"(?:[^"\\]|\\.)*"|'[^']*'|\w+)`)
  for (let at = start; at < lines.length && headers[at] === undefined; at++) {
    const line = lines[at]!
    if (!assignment.test(line)) continue
    lines[at] = line.replace(assignment, (_, left) => left + value)
    return lines.join('\n')
  }
  lines.splice(start, 0, `${key} = ${value}`)
  return lines.join('\n')
}

/** A copy, whose tables are ordinary objects. */
function contentOf(text: string): Table {
  return structuredClone(parse(text, { integersAsBigInt: 'asNeeded' }))
}

/** Adds the section if it is missing. */
function tableIn(content: Table, section: string | undefined): Table {
  if (section === undefined) return content
  const name = spelling(content, section)
  if (typeof content[name] !== 'object') content[name] = {}
  return content[name] as Table
}

/** The command also reads `nats-url` and `NATS_URL` as `nats_url`. */
function spelling(table: Table, name: string): string {
  return (
    Object.keys(table).find((key) => key.replaceAll(/[-.]/g, '_').toLowerCase() === name) ?? name
  )
}
