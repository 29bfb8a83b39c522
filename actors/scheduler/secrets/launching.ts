/**
 * Gives tasks the secrets of the cluster. A launch carries their values, as with any framework, so
 * only the task's agent gets them, and no agent can ask for one. Masters and agents seal such values
 * (src/security/secrets/sealed.ts).
 */
import type { TaskInfo } from '../../../protocol/v1/index.ts'
import type { Image, Secret } from '../../../protocol/v1/resources.ts'
import type { Reason } from '../../../protocol/work/index.ts'
import { registryLoginSecret, roleOfName } from '../../../protocol/work/names.ts'
import type { Encrypted } from '../../../src/security/secrets/index.ts'
import { imagesOf, withImages } from '../../../src/workloads/images.ts'
import { secretOf, secretsIn } from '../../../src/workloads/uses.ts'
import { type LaunchHook, nextTemplateOf, type TaskGroup } from '../core/groups.ts'
import { because } from '../core/reasons.ts'
import { formerValueFor, openSecret, type SecretsState, secretValue } from './store.ts'

export function secretsHook(state: SecretsState): LaunchHook {
  return {
    obstacleOf: (group) => lockedSecretOf(state, group),
    bytesOf: ({ group, pendingTask }) =>
      [...valuesFor(state, group, pendingTask.version).values()].reduce(
        (sum, { data }) => sum + data.length,
        0,
      ),
    addTo: (info, group, { version }) => withSecretValues(state, group, version, info),
  }
}

/** By the name in the document. Those that the agent must have as files are left out. */
function valuesFor(state: SecretsState, group: TaskGroup, version: number) {
  const values = new Map<string, Encrypted>()
  if (state.stored.size === 0) return values
  const { created_ms = 0 } = state.workloads.get(group.record)?.document ?? {}
  const generation = group.generationOf?.(version)
  for (const name of secretsIn(group.template(version))) {
    const secret = state.stored.get(secretOf(group.name, name))
    const former =
      generation === undefined
        ? undefined
        : formerValueFor(secret, { service: group.name, created_ms, generation })
    const value = (former ?? secret)?.value
    if (value !== undefined) values.set(name, value)
  }
  return values
}

/** A secret of the pending tasks whose key is missing. They must wait, and not get an agent's file. */
function lockedSecretOf(state: SecretsState, group: TaskGroup): Reason | undefined {
  if (state.stored.size === 0) return undefined
  for (const version of new Set(group.pending.map((each) => each.version))) {
    for (const [name, value] of valuesFor(state, group, version)) {
      const secret = secretOf(group.name, name)
      if (openSecret(state, secret, value) !== undefined) continue
      return awaitsKey(secret, name)
    }
  }
  return undefined
}

function awaitsKey(secret: string, shown = secret): Reason {
  const message = `waits for the key to the secret ${shown}; if the key is lost, set the secret again`
  return because('AWAITS_SECRET_KEY', message, { secret })
}

/** Replaces the references to secrets of the cluster. Checks keep theirs: they share the task's variables. */
function withSecretValues(
  state: SecretsState,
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

/** The full name of the secret in the role of a workload, or in the nearest role above it. */
function loginSecretOf(state: SecretsState, workload: string): string | undefined {
  const secret = secretOf(workload, registryLoginSecret)
  if (state.stored.has(secret)) return secret
  const role = roleOfName(workload)
  return role?.includes('/') ? loginSecretOf(state, role) : undefined
}

export function withRegistryLogin(state: SecretsState, workload: string, image: Image): Image {
  const data = secretValue(state, loginSecretOf(state, workload) ?? '')
  if (data === undefined || image.docker === undefined) return image
  return { ...image, docker: { ...image.docker, config: { type: 'VALUE', value: { data } } } }
}

/** Gives the images of a role its own logins for registries. */
export function registryLoginHook(state: SecretsState): LaunchHook {
  return {
    obstacleOf(group) {
      const secret = loginSecretOf(state, group.name)
      if (secret === undefined || group.pending.length === 0) return undefined
      if (secretValue(state, secret) || imagesOf(nextTemplateOf(group)).length === 0)
        return undefined
      return awaitsKey(secret)
    },
    bytesOf: ({ group }) =>
      state.stored.get(loginSecretOf(state, group.name) ?? '')?.value.data.length ?? 0,
    addTo: (info, group) =>
      withImages(info, (image) => withRegistryLogin(state, group.name, image)),
  }
}
