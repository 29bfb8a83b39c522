/** Downloads the files of a command into its sandbox before it starts. */
import { ok } from '../../../protocol/result.ts'
import { fetcherCommand, sourceOf } from '../../../src/containers/fetcher/index.ts'
import { isPersistentVolume } from '../../../src/resources/index.ts'
import { withAccess } from '../access.ts'
import { roleOf, teamOf } from '../config.ts'
import type { Isolator } from '../isolator.ts'
import { destroyProgram, runProgram } from '../programs.ts'
import { withSentFiles } from './sent-files.ts'

/** Not in the plan, which others can read, because addresses may contain secrets. */
type FetchConfig = { readonly files: number }

export const fetch: Isolator<FetchConfig> = {
  name: 'fetch',
  plan({ command }) {
    const uris = command?.uris ?? []
    const wrong = uris.map(sourceOf).find(({ ok }) => !ok)
    if (wrong?.ok === false) return wrong
    return ok(uris.length === 0 ? undefined : { files: uris.length })
  },
  async prepare(_config, context) {
    const { run, user, containerConfig, support, ports } = context
    const { directory, cacheBytes: bytesMax, stallMs } = support.fetcher
    const job = {
      directory: run.sandbox,
      uris: containerConfig.command?.uris ?? [],
      cache: { directory, bytesMax, team: teamOf(containerConfig) },
      stallMs,
      role: roleOf(containerConfig),
      ...(user.ids !== undefined && { user: user.ids }),
      ...(user.isBuiltIn && { isApart: true }),
    }
    // Files may go into a volume.
    const linked = containerConfig.resources.filter(isPersistentVolume)
    const { reachable } =
      user.ids === undefined || linked.length === 0
        ? {}
        : await withAccess({ gid: user.ids.gid }, run, { linked }, support, ports)
    const env = ports.host.env()
    await withSentFiles(context, (received) =>
      runProgram(
        'fetch',
        { ...fetcherCommand({ ...job, received }, env), ...(reachable && { reachable }) },
        context,
      ),
    )
    return {}
  },
  destroy: (_config, run, ports) => destroyProgram('fetch', run, ports),
}
