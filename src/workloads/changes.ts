/** The scheduler's answer about each document that it was given. */
import type { Finding, RefusalDetails, WorkChange } from '../../protocol/work/index.ts'
import type { CommandError } from '../base/command-error.ts'

export interface AnsweredChange extends WorkChange {
  /** The scheduler's warnings, with their codes and fields. */
  readonly findings?: readonly Finding[]
}

/** What the scheduler has refused in the documents of a call. */
export function refusalsOf({ details }: CommandError): readonly Finding[] {
  return (details as RefusalDetails | undefined)?.refusals ?? []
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
