/**
 * Planted bugs (`mutants.json`). Each changes one place of the product while it is compiled.
 * Some are mistakes that somebody could make. Others undo the repair of a real bug,
 * and have the plan that shows it. The product does not know of them. `mutants-found.json` records
 * the last hunt (`hunt.ts`).
 */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { bundle } from '../support/bundle.ts'

/** The original text in one place of the product, and its replacement. */
export interface Change {
  /** Path from the project's root. */
  readonly file: string
  /** Occurs once in the file. */
  readonly find: string
  readonly replace: string
}

export interface Mutant extends Change {
  readonly name: string
  /** Other places that the bug changes. */
  readonly also?: readonly Change[]
  /** The kept plan that was reduced with this mutant planted. */
  readonly plan?: string
  /** The prefix of its seeds, if only one kind of simulation can show it. */
  readonly worlds?: string
}

/** How a mutant was found: with its kept plan, or by a seed. */
export type Finding = PlanFinding | SeedFinding
interface PlanFinding {
  readonly plan: string
  readonly rule: string
}
export interface SeedFinding {
  /** The first seed of the search, and the one that violated a rule. */
  readonly from: number
  readonly seed: number
  /** Number of seeds that were run. */
  readonly seeds: number
  readonly rule: string
}

/** The requirement for mutants without a plan. */
export const seedsMedianMax = 20
export const seedsMax = 500

/** Tells a process that it has a mutant. */
const mutantVariable = 'MESETA_MUTANT'

const mutantsPath = join(import.meta.dirname, 'mutants.json')
const findingsPath = join(import.meta.dirname, 'mutants-found.json')

export function readMutants(): readonly Mutant[] {
  return JSON.parse(readFileSync(mutantsPath, 'utf8')) as Mutant[]
}

/** @throws RangeError for an unknown mutant */
export function findMutant(name: string): Mutant {
  const mutants = readMutants()
  const found = mutants.find((mutant) => mutant.name === name)
  if (found !== undefined) return found
  const names = mutants.map((mutant) => mutant.name).join(', ')
  throw new RangeError(`no mutant is called '${name}'; there are: ${names}`)
}

/** How to start a program with a mutant. */
export interface Planted {
  readonly path: string
  readonly env: NodeJS.ProcessEnv
  readonly execArgv: string[]
}

/**
 * Compiles programs of this folder with a mutant, side by side, for the time of `use`.
 * @param names the program to start, and those that it starts
 */
export async function withPlanted<T>(
  mutant: Mutant,
  names: readonly string[],
  use: (planted: Planted) => Promise<T>,
): Promise<T> {
  const parent = join(import.meta.dirname, '..', '..', 'build', 'mutants')
  mkdirSync(parent, { recursive: true })
  const directory = mkdtempSync(join(parent, '/'))
  const programs = names.map((name) => [`src/${name}`, `test/simulation/${name}.ts`])
  const edit = (path: string, text: string) =>
    changesOf(mutant)
      .filter(({ file }) => file === path)
      .reduce(changed, text)
  try {
    await bundle(Object.fromEntries(programs), directory, edit)
    return await use({
      path: join(directory, 'src', `${names[0]}.mjs`),
      env: { ...process.env, [mutantVariable]: mutant.name },
      execArgv: ['--max-semi-space-size=32'],
    })
  } finally {
    rmSync(directory, { recursive: true, force: true })
  }
}

function changed(text: string, { file, find, replace }: Change): string {
  if (!text.includes(find)) throw new Error(`${file} does not hold ${find}`)
  return text.replace(find, () => replace)
}

/** Whether this process has a mutant. */
export function isPlanted(): boolean {
  return mutantVariable in process.env
}

export function changesOf(mutant: Mutant): readonly Change[] {
  return [mutant, ...(mutant.also ?? [])]
}

/** By name of the mutant. */
export function readFindings(): Record<string, Finding> {
  return JSON.parse(readFileSync(findingsPath, 'utf8')) as Record<string, Finding>
}

/** Records findings, and removes those of mutants that no longer exist. */
export function recordFindings(found: Readonly<Record<string, Finding>>): void {
  const all = { ...readFindings(), ...found }
  const kept = readMutants().flatMap(({ name }) => (all[name] ? [[name, all[name]] as const] : []))
  writeFileSync(findingsPath, `${JSON.stringify(Object.fromEntries(kept), null, 2)}\n`)
}

/** After how many seeds the mutants found by seeds were found. */
export function seedsOf(findings: readonly Finding[]): number[] {
  return findings.flatMap((finding) => ('seeds' in finding ? [finding.seeds] : []))
}

export function median(numbers: readonly number[]): number {
  const sorted = [...numbers].sort((a, b) => a - b)
  return sorted[Math.floor(sorted.length / 2)] ?? 0
}
