/** Deletes what a transfer leaves: the former volumes, or after a failure the new ones. */

import { CloseVolumes } from '../../../protocol/agent/volume-copies.ts'
import { DestroyVolumes, UnreserveResources } from '../../../protocol/operator/index.ts'
import { invariant } from '../../../src/base/invariant.ts'
import { isPersistentVolume } from '../../../src/resources/index.ts'
import type { VolumeBinding } from '../core/groups.ts'
import { idOf, type SurveyedAgent } from '../core/survey.ts'
import { bindingOf, saveHolder } from '../data/holders.ts'
import { type DataState, removeTransfer } from '../data/state.ts'
import type { Holder } from '../data/subjects.ts'
import { isUnderWay, partsOf, type Transfer } from '../data/transfer.ts'
import { bindingIdOf } from '../data/volumes/bindings.ts'
import { agentOf, volumeIds, volumesOn } from '../data/volumes/on-agents.ts'
import { enter, listAgents, pause, request, type Steps, saveRecord, waitFor } from './steps.ts'
import { sideId } from './switch.ts'

/**
 * Attempts before the caller hears that an agent is missing. One attempt deletes, and the next
 * confirms.
 */
const QUICK_ATTEMPTS = 4
const QUICK_MS = 200
const AGAIN_MS = 5000
/** The time between attempts once an agent has been away for an hour. */
const SELDOM_MS = 300_000
const HOUR_MS = 3_600_000
const GIVE_UP_MS = 7 * 24 * HOUR_MS
/** The outcome stays this long, for a caller that has missed it. */
const KEEP_MS = 60_000

interface Leftover {
  readonly holder: Holder
  readonly binding: VolumeBinding
  /** The id under which the agent has opened the copy. */
  readonly side: string
  /** The volumes are deleted. Otherwise only the copy on their agent is closed. */
  readonly isObsolete: boolean
}

/**
 * Closes both sides, and deletes the volumes that no holder needs. The transfer ends for its caller
 * after a few attempts, but an agent that is away is tried for a week.
 */
export function* cleanUp(state: DataState, transfer: Transfer): Steps {
  invariant(!isUnderWay(transfer), 'a transfer deletes volumes only after its outcome is known')
  const { cx } = state
  const { record } = transfer
  const parts = partsOf(record)
  // These writes fail if another leader has written since, so no two leaders delete one copy each.
  for (const part of parts) yield* waitFor((resume) => saveHolder(state, part, resume))
  yield* saveRecord(state, transfer)
  let left = parts.flatMap((holder): Leftover[] => {
    const { source, target } = holder
    const isMoved = target !== undefined && target.id !== source?.id
    const obsolete = record.isDone ? 'read' : 'write'
    return (['read', 'write'] as const).flatMap((mode) => {
      const binding = mode === 'read' ? source : target
      const isObsolete = isMoved && mode === obsolete
      return binding ? { holder, binding, side: sideId(record, mode), isObsolete } : []
    })
  })
  const beginMs = cx.now()
  for (let attempt = 1; cx.now() - beginMs < GIVE_UP_MS; attempt++) {
    const rest: Leftover[] = []
    for (const each of left) if (!(yield* remove(state, each))) rest.push(each)
    left = rest
    if (left.length === 0) break
    if (attempt === QUICK_ATTEMPTS && record.phase !== 'ended') {
      const hosts = left.flatMap(({ binding, isObsolete }) => (isObsolete ? binding.host : []))
      for (const host of new Set(hosts))
        record.notes.push(`the copy on ${host} will be deleted when that host answers`)
      enter(transfer, 'ended')
    }
    const laterMs = cx.now() - beginMs < HOUR_MS ? AGAIN_MS : SELDOM_MS
    yield* pause(cx, attempt < QUICK_ATTEMPTS ? QUICK_MS : laterMs)
  }
  enter(transfer, 'ended')
  yield* pause(cx, KEEP_MS)
  removeTransfer(state, record.id)
}

/**
 * One attempt to remove a leftover. Returns whether its agent has confirmed that nothing is left.
 */
function* remove(
  state: DataState,
  { holder, binding, side, isObsolete }: Leftover,
): Steps<boolean> {
  const { cx } = state
  const find = function* (): Steps<SurveyedAgent | undefined> {
    const agents = yield* listAgents(state)
    return agents.ok ? agentOf(agents.value, binding) : undefined
  }
  const found = yield* find()
  if (found === undefined) return false
  const agent_id = { value: idOf(found) }
  const close = () => request(cx, { agent: agent_id.value }, CloseVolumes, { id: side })
  let closed = yield* close()
  while (closed.ok && 'busy' in closed.value) closed = yield* close()
  if (!closed.ok) return false
  // Volumes that are bound are never deleted, whatever the transfer's record says.
  if (!isObsolete || bindingOf(state, holder)?.id === binding.id) return true

  const volumes = [...volumesOn(found, binding).values()]
  if (volumes.length > 0)
    yield* request(cx, {}, DestroyVolumes, { destroy_volumes: { agent_id, volumes } })
  const resources = ((yield* find()) ?? found).total_resources?.filter(
    (each) => bindingIdOf(each) === binding.id && !isPersistentVolume(each),
  )
  if (resources?.length)
    yield* request(cx, {}, UnreserveResources, { unreserve_resources: { agent_id, resources } })
  const { homes: labels = [], volumes: ids = [] } = closed.value
  const isOnAgent =
    labels.includes(binding.id) || Object.values(volumeIds(binding)).some((id) => ids.includes(id))
  return !isOnAgent && volumes.length === 0 && !resources?.length
}
