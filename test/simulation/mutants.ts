/**
 * Planted bugs: the `mutants.json` beside each simulator. Each changes the product while it is
 * compiled. Some are mistakes that somebody could make. Others undo the repair of a real bug, and
 * have the plan that shows it. The product does not know of them.
 */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { readPlan } from './kept-plans.ts'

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
  /** The rule that it must break. Default: any. */
  readonly rule?: string
  /** The kept plan that was reduced with this mutant planted. */
  readonly plan?: string
  /**
   * The seed that shows it, with its plan if it has one. Default: the plan's seed, or 1. If it no
   * longer does, the hunt tries others of its world.
   */
  readonly seed?: string
}

const root = join(import.meta.dirname, '..', '..')

/** The seeds in a list leave out its prefix. */
const lists = [
  { folder: '.', prefix: '' },
  { folder: 'offers', prefix: 'offers:' },
  { folder: 'queue', prefix: 'queue:' },
  { folder: 'servers', prefix: 'servers:' },
  { folder: 'workloads', prefix: '' },
  { folder: 'entities', prefix: 'entities:' },
].map(({ folder, prefix }) => ({ path: join(import.meta.dirname, folder, 'mutants.json'), prefix }))

function readList(path: string): Mutant[] {
  return JSON.parse(readFileSync(path, 'utf8'))
}

export type ListedMutant = Mutant & { readonly seed: string }

export function readMutants(): readonly ListedMutant[] {
  return lists.flatMap(({ path, prefix }) =>
    readList(path).map((mutant) => {
      const { plan, seed = plan === undefined ? '1' : readPlan(plan).seed } = mutant
      return { ...mutant, seed: prefix + seed }
    }),
  )
}

/** @throws RangeError for an unknown mutant */
export function findMutant(name: string): ListedMutant {
  const mutants = readMutants()
  const found = mutants.find((mutant) => mutant.name === name)
  if (found !== undefined) return found
  const names = mutants.map((mutant) => mutant.name).join(', ')
  throw new RangeError(`no mutant is called '${name}'; there are: ${names}`)
}

/** Stores the seed that has shown a mutant, so that the next hunt tries it first. */
export function recordSeed(name: string, seed: string): void {
  for (const { path, prefix } of lists) {
    const mutants = readList(path)
    const mutant = mutants.find((each) => each.name === name)
    if (mutant === undefined) continue
    Object.assign(mutant, { seed: seed.slice(prefix.length) })
    writeFileSync(path, `${JSON.stringify(mutants, null, 2)}\n`)
  }
}

/**
 * The texts of the files that a mutant changes, by path.
 * @throws RangeError if the product has changed in one of its places
 */
export function plant(mutant: Mutant): ReadonlyMap<string, string> {
  const texts = new Map<string, string>()
  for (const { file, find, replace } of [mutant, ...(mutant.also ?? [])]) {
    const parts = (texts.get(file) ?? readFileSync(join(root, file), 'utf8')).split(find)
    if (parts.length !== 2)
      throw new RangeError(`'${mutant.name}': ${file} has its text ${parts.length - 1} times`)
    texts.set(file, parts.join(replace))
  }
  return texts
}
