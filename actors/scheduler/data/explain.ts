/** The sentence and the advice for each reason why a task cannot have its data. Pure. */
import type { Reason } from '../../../protocol/work/index.ts'
import { defined } from '../../../src/base/defined.ts'
import type { Write } from '../../../src/workloads/writes.ts'
import type { VolumeBinding } from '../core/groups.ts'
import { because } from '../core/reasons.ts'
import type { Workload } from '../core/workload.ts'
import {
  type Claim,
  isPath,
  type TaskClaim,
  type TransferClaim,
  type WriterClaim,
} from './admit.ts'
import { commandFor, type Data, type Holder, holderText } from './subjects.ts'
import { volumeIds } from './volumes/on-agents.ts'

const LISTED_MAX = 3

export function explainClaim(claim: Claim): Reason {
  switch (claim.by) {
    case 'writer':
      return explainWriter(claim.write, claim)
    case 'task':
      return explainTask(claim)
    case 'transfer':
      return explainTransfer(claim)
    case 'doubt':
      return because('DATA_IN_DOUBT', claim.text)
    case 'survey':
      return because(
        'DATA_IN_DOUBT',
        'after the restore, the scheduler is still looking for newer data: try again in a minute',
      )
  }
}

export function explainWriter(
  { kind, source }: Write,
  { write: { name, project } }: WriterClaim,
): Reason {
  const message = `would write to ${kind === 'path' ? '' : 'the volume '}${source}, but ${name} still writes there`
  const data = kind === 'path' ? { path: source } : { storage: source }
  return because('SECOND_WRITER', message, defined({ service: name, project, ...data }))
}

function explainTask({ data, task: { task_id, host, agent_id, state } }: TaskClaim): Reason {
  if (isPath(data))
    return because('DATA_IN_USE', `the task ${task_id} still writes to ${data}`, {
      task_id,
      host,
      path: data,
    })
  const text = `waits for the task ${task_id} on ${host} to end, which still has the storage ${data}`
  const advice = `. If the host is lost, run "meseta agent gone ${agent_id} --yes"`
  const message = state === 'unreachable' ? text + advice : text
  return because('DATA_IN_USE', message, { task_id, host, storage: data })
}

function explainTransfer({ holder, kind }: TransferClaim): Reason {
  const stopped = `is stopped for a ${kind === 'adopt' || kind === 'chown' ? 'change' : kind} of`
  if ('storage' in holder)
    return because('DATA_IN_TRANSFER', `${stopped} ${holderText(holder)}`, {
      storage: holder.storage,
    })
  const { index } = holder
  return because('DATA_IN_TRANSFER', `instance ${index} ${stopped} its data`, { index })
}

/** Undefined unless its document from a backup may be older than its data. */
export function doubtAbout({ document, isLasting }: Workload): string | undefined {
  const { name, from_backup } = document
  if (from_backup?.hint === undefined) return undefined
  return `${name} may have changed after the backup: ${from_backup.hint}. No task of it is ended, and none starts until you apply its current document. To keep the backup's document, end any newer task with "meseta task kill", and apply the output of "meseta ${isLasting ? 'service' : 'job'} export ${name}"`
}

export function missingStorage(storage: string, alternative = ''): Reason {
  const message = `mounts the storage ${storage}, which does not exist: create it with "meseta storage create ${storage} --size 1GB"${alternative}`
  return because('STORAGE_MISSING', message, { storage })
}

/** For data on several hosts. */
export function splitText(data: readonly Data[]): string {
  const [first, ...rest] = data as [Data, ...Data[]]
  const other =
    rest.find(({ binding }) => binding.host !== first.binding.host) ??
    rest.find(({ binding }) => binding.agent_id !== first.binding.agent_id) ??
    first
  const at = ({ holder, binding }: Data) => `${holderText(holder)} is on ${binding.host}`
  return `must be on one host with its group, but ${at(first)}, and ${at(other)}. Bring them together with "${commandFor('move', other.holder)} --to ${first.binding.host}"`
}

/** For one of several replicas of a state. Restoring would take the others back too. */
export function replicaAdvice(holder: Holder): string {
  return `replace the replica with "${commandFor('wipe', holder)} --yes": it then catches up from the others. Only if most replicas are lost, use "meseta backup restore-data"`
}

/** @param unrecorded other volumes that it has had */
export function lossAdvice(holder: Holder, unrecorded: readonly VolumeBinding[] = []): string {
  const service = 'service' in holder ? ` ${holder.service}` : ''
  const adoptions = unrecorded.slice(0, LISTED_MAX).map((each) => {
    const [volume] = Object.values(volumeIds(each))
    return `take the data that it has left on ${each.host} with "${commandFor('adopt', holder)} --volume ${volume}", `
  })
  return `${adoptions.join('')}restore it from a backup of the cluster with "meseta backup restore-data FILE${service}", or from a saved file with "${commandFor('restore', holder)} --file FILE", or start empty with "${commandFor('wipe', holder)} --yes"`
}
