/** The guards of entities, each with the change that removes it (`mutants.json`). */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Mutant } from '../mutants.ts'
import type { Rule } from './rules.ts'

export interface EntityMutant extends Mutant {
  /** The rule that must break, and a seed that has shown it. */
  readonly rule: Rule
  readonly seed: string
}

export function readMutants(): readonly EntityMutant[] {
  return JSON.parse(readFileSync(join(import.meta.dirname, 'mutants.json'), 'utf8'))
}
