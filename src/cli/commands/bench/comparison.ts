/** Compares results with the results of a saved run. */
import { readFileSync } from 'node:fs'
import Type, { type Static, type TSchema } from 'typebox'
import Value from 'typebox/value'
import { usage } from '../../../base/command-error.ts'
import type { Case, Plan } from '../../../bench/plan.ts'
import { SavedOthers, savedFields } from './environment.ts'
import { namesOf, wordsOf } from './names.ts'

const Rate = Type.Object({
  per_second: Type.Number({ exclusiveMinimum: 0 }),
  spread: Type.Number(),
  /** The oldest saved results lack it. */
  runs: Type.Optional(Type.Array(Type.Number())),
  other_programs: SavedOthers,
})
type Measured = Omit<Static<typeof Rate>, 'runs'> & { readonly runs?: readonly number[] }

const Saved = Type.Object({
  ...savedFields,
  version: Type.String(),
  hosts: Type.Record(Type.String(), Type.String()),
  results: Type.Array(Rate, { minItems: 1 }),
})
export type Saved = Static<typeof Saved>

/** As in `-o json`. */
export interface Comparison {
  /** Of the saved run. */
  readonly per_second: number
  /** The new rate as a multiple of that. */
  readonly ratio: number
  /** Whether the ranges of the two measurements overlap. */
  readonly within_noise: boolean
  /** Only if other programs interfered with one of them. */
  readonly busy_machine?: true
}

export function refusalToCompare(benchmark: string, problem: string): Error {
  return usage(`--compare: ${problem}`, `To save a run: meseta bench ${benchmark} --save FILE`)
}

/** @throws CommandError USAGE unless the file has a result of this benchmark */
export function readResult<Schema extends TSchema>(
  path: string,
  benchmark: string,
  schema: Schema,
): Static<Schema> {
  let saved: { readonly benchmark?: unknown } | null
  try {
    saved = JSON.parse(readFileSync(path, 'utf8'))
  } catch (error) {
    throw refusalToCompare(benchmark, `cannot read ${path}: ${(error as Error).message}`)
  }
  if (saved?.benchmark === benchmark && Value.Check(schema, saved)) return saved
  throw refusalToCompare(benchmark, `${path} is not a result of "meseta bench ${benchmark}"`)
}

/** @throws CommandError USAGE unless the file has a result for a case of the plan */
export function readSaved(path: string, { benchmark, cases }: Plan): Saved {
  const saved = readResult(path, benchmark, Saved)
  if (cases.some((each) => resultFor(saved, each))) return saved
  const { own, common } = namesOf(saved.results as unknown as Case[])
  throw refusalToCompare(
    benchmark,
    `${path} has only other options: ${own.join('; ')}${common && ` with ${common}`}`,
  )
}

/** Undefined if the saved run has no result with the same options. */
export function compare(result: Case & Measured, saved: Saved): Comparison | undefined {
  const before = resultFor(saved, result)
  if (before === undefined) return undefined
  const then = rangeOf(before)
  const now = rangeOf(result)
  const isBusy = [before, result].some(({ other_programs }) => other_programs?.interfered)
  return {
    per_second: before.per_second,
    ratio: result.per_second / before.per_second,
    within_noise: now.low <= then.high && then.low <= now.high,
    ...(isBusy && { busy_machine: true }),
  }
}

function resultFor({ results }: Saved, wanted: Case): Measured | undefined {
  const words = wordsOf(wanted).join()
  return results.find((each) => wordsOf(each as unknown as Case).join() === words)
}

/** From the slowest run to the fastest. A single run has only its windows. */
function rangeOf({ per_second, spread, runs = [] }: Measured) {
  const rates = runs.length > 1 ? runs : [per_second * (1 - spread), per_second * (1 + spread)]
  return { low: Math.min(...rates), high: Math.max(...rates) }
}
