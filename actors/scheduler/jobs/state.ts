/** The part that runs jobs. Each has its own record (job.ts), and they share nothing else. */
import type { Core } from '../core/state.ts'
import type { FilesState } from '../files/sent-files.ts'
import type { PlacementState } from '../placement/state.ts'

export interface JobsState extends Core {
  readonly files: FilesState
  readonly placement: PlacementState
}
