/** How a setting, and a section of settings, is described. */
import type { TObject, TProperties, TSchema } from 'typebox'

/** Additional keywords of a property, beyond JSON Schema. */
export interface SettingKeywords {
  /** Name of the flag without dashes, if it differs from the key. */
  readonly flag?: string
  /** One letter: `-o`. */
  readonly short?: string
  /** Placeholder for the value in the help: `URL`. */
  readonly placeholder?: string
  /** The resource that a number is an amount of: `mem` also accepts `512m` and `1GB`. */
  readonly amount?: string
  /**
   * For options of modules: the value is a path, which the module gets as an absolute one.
   * `or-json`: unless it is a JSON object. `or-text`: if it names a file, or begins like a path.
   */
  readonly path?: boolean | 'or-json' | 'or-text'
  /** What stands between several paths in one text. */
  readonly separator?: string
  /**
   * The key of another setting of the command. The flag has no effect unless that one is on, or not
   * empty. With `key=word`, its value must have that word.
   */
  readonly onlyWith?: string
  /** The keys of the settings that have no effect if this one is on, or not empty. */
  readonly overrides?: readonly string[]
}

export interface SettingSchema extends SettingKeywords {
  readonly type?: string
  readonly description?: string
  readonly default?: unknown
  readonly enum?: readonly string[]
}

export type Kind = 'string' | 'number' | 'boolean' | 'list'

/** One setting. */
export interface Setting {
  readonly key: string
  readonly kind: Kind
  /** `--work-dir` */
  readonly flag: string
  readonly short: string | undefined
  readonly placeholder: string
  /** `MESETA_AGENT_WORK_DIR` */
  readonly variable: string
  readonly description: string
  readonly default: unknown
  readonly required: boolean
  readonly choices: readonly string[] | undefined
  readonly schema: TSchema
}

/** Settings that belong together: a table of the file, or its top level. */
export interface Section<Properties extends TProperties = TProperties> {
  /** Undefined: the top level. */
  readonly name: string | undefined
  readonly schema: TObject<Properties>
  readonly settings: readonly Setting[]
}
