/**
 * Tells whether a backup is of this cluster. Most clusters have the same name, so this compares the ids
 * of their schedulers' frameworks. A restored cluster keeps those.
 */
import { unpack } from '../../../protocol/encoding/codec.ts'
import { frameworkRecord } from '../../../protocol/work/backups.ts'
import { GetScheduler } from '../../../protocol/work/identity.ts'
import type { ClusterClient } from '../../cluster/connection.ts'
import { callScheduler } from '../../submit/client.ts'
import type { Contents } from '../file.ts'
import { scheduler } from '../scheduler.ts'
import { type SavedState, variablesOf } from '../states.ts'
import { type SavedData, serviceData } from './part.ts'

export async function frameworkIdsOf(client: ClusterClient): Promise<string[]> {
  return [...(await callScheduler(client, GetScheduler, {})).get_scheduler.framework_ids]
}

/** @param ids from `frameworkIdsOf` */
export function isOfOtherCluster(backup: Contents, name: string, ids: readonly string[]): boolean {
  const saved = frameworkIdsIn(backup)
  return saved.length === 0 ? backup.cluster !== name : !saved.some((id) => ids.includes(id))
}

/** Older backups have them only in the scheduler's records. */
function frameworkIdsIn({ parts }: Contents): string[] {
  return parts.flatMap(({ kind, content }) => {
    if (kind === serviceData.kind) return (content as SavedData).framework_ids ?? []
    if (kind !== scheduler.kind) return []
    const value = variablesOf(content as SavedState).get(frameworkRecord)
    if (value === undefined) return []
    const { id, former = [] } = unpack(value) as { id: string; former?: string[] }
    return [id, ...former]
  })
}
