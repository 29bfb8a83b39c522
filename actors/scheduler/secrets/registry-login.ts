/** Gives the images of a role its own logins for registries. */
import type { Image } from '../../../protocol/v1/resources.ts'
import { registryLoginSecret, roleOfName } from '../../../protocol/work/names.ts'
import { missingInOffer } from '../../../src/workloads/fit/features.ts'
import { imagesOf, withImages } from '../../../src/workloads/images.ts'
import { secretOf } from '../../../src/workloads/uses.ts'
import { nextTemplateOf } from '../core/groups.ts'
import type { LaunchHook } from '../core/launch-hook.ts'
import { because } from '../core/reasons.ts'
import { type SecretsState, secretValue } from './store.ts'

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

export function registryLoginHook(state: SecretsState): LaunchHook {
  return {
    obstacleOf(group) {
      const secret = loginSecretOf(state, group.name)
      if (secret === undefined || group.pending.length === 0) return undefined
      if (secretValue(state, secret) || imagesOf(nextTemplateOf(group)).length === 0)
        return undefined
      const message = `waits for the key to the secret ${secret}; if the key is lost, set the secret again`
      return because('AWAITS_SECRET_KEY', message, { secret })
    },
    bytesOf: ({ group }) =>
      state.stored.get(loginSecretOf(state, group.name) ?? '')?.value.data.length ?? 0,
    addTo: (info, group, _task, offer) =>
      // An agent of release 0.4.0 would refuse the task, and its master would show the value.
      missingInOffer(offer, ['image_digests']) === undefined
        ? withImages(info, (image) => withRegistryLogin(state, group.name, image))
        : info,
  }
}
