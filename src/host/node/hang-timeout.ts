/** Decides whether, and from when on, a node that hangs is killed. */
import type { Node } from '../../runtime/index.ts'
import type { Log } from '../../runtime/ports.ts'
import { DEFAULT_HANG_TIMEOUT_VARIABLE } from '../../workloads/module.ts'
import { killWhenHung, warnWhenHung } from './watchdog.ts'

/** The actor that `entities()` adds to a node. An actor may also spawn it later. */
const ENTITIES = 'entities-supervisor'
const LOOK_MS = 1000

/**
 * A timeout that the user has chosen applies at once. The default of services applies only to a node that is up
 * and has entities, because other modules may block for as long as they like. They only get a warning.
 * @returns a function to call when the node is up
 */
export function watchForHangs(timeoutMs: number, log: Log): (node: Node) => void {
  const fail = (problem: string) =>
    log.write('warn', `nothing will notice if this node hangs: ${problem}`)
  if (process.env[DEFAULT_HANG_TIMEOUT_VARIABLE] !== String(timeoutMs)) {
    if (timeoutMs > 0) killWhenHung(timeoutMs, fail)
    return () => {}
  }
  const stopWarning = warnWhenHung(timeoutMs, fail)
  const awaitEntities = (node: Node): void => {
    if (node.cell(ENTITIES) === undefined) setTimeout(awaitEntities, LOOK_MS, node).unref()
    else {
      stopWarning()
      killWhenHung(timeoutMs, fail)
    }
  }
  return awaitEntities
}
