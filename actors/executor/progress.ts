/** Reports the progress of long downloads, in a bounded number of statuses. */
import type { Context } from '../../src/runtime/index.ts'
import { type Container, progressOf } from '../containers/index.ts'

/**
 * Time before the first report. Each pause is twice the previous one, so a day's download has 15
 * reports.
 */
const firstMs = 3000

/** @param tell receives a sentence, each time a different one */
export function watchProgress(container: Container, tell: (what: string) => void, cx: Context) {
  let told: string | undefined
  const next = (pauseMs: number) => {
    const poll = () => {
      if (container.preparing === undefined) return
      cx.job(
        () => progressOf(container.run, cx.ports),
        (outcome) => {
          if (container.preparing === undefined) return
          const what = outcome.ok ? outcome.value : undefined
          if (what !== undefined && what !== told) tell(what)
          told = what
          next(2 * pauseMs)
        },
      )
    }
    cx.after('progress', pauseMs, poll)
  }
  if (container.preparing !== undefined) next(firstMs)
}
