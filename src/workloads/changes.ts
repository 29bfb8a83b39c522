/** The scheduler's answer about each document that it was given. */
import type { Finding, WorkChange } from '../../protocol/work/index.ts'

export interface AnsweredChange extends WorkChange {
  /** The scheduler's warnings, with their codes and fields. */
  readonly findings?: readonly Finding[]
}

/** Leaves out warnings that the caller knows to be needless. */
export function withoutWarnings(
  changes: readonly AnsweredChange[],
  isNeedless: (finding: Finding) => boolean,
): AnsweredChange[] {
  return changes.map(({ warnings = [], findings = [], ...change }) => {
    const needless = findings.filter(isNeedless).map(({ message }) => message)
    const texts = warnings.filter((text) => !needless.includes(text))
    const left = findings.filter((each) => !isNeedless(each))
    return {
      ...change,
      ...(texts.length > 0 && { warnings: texts }),
      ...(left.length > 0 && { findings: left }),
    }
  })
}
