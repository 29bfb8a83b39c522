/** Tells which of the typed flags have no effect. Settings from a file or a variable serve many calls, so they do not count. */
import type { Setting, SettingSchema } from '../../settings/setting-types.ts'

/** @param reason completes "is ignored", as in "without --each" */
export function ignoredText(flags: readonly string[], reason: string): string {
  return `${flags.join(', ')} ${flags.length === 1 ? 'is' : 'are'} ignored ${reason}`
}

/** A sentence for each typed flag whose `onlyWith` or `notWith` is not met. */
export function ignoredFlags(
  settings: readonly Setting[],
  options: object,
  typed: ReadonlyMap<string, unknown>,
): string[] {
  const values = options as Readonly<Record<string, unknown>>
  const find = (key: string | undefined) => settings.find((each) => each.key === key)
  return settings.flatMap(({ flag, schema }) => {
    if (!typed.has(flag)) return []
    const { onlyWith, notWith } = schema as SettingSchema
    const [needed, rival] = [find(onlyWith), find(notWith)]
    if (needed && !values[needed.key]) return ignoredText([flag], `without ${needed.flag}`)
    return rival && values[rival.key] ? ignoredText([flag], `with ${rival.flag}`) : []
  })
}
