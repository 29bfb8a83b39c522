/**
 * Tells an agent which image a task gets. A name such as `web:latest` can stand for different
 * images over time, whereas a *digest* identifies one image. The task's service or job makes an
 * `ImageChoice`, and this hook turns that choice into the fields of the launch:
 * - With a digest, the agent runs exactly that image, so that all instances of a version run the
 *   same.
 * - Without a digest, the agent must ask the registry (`cached: false`) if the choice `isFresh`, or
 *   if the pull policy is neither `missing` nor `never`. `fallback` is the digest to run while the
 *   registry is down.
 * - With `prefersNewest`, the agent asks the registry too, but may use its own copy if the registry
 *   refuses.
 * - With the policy `never`, the agent never asks the registry.
 * - `former` has the digests that a revert would return to, which the agent should retain.
 *
 * Example: a service has resolved `web:latest` to sha256:aaa. An instance that starts a week later
 * still gets sha256:aaa, even if the name has moved on.
 */
import { pullPolicyOf, withImages } from '../../../../src/workloads/images.ts'
import type { ImageChoice, LaunchHook } from '../../core/groups.ts'

export const imagesHook: LaunchHook = {
  obstacleOf: () => undefined,
  addTo: (info, group, task) =>
    withImages(info, (image, at = '') => {
      const name = image.docker?.name ?? ''
      const choice: ImageChoice = group.imageChoice?.(task.version, name) ?? {
        policy: pullPolicyOf(group.template(task.version), name),
      }
      const { policy, digest, former, prefersNewest, fallback } = choice
      const isFresh =
        digest === undefined && policy !== 'never' && (choice.isFresh || policy !== 'missing')
      // An instance of a service starts before the digest is known. The mark lets the service end
      // the instance if its version then gets another image.
      if (former !== undefined && digest === undefined) task.lacks_digest = true
      const isNewer = !isFresh && prefersNewest && policy !== 'never'
      const wanted = isFresh || isNewer ? fallback : digest
      return {
        ...image,
        ...(wanted !== undefined && { digest: wanted }),
        ...((isFresh || isNewer) && { cached: false }),
        ...(policy === 'never' && { pull_policy: 'never' as const }),
        ...(isNewer && { pull_policy: 'newer' as const }),
        ...(former && {
          retention: {
            holder: `${info.name} ${at}`,
            former: Object.entries(former).map(([name, digest]) => ({ name, digest })),
          },
        }),
      }
    }),
}
