/** Refuses a command line that would replace a service or job which somebody means to keep. */
import type { Finding } from '../../../protocol/work/index.ts'
import { usesStorage } from '../../../src/workloads/storage.ts'
import { because, refusalAbout } from '../core/reasons.ts'
import type { Change, Workload } from '../core/workload.ts'
import { hasWaitingSubmission } from '../jobs/awaiting.ts'
import type { JobLookup } from '../jobs/graph.ts'
import { JobWorkload } from '../jobs/workload.ts'

const alreadyWaits =
  'already has a submission that waits for its --after. Keep both with --generate-name, or replace it with --overwrite'

export function overwriteRefusals(changes: readonly Change[], lookUp: JobLookup): Finding[] {
  return changes.flatMap(({ summary, workload }) => {
    // Even an equal document would merge two submissions into one run.
    if (workload instanceof JobWorkload && hasWaitingSubmission(workload.document, lookUp))
      return refusalAbout(summary, because('NAME_IN_USE', alreadyWaits))
    const cause = ['create', 'none'].includes(summary.change) ? undefined : reasonToKeep(workload)
    if (cause === undefined) return []
    const message = `already exists, and ${cause}. Choose another name, or replace it with --overwrite`
    return refusalAbout(summary, because('NAME_IN_USE', message))
  })
}

function reasonToKeep(workload: Workload): string | undefined {
  const job = workload instanceof JobWorkload ? workload.document : undefined
  if (job?.document.schedule !== undefined) return 'has a schedule'
  if (usesStorage(workload.wanted()[0].template)) return 'has storage'
  return workload.document.from_command || job?.one_off ? undefined : 'may come from a document'
}
