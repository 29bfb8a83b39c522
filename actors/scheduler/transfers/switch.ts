/** The last step of a transfer, which a new leader completes. */

import { SwitchVolumes } from '../../../protocol/agent/volume-copies.ts'
import { defined } from '../../../src/base/defined.ts'
import type { VolumeBinding } from '../core/groups.ts'
import { afterEach } from '../core/state.ts'
import { idOf } from '../core/survey.ts'
import { bindingOf, noteRestored, setBinding } from '../data/holders.ts'
import type { DataState } from '../data/state.ts'
import type { Data, Host } from '../data/subjects.ts'
import { type Part, partsOf, type Transfer, type TransferRecord } from '../data/transfer.ts'
import { volumeId } from '../data/volumes/bindings.ts'
import { agentOf } from '../data/volumes/on-agents.ts'
import { folderIn } from './parts.ts'
import { listAgents, pause, request, type Steps, TransferFailure, waitFor } from './steps.ts'

export const PAUSE_MS = 100
/** An open side gets a call at least this often. */
export const KEEP_OPEN_MS = 3000

/** The volumes that a transfer reads or writes. They are on one agent. */
export interface Side extends Host {
  readonly id: string
  /** The ids of the volumes, by their names in the copy. */
  readonly volumes: Record<string, string>
}

export function sideId({ id }: TransferRecord, mode: 'read' | 'write'): string {
  return `${id}-${mode}`
}

export function sourcesByAgent(record: TransferRecord): Side[] {
  const byAgent = Map.groupBy(partsOf(record), ({ source }) => source?.agent_id)
  return [...byAgent.values()].flatMap((parts) => sideOf(record, 'read', parts) ?? [])
}

export function sideOf(
  record: TransferRecord,
  mode: 'read' | 'write',
  parts: readonly Part[] = partsOf(record),
): Side | undefined {
  const all = parts.flatMap((part) => {
    const binding = mode === 'read' ? part.source : part.target
    return binding === undefined ? [] : { part, binding }
  })
  if (all[0] === undefined) return undefined
  const volumes = all.flatMap(({ part, binding }) =>
    Object.keys(binding.volumes).map((each) => [
      folderIn(record, part, each),
      volumeId(binding, each),
    ]),
  )
  const { agent_id, host } = all[0].binding
  return { id: sideId(record, mode), agent_id, host, volumes: Object.fromEntries(volumes) }
}

/**
 * Replaces the contents of the present volumes by the copy. Waits for the agent as long as it
 * takes, because the instance could not run without that agent anyway.
 */
export function* switchInPlace(state: DataState, { record }: Transfer): Steps {
  const { cx } = state
  const { id, volumes, agent_id, host } = sideOf(record, 'write') as Side
  const parts = partsOf(record).filter(({ target }) => target !== undefined)
  for (let agent = agent_id; ;) {
    if (parts.some((part) => bindingOf(state, part)?.id !== part.target?.id))
      throw new TransferFailure('the instance has got other volumes in the meantime')
    const outcome = yield* request(cx, { agent }, SwitchVolumes, { id, volumes })
    if (outcome.ok && !outcome.value.busy) break
    if (!outcome.ok && ['CONFLICT', 'NOT_FOUND'].includes(outcome.error.code))
      throw new TransferFailure(`${host}: ${outcome.error.message}`)
    yield* pause(cx, outcome.ok ? PAUSE_MS : KEEP_OPEN_MS)
    const agents = outcome.ok ? undefined : yield* listAgents(state)
    const found = agents?.ok ? agentOf(agents.value, parts[0]?.target as VolumeBinding) : undefined
    if (found !== undefined) agent = idOf(found)
  }
  for (const holder of parts) {
    noteRestored(state, holder)
    yield* forgetFailures(state, { holder, binding: holder.target as VolumeBinding })
  }
}

/**
 * Sets the holder's binding again, which ends its backoff. Its earlier failures were on other data,
 * so they must not delay its start.
 */
export function* forgetFailures(state: DataState, data: Data): Steps {
  const binding = bindingOf(state, data.holder)
  // The holder may have got other volumes during the last request.
  if (binding?.id === data.binding.id)
    yield* waitFor((resume) => setBinding(state, data.holder, binding, resume))
}

/** Gives each part its new volumes. */
export function* bindTargets(state: DataState, { record }: Transfer): Steps {
  const parts = partsOf(record).filter(({ source, target }) => target && target.id !== source?.id)
  const bind = (part: Part, done: () => void) => {
    const created_ms = record.kind === 'move' ? part.source?.created_ms : undefined
    setBinding(state, part, { ...(part.target as VolumeBinding), ...defined({ created_ms }) }, done)
  }
  // All in one turn, so that no evaluation sees the group on two hosts.
  yield* waitFor((resume) => afterEach(parts, bind, resume))
}
