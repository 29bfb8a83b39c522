/** Compares the one run of `bench workload` or `bench framework` with a saved one. */
import Type, { type Static, type TProperties } from 'typebox'
import { renderTable } from '../../../terminal/listing.ts'
import { readResult, refusalToCompare } from './comparison.ts'
import {
  busyText,
  type Differences,
  differencesOf,
  differencesText,
  SavedOthers,
  savedFields,
} from './environment.ts'
import { percent } from './names.ts'
import { rounded, type Screen } from './report.ts'

const singleFields = {
  ...savedFields,
  other_programs: SavedOthers,
  options: Type.Optional(Type.Object({})),
}
type Single = Static<ReturnType<typeof Type.Object<typeof singleFields>>>

/** As in `-o json`. */
export interface SingleComparison {
  /** Only those that both runs have. `ratio` is null if the saved figure is 0. */
  readonly figures: Readonly<
    Record<string, { readonly saved: number; readonly now: number; readonly ratio: number | null }>
  >
  /** Whether other programs interfered with either run. */
  readonly busy_machine: boolean
  readonly differences: Differences
}

/** A name in `-o json`, a label, and the path of the figure in a result. */
export type Compared = readonly (readonly [name: string, label: string, path: string])[]

/**
 * @param optionsOf the options that must be the same; one that the saved run lacks is not compared
 * @throws CommandError USAGE
 */
export function readSingle<Fields extends TProperties>(
  path: string,
  benchmark: string,
  fields: Fields,
  options: object,
  optionsOf: (saved: Static<ReturnType<typeof Type.Object<Fields>>>) => object,
): Single {
  const saved = readResult(path, benchmark, Type.Object({ ...singleFields, ...fields }))
  const before = optionsOf(saved as never) as Record<string, unknown>
  const others = Object.entries(options)
    .filter(([name, value]) => name in before && before[name] !== value)
    .map(([name, value]) => `${name} ${before[name]} instead of ${value}`)
  if (others.length === 0) return saved as Single
  throw refusalToCompare(benchmark, `${path} has other options: ${others.join(', ')}`)
}

export function compareSingle(compared: Compared, now: Single, saved: Single): SingleComparison {
  const at = (result: object, path: string) =>
    path.split('.').reduce<unknown>((value, key) => Reflect.get(Object(value), key), result)
  const figures = compared.flatMap(([name, , path]) => {
    const before = at(saved, path)
    const after = at(now, path)
    if (typeof before !== 'number' || typeof after !== 'number') return []
    return [[name, { saved: before, now: after, ratio: before === 0 ? null : after / before }]]
  })
  return {
    figures: Object.fromEntries(figures),
    busy_machine: [saved, now].some(({ other_programs }) => other_programs?.interfered),
    differences: { ...differencesOf(saved, now), ...otherOptions(saved.options, now.options) },
  }
}

function otherOptions(before: object = {}, after: object = {}): Differences {
  const pairs = Object.keys({ ...before, ...after }).map((name) => {
    // An option that is off is absent.
    const [saved, now] = [before, after].map((each) => Reflect.get(each, name) ?? false)
    return [name, { saved, now }] as const
  })
  return Object.fromEntries(pairs.filter(([, { saved, now }]) => saved !== now))
}

/** No section without a comparison. */
export function renderSingle(
  compared: Compared,
  comparison: SingleComparison | undefined,
  { color }: Screen,
): string[] {
  if (comparison === undefined) return []
  const { figures, busy_machine, differences } = comparison
  const change = (ratio: number | null) =>
    ratio === null ? '-' : `${ratio < 1 ? '-' : '+'}${percent(Math.abs(ratio - 1))}`
  const rows = compared.flatMap(([name, label]) => {
    if (figures[name] === undefined) return []
    const { saved, now, ratio } = figures[name]
    return [[label, rounded(saved), rounded(now), busy_machine ? busyText : change(ratio)]]
  })
  const head = ['', ...['SAVED', 'NOW', 'CHANGE'].map(color.dim)]
  const table = renderTable(head, rows, [false, true, true, true])
  return [`${color.bold('Beside the saved run')}\n${table}${differencesText(differences)}`]
}
