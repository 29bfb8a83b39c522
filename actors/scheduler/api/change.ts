/** What a document does to one service or job. */
import type { Reason, WorkChange } from '../../../protocol/work/index.ts'
import type { Workload } from '../core/workload.ts'

export interface Change {
  readonly summary: WorkChange
  readonly warnings: readonly Reason[]
  readonly workload: Workload
  readonly document: Workload['document']
  readonly apply: () => void
}
