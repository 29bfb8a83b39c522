/** The records of the scheduler of services and jobs as a part of a backup (protocol/work/backups.ts). */

import { keyRecord } from '../../protocol/access/secret-keys.ts'
import { pack, unpack } from '../../protocol/encoding/codec.ts'
import { FetchVariable } from '../../protocol/state/index.ts'
import {
  frameworkRecord,
  ReloadRecords,
  type RestoreRecord,
  restoreRecord,
  schedulerLeaderId,
  schedulerStateId,
} from '../../protocol/work/backups.ts'
import { GetScheduler } from '../../protocol/work/identity.ts'
import { CommandError } from '../base/command-error.ts'
import { counted } from '../base/counted.ts'
import { pid } from '../runtime/index.ts'
import { callScheduler } from '../submit/client.ts'
import type { Cluster, PartKind } from './parts.ts'
import {
  checkState,
  occupied,
  type SavedState,
  saveStates,
  targetOf,
  variablesOf,
} from './states.ts'
import { readVariables, replaceVariables, setVariable, type Variables } from './variables.ts'

/** A scheduler may have to finish a write first. */
const reloadMs = 30_000

export const scheduler: PartKind<SavedState> = {
  kind: 'scheduler',
  check: checkState,

  describe({ variables }) {
    const count = (kind: string) =>
      counted(variables.filter(({ name }) => name.startsWith(`${kind}/`)).length, kind)
    return `${count('service')}, ${count('job')}`
  },

  async save(cluster, options) {
    const source = { id: schedulerStateId, kind: 'scheduler', name: 'scheduler' }
    const parts = await saveStates(cluster, source, options)
    for (const { content } of parts) {
      if (restoreIn(variablesOf(content as SavedState))?.phase !== 'writing') continue
      throw new CommandError(
        'CONFLICT',
        'the records of the scheduler are incomplete, because their restore has not finished',
        'Repeat "meseta backup restore".',
      )
    }
    return parts
  },

  async prepare(cluster, part, { backup, force }) {
    const { ask } = cluster
    const { log, present } = await targetOf(cluster, part, 'meseta start scheduler')
    const last = restoreIn(present)
    const isAgain = last?.backup === backup.checksum
    if (isAgain && last.phase !== 'writing' && !force) return undefined
    const work = [...present.keys()].filter(
      (name) => ![frameworkRecord, restoreRecord, keyRecord].includes(name),
    )
    // What an interrupted restore has left is not worth keeping.
    if (work.length > 0 && last?.phase !== 'writing' && !force) throw occupied(part.name, work)

    const saved = variablesOf(part.content)
    saved.delete(restoreRecord)
    let node = log.best.node
    const mark = (phase: RestoreRecord['phase']) => {
      const record = { phase, backup: backup.checksum, saved_ms: Date.parse(backup.saved) }
      return setVariable(ask, pid(schedulerStateId, node), restoreRecord, pack(record))
    }
    return {
      async begin() {
        await mark('writing')
        // A scheduler that is elected from now on finds the mark by itself.
        for (const each of log.voters) {
          const { leading } = await ask(pid(schedulerLeaderId, each), ReloadRecords, {}, reloadMs)
          // It watches the mark through its own node, and only one node can write to the log.
          if (leading) node = each
        }
      },
      async write() {
        // Read again, because the scheduler may have written until it stopped.
        const stale = new Map(await readVariables(ask, log.best))
        stale.delete(restoreRecord)
        await replaceVariables(ask, pid(schedulerStateId, node), stale, saved)
        await mark('written')
      },
    }
  },
}

function restoreIn(variables: Variables): RestoreRecord | undefined {
  const value = variables.get(restoreRecord)
  return value && (unpack(value) as RestoreRecord)
}

/**
 * The last restore, as the leading scheduler has recorded it. Undefined if there was none.
 * @throws CommandError NO_SCHEDULER
 */
export async function lastRestore({
  client,
  ask,
}: Pick<Cluster, 'client' | 'ask'>): Promise<RestoreRecord | undefined> {
  const { node } = (await callScheduler(client, GetScheduler, {})).get_scheduler.scheduler
  const { value } = await ask(pid(schedulerStateId, node), FetchVariable, { name: restoreRecord })
  return value && (unpack(value) as RestoreRecord)
}
