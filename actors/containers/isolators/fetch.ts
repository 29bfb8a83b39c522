/** Downloads the files of a command into its sandbox before it starts. */
import { ok } from '../../../protocol/result.ts'
import { fetcherCommand, sourceOf } from '../../../src/containers/fetcher/index.ts'
import type { Step } from '../isolator.ts'
import { destroyProgram, runProgram } from '../programs.ts'

/** Not in the plan, which others can read, because addresses may contain secrets. */
type FetchPart = { readonly files: number }

export const fetch: Step<FetchPart> = {
  name: 'fetch',
  plan({ command }) {
    const uris = command?.uris ?? []
    const wrong = uris.map(sourceOf).find(({ ok }) => !ok)
    if (wrong?.ok === false) return wrong
    return ok(uris.length === 0 ? undefined : { files: uris.length })
  },
  async prepare(_part, work) {
    const { run, user, wants, means } = work
    const { directory, cacheBytes: bytesMax, stallMs } = means.fetcher
    const job = {
      directory: run.sandbox,
      uris: wants.command?.uris ?? [],
      cache: { directory, bytesMax },
      stallMs,
      ...(user.ids !== undefined && { user: user.ids }),
    }
    await runProgram('fetch', fetcherCommand(job, work.ports.host.env()), work)
    return {}
  },
  destroy: (_part, run, ports) => destroyProgram('fetch', run, ports),
}
