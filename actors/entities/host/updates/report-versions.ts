/**
 * Tells the scheduler which version of each entity type this program has, through a file in the
 * task's sandbox (protocol/work/entity-versions.ts).
 *
 * Code cannot read an entity that a higher version has stored. With the file, the scheduler can
 * warn before a revert from a program with `{ "order": 2 }` to one with `{ "order": 1 }`.
 */
import { resolve } from 'node:path'
import { ENTITY_VERSIONS_FILE } from '../../../../protocol/work/entity-versions.ts'
import type { Context } from '../../../../src/runtime/index.ts'

/**
 * Writes the file. Does nothing if the node does not run as a service. A failed write only means
 * that a revert may lack its warning, so the failure is logged and does not stop the node.
 */
export function reportVersions(
  cx: Context,
  types: Iterable<{ readonly label: string; readonly version: number }>,
): void {
  const { MESOS_SANDBOX: sandbox, MESETA_SERVICE: service } = cx.host.env()
  if (!sandbox || service === undefined) return
  const versions = Object.fromEntries([...types].map(({ label, version }) => [label, version]))
  const path = resolve(sandbox, ENTITY_VERSIONS_FILE)
  cx.job(
    () => cx.ports.disk.writeFile(path, Buffer.from(JSON.stringify(versions))),
    (outcome) => {
      if (!outcome.ok) cx.log('warn', `cannot write ${path}, so a revert may give no warning`)
    },
  )
}
