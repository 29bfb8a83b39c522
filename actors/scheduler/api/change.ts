/** What a document does to one service or job. */
import type { WorkChange } from '../../../protocol/work/index.ts'
import type { Workload } from '../workload.ts'

export interface Change {
  readonly summary: WorkChange
  readonly workload: Workload
  readonly document: Workload['document']
  readonly apply: () => void
}

export function warned(warnings: string[]): Pick<WorkChange, 'warnings'> {
  return warnings.length > 0 ? { warnings } : {}
}
