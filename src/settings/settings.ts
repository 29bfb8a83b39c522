/**
 * Settings: one schema defines the flag (`--work-dir`), the environment variable (`MESETA_AGENT_WORK_DIR`), the
 * key of the file (`work_dir` in `[agent]`), the help and the checks. Flag > environment > file > default.
 *
 * A property is a string, number, integer, boolean or array of strings. Besides the keywords of JSON Schema it
 * may have the `SettingKeywords`. A number whose key ends in `_ms` is a duration, such as `30s` or
 * `1h30m`; a plain number is in milliseconds.
 */

import type { Static, TObject, TProperties, TSchema } from 'typebox'
import { checker } from '../../protocol/schemas/message.ts'
import { usage } from '../base/command-error.ts'
import { parseDuration } from '../base/input/duration.ts'
import { parseAmount } from '../resources/amount.ts'
import { type ConfigFile, valueIn } from './config-file.ts'
import type { Kind, Section, Setting, SettingKeywords, SettingSchema } from './setting-types.ts'

/** Sources of values. `flags` maps a flag (with dashes) to the given value. */
export interface Sources {
  readonly flags: ReadonlyMap<string, unknown>
  readonly env: Readonly<Record<string, string | undefined>>
  readonly file: ConfigFile | undefined
}

/** The settings that a schema describes. */
export function section<Properties extends TProperties>(
  name: string | undefined,
  schema: TObject<Properties>,
): Section<Properties> {
  const required = new Set<string>((schema as { required?: string[] }).required ?? [])
  const settings = Object.entries(schema.properties).map(([key, property]) =>
    setting(name, key, property, required.has(key)),
  )
  return { name, schema, settings }
}

function setting(
  name: string | undefined,
  key: string,
  property: TSchema,
  required: boolean,
): Setting {
  const schema = property as SettingSchema
  const kind = kindOf(schema)
  const words = ['meseta', name, key].filter((word) => word !== undefined).join('_')
  return {
    key,
    kind,
    flag: `--${schema.flag ?? key.replaceAll('_', '-')}`,
    short: schema.short === undefined ? undefined : `-${schema.short}`,
    placeholder: schema.placeholder ?? (schema.enum ? schema.enum.join('|') : kind),
    variable: words.replaceAll('-', '_').toUpperCase(),
    description: schema.description ?? '',
    default: schema.default,
    required: required && schema.default === undefined,
    choices: schema.enum,
    schema: property,
  }
}

function kindOf({ type }: SettingSchema): Kind {
  if (type === 'array') return 'list'
  if (type === 'integer' || type === 'number') return 'number'
  return type === 'boolean' ? 'boolean' : 'string'
}

/**
 * The values of a section, each from the source with the highest priority.
 * @throws CommandError USAGE with the source and the expected value
 */
export function resolveSettings<Properties extends TProperties>(
  { settings, name }: Section<Properties>,
  sources: Sources,
): Static<TObject<Properties>> {
  const values: Record<string, unknown> = {}
  for (const each of settings) {
    const found = find(each, name, sources)
    if (found !== undefined) {
      values[each.key] = convert(each, found.value, found.origin, sources.env.HOME)
    } else if (each.default !== undefined) {
      values[each.key] = each.default
    } else if (each.required) {
      throw usage(
        `${each.flag} is missing`,
        `Give ${each.flag}, or set ${each.variable} or ${each.key} in ${tableName(name)} of the configuration file.`,
      )
    }
  }
  return values as Static<TObject<Properties>>
}

function find(
  { flag, variable, key }: Setting,
  name: string | undefined,
  { flags, env, file }: Sources,
): { value: unknown; origin: string } | undefined {
  if (flags.has(flag)) return { value: flags.get(flag), origin: flag }
  // Variable files saved on Windows leave a carriage return after each value.
  const variableValue = env[variable]?.trim()
  if (variableValue !== undefined) return { value: variableValue, origin: variable }
  return file === undefined ? undefined : valueIn(file, name, key)
}

/** Converts text to the type in the schema. Values from a file may have that type already. */
function convert(setting: Setting, given: unknown, origin: string, home = ''): unknown {
  const value = typeof given === 'string' ? fromText(setting, given, origin, home) : given
  const problem = checker(origin, setting.schema)(value)
  if (problem === undefined) return value
  const expected = expectation(setting)
  if (expected === undefined) throw usage(problem)
  throw usage(`${origin}: ${shown(setting, given, value)} ${expected}`)
}

/** The requirements of a schema in words, to follow the value in a sentence. */
function expectation({ kind, choices, placeholder, schema }: Setting): string | undefined {
  const { type, minimum, maximum, minLength, items } = schema as {
    readonly type?: string
    readonly minimum?: number
    readonly maximum?: number
    readonly minLength?: number
    readonly items?: { readonly pattern?: string }
  }
  if (choices !== undefined) return `must be one of ${choices.join(', ')}`
  if (kind === 'boolean') return 'must be true or false'
  if (kind === 'list') return items?.pattern === undefined ? undefined : `must be ${placeholder}`
  if (kind === 'string') return minLength === 1 ? 'must not be empty' : undefined
  const what = type === 'integer' ? 'a whole number' : 'a number'
  if (minimum !== undefined && maximum !== undefined)
    return `must be ${what} from ${minimum} to ${maximum}`
  if (minimum !== undefined) return `must be ${what} of at least ${minimum}`
  return `must be ${what}${maximum === undefined ? '' : ` of at most ${maximum}`}`
}

/** The value as given; for a list, the wrong item. */
function shown({ schema }: Setting, given: unknown, value: unknown): string {
  const { pattern } = (schema as { items?: { pattern?: string } }).items ?? {}
  const wrong =
    pattern !== undefined && Array.isArray(value)
      ? value.find((item) => typeof item !== 'string' || !new RegExp(pattern).test(item))
      : given
  return typeof wrong === 'string' ? `'${wrong}'` : JSON.stringify(wrong)
}

function fromText(setting: Setting, text: string, origin: string, home: string): unknown {
  switch (setting.kind) {
    case 'number':
      return numberFrom(setting, text, origin)
    case 'boolean':
      if (['true', '1', 'yes', 'on'].includes(text.toLowerCase())) return true
      return ['false', '0', 'no', 'off', ''].includes(text.toLowerCase()) ? false : text
    case 'list':
      return text
        .split(',')
        .map((item) => item.trim())
        .filter((item) => item !== '')
    default:
      // Shells do not expand the home directory in `--work-dir=~/meseta`, and files never do.
      if (home !== '' && /^~(?:\/|$)/.test(text)) return `${home}${text.slice(1)}`
      return setting.choices?.find((choice) => choice === text.toLowerCase()) ?? text
  }
}

function numberFrom({ key, schema }: Setting, text: string, origin: string): unknown {
  if (text.trim() === '') return text
  const number = Number(text)
  if (!Number.isNaN(number)) return number
  const { amount } = schema as SettingKeywords
  if (amount === undefined && !key.endsWith('_ms')) return text
  const read = amount === undefined ? parseDuration(text, 'ms') : parseAmount(amount, text)
  if (!read.ok) throw usage(`${origin}: '${text}' ${read.error}`)
  return read.value
}

function tableName(name: string | undefined): string {
  return name === undefined ? 'the top level' : `[${name}]`
}

/** The values of some settings. */
export type Values<Settings extends TProperties> = Static<TObject<Settings>>
