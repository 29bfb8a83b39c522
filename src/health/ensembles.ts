/** Which members a log has, according to replicas that may be behind. */
import type { Ensemble } from '../../protocol/log/index.ts'

/** What a replica has said. */
export interface Told {
  readonly replica: { readonly status: string }
  /** Absent if it does not answer, or cannot read its disk. */
  readonly ensemble?: Ensemble | undefined
}

/** One ensemble for each of the unrelated logs that these replicas belong to: the latest that they know. */
export function latestEnsembles(answers: readonly Told[]): Ensemble[] {
  const isEmpty = ({ replica }: Told) => replica.status === 'EMPTY'
  // An empty replica knows only its settings, which may be out of date.
  const told = answers.every(isEmpty) ? answers : answers.filter((answer) => !isEmpty(answer))
  const known = told
    .flatMap(({ ensemble }) => ensemble ?? [])
    .filter(({ replicas }) => replicas.length > 0)
  const latest: Ensemble[] = []
  for (const ensemble of known.sort((a, b) => b.version - a.version)) {
    const isOfLog = ({ origin, replicas }: Ensemble) =>
      ensemble.origin === undefined
        ? namesOf(origin ?? { replicas }) === namesOf(ensemble)
        : origin?.id === ensemble.origin.id
    if (!latest.some(isOfLog)) latest.push(ensemble)
  }
  return latest
}

export function namesOf({ replicas }: { readonly replicas: readonly string[] }): string {
  return replicas.toSorted().join(',')
}
