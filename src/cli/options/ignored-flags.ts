/** Warns of typed flags that have no effect. Settings from a file or a variable serve many calls, so they do not count. */
import type { Command } from 'commander'
import type { Setting, SettingSchema } from '../../settings/setting-types.ts'
import type { Sources } from '../../settings/settings.ts'
import type { Terminal } from '../../terminal/terminal.ts'
import { SettingOption } from './short-help.ts'

interface Typed {
  readonly sources: Pick<Sources, 'flags'>
  readonly terminal: Pick<Terminal, 'note'>
}

/** @param reason completes "is ignored", as in "without --each" */
export function ignoredWarning(input: readonly string[], reason: string): string {
  return `warning: ${input.join(', ')} ${input.length === 1 ? 'is' : 'are'} ignored ${reason}`
}

/** Names those of the flags that were typed. */
export function warnOfIgnored(
  { sources, terminal }: Typed,
  flags: readonly string[],
  reason: string,
): void {
  const typed = flags
    .filter((flag) => sources.flags.has(flag))
    .map((flag) => (sources.flags.get(flag) === false ? negated(flag) : flag))
  if (typed.length > 0) terminal.note(ignoredWarning(typed, reason))
}

/** Applies the keywords `onlyWith` and `overrides` of the settings. */
export function warnOfIneffective(
  given: Typed,
  settings: readonly Setting[],
  options: object,
): void {
  const values = options as Readonly<Record<string, unknown>>
  const named = (keys: readonly string[]) => settings.filter(({ key }) => keys.includes(key))
  for (const setting of settings) {
    const { onlyWith = '', overrides = [] } = setting.schema as SettingSchema
    const [key = '', word] = onlyWith.split('=')
    const [needed] = named([key])
    if (needed !== undefined && !hasValue(values[key], word))
      warnOfIgnored(given, [setting.flag], absenceOf(needed, word))
    const overridden = named(overrides).map(({ flag }) => flag)
    if (values[setting.key]) warnOfIgnored(given, overridden, `with ${setting.flag}`)
  }
}

/** Names the flags that take one value, and got several. The values may be secret. */
export function warnOfRepeated(parsed: Command, { note }: Typed['terminal']): void {
  for (const option of parsed.options)
    if (option instanceof SettingOption && option.values.size > 1)
      note(`warning: ${option.long} takes one value, so all but the last are ignored`)
}

/** A list takes one item for each flag, although its variable, and flags such as --replicas, take commas. */
export function warnOfCommas({ sources, terminal }: Typed, settings: readonly Setting[]): void {
  for (const { flag, kind } of settings) {
    const items = sources.flags.get(flag)
    if (kind === 'list' && Array.isArray(items) && items.some((item) => item.includes(',')))
      terminal.note(`warning: ${flag} takes a value with commas as one item; repeat it for several`)
  }
}

/** Node has replaced the bytes of its arguments that are not UTF-8. */
export function warnOfGarbled(parsed: Command, { note }: Typed['terminal']): void {
  const words = [...parsed.args, ...Object.values(parsed.opts()).flat()]
  if (words.some((word) => typeof word === 'string' && word.includes('\uFFFD')))
    note('warning: an argument is not UTF-8, so it is used with U+FFFD in place of some bytes')
}

function hasValue(value: unknown, word: string | undefined): boolean {
  if (word === undefined) return Boolean(value)
  return String(value)
    .split(/[\s,]+/)
    .includes(word)
}

const negated = (flag: string): string => flag.replace('--', '--no-')

function absenceOf({ flag, default: usual }: Setting, word: string | undefined): string {
  if (usual === true) return `with ${negated(flag)}`
  return word === undefined ? `without ${flag}` : `without ${flag} ${word}`
}
