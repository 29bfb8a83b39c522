/** Which setup jobs `apply` must run, and what waits for them. */
import { shortName } from '../../../../../protocol/work/names.ts'
import { tasksOf } from '../../../parts.ts'
import type { Application } from './index.ts'

/** What setting the secrets of an application does, by the names in the scheduler's answers. */
export interface SecretEffects {
  /** The secrets that get a new value. */
  readonly changed: readonly string[]
  /** The services whose instances that replaces. */
  readonly updated: readonly string[]
}

/** The full names that an answer has. Answers leave out the scheduler's default role. */
export function among(names: Iterable<string>, answered: readonly string[]): string[] {
  return [...names].filter((name) => answered.map(shortName).includes(shortName(name)))
}

export function withDependents(names: readonly string[], needs: Application['needs']): Set<string> {
  const all = new Set(names)
  for (const [name, needed] of needs) if (needed.some((each) => all.has(each))) all.add(name)
  return all
}

/** A job that has succeeded runs again if it changes or gets a new secret, or its dependents get new instances. */
export function mustRunAgain(
  job: string,
  { documents, needs, changes }: Application,
  { changed, updated }: SecretEffects,
): boolean {
  const changeOf = (full: string) =>
    changes.find(({ name }) => shortName(name) === shortName(full))?.change
  const affected = [...withDependents([job], needs)]
  const used = tasksOf(documents.job[job]!).flatMap((task) => Object.values(task.secrets ?? {}))
  return (
    changeOf(job) !== 'none' ||
    affected.some((each) => ['create', 'replace'].includes(changeOf(each) ?? '')) ||
    among(used, changed).length > 0 ||
    among(affected, updated).length > 0
  )
}
