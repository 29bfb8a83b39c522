/**
 * Gives tasks the secrets of the cluster. A launch carries their values, as with any framework, so
 * only the task's agent gets them, and no agent can ask for one. Masters and agents seal such values
 * (src/security/secrets/sealed.ts).
 */
import type { TaskInfo } from '../../../protocol/v1/index.ts'
import type { Secret } from '../../../protocol/v1/resources.ts'
import type { Reason } from '../../../protocol/work/index.ts'
import type { Encrypted } from '../../../src/security/secrets/index.ts'
import { tasksOf } from '../../../src/workloads/parts.ts'
import type { TaskGroup } from '../core/groups.ts'
import { because } from '../core/reasons.ts'
import type { Launch } from '../placement/launch/placed.ts'
import { formerValueOf } from '../services/updates/secrets.ts'
import { ServiceWorkload } from '../services/workload.ts'
import type { SchedulerState } from '../state.ts'
import { openSecret } from './store.ts'
import { secretOf, secretsIn } from './uses.ts'

/** By the name in the document. Those that the agent must have as files are left out. */
function valuesFor(state: SchedulerState, group: TaskGroup, version: number) {
  const values = new Map<string, Encrypted>()
  if (state.secrets.stored.size === 0) return values
  const workload = state.workloads.get(group.record)
  for (const name of secretsIn(group.template(version))) {
    const secret = state.secrets.stored.get(secretOf(group.name, name))
    const former =
      workload instanceof ServiceWorkload
        ? formerValueOf(secret, workload.document, version)
        : undefined
    const value = (former ?? secret)?.value
    if (value !== undefined) values.set(name, value)
  }
  return values
}

/** A secret of the pending tasks whose key is missing. They must wait, and not get an agent's file. */
export function lockedSecretOf(state: SchedulerState, group: TaskGroup): Reason | undefined {
  if (state.secrets.stored.size === 0) return undefined
  for (const version of new Set(group.pending.map((each) => each.version))) {
    for (const [name, value] of valuesFor(state, group, version)) {
      const secret = secretOf(group.name, name)
      if (openSecret(state, secret, value) !== undefined) continue
      const message = `waits for the key to the secret ${name}; if the key is lost, set the secret again`
      return because('AWAITS_SECRET_KEY', message, { secret })
    }
  }
  return undefined
}

/** Replaces the references to secrets of the cluster. Checks keep theirs: they share the task's variables. */
export function withSecretValues(
  state: SchedulerState,
  group: TaskGroup,
  version: number,
  task: TaskInfo,
): TaskInfo {
  const values = valuesFor(state, group, version)
  if (values.size === 0) return task
  const withValue = <T extends { readonly secret?: Secret }>(holder: T): T => {
    const name = holder.secret?.reference?.name ?? ''
    const value = values.get(name)
    if (value === undefined) return holder
    const data = openSecret(state, secretOf(group.name, name), value)
    if (data === undefined) throw new Error(`a task was placed without the key to ${name}`)
    return { ...holder, secret: { type: 'VALUE', value: { data } } }
  }
  const { command, container } = task
  const variables = command?.environment?.variables?.map(withValue)
  const volumes = container?.volumes?.map((volume) =>
    volume.source === undefined ? volume : { ...volume, source: withValue(volume.source) },
  )
  return {
    ...task,
    ...(variables && { command: { ...command, environment: { variables } } }),
    ...(container && volumes && { container: { ...container, volumes } }),
  }
}

/** An instance gets the names and addresses of up to 256 peers, and so does its health check. */
const PEERS_MAX = 256
const PEER_BYTES = 48

/**
 * The launches on one offer that fit into one message of the broker, with their secrets, files and
 * peers. The others wait for the rest of the offer to come back. A gang cannot be split.
 */
export function withinOneMessage(state: SchedulerState, launches: readonly Launch[]): Launch[] {
  const limit = state.cx.maxPayload / 4
  let bytes = 0
  return launches.filter((launch, index) => {
    if (bytes <= limit) bytes += bytesOf(state, launch, index)
    if (index === 0 || launch.group.together || bytes <= limit) return true
    state.dirty.add(launch.group.record)
    return false
  })
}

/** An estimate. `index`: the number of launches before it, which may be its peers. */
function bytesOf(state: SchedulerState, { group, pendingTask }: Launch, index: number): number {
  const template = group.template(pendingTask.version)
  const peers = group.run === undefined ? Math.min(group.members.length + index, PEERS_MAX) : 0
  const values = [...valuesFor(state, group, pendingTask.version).values()]
  const each = values.reduce((sum, { data }) => sum + data.length, peers * PEER_BYTES)
  return each * tasksOf(template).length + JSON.stringify(template).length
}
