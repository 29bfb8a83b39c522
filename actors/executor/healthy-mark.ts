/** Tells a node that is on trial that it has passed its health check (protocol/work/entity-versions.ts). */
import type { TaskInfo } from '../../protocol/v1/task.ts'
import { HEALTHY_MARK, ON_TRIAL } from '../../protocol/work/entity-versions.ts'
import type { Context } from '../../src/runtime/index.ts'

/** Returns the function to call after each check that passes. It does nothing for any other task. */
export function healthyMarker(task: TaskInfo, sandbox: string, cx: Context): () => void {
  let isDue = task.command?.environment?.variables?.some(({ name }) => name === ON_TRIAL) === true
  return () => {
    if (!isDue) return
    // A directory, because writing a file would follow a link that the task has put there.
    cx.job(
      () => cx.ports.disk.makeDirectory(`${sandbox}/${HEALTHY_MARK}`),
      ({ ok }) => (isDue &&= !ok),
    )
  }
}
