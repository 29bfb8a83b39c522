/** Tells the scheduler which versions of entities this program reads (protocol/work/entity-versions.ts). */
import { resolve } from 'node:path'
import { ENTITY_VERSIONS_FILE } from '../../../protocol/work/entity-versions.ts'
import type { Context } from '../../../src/runtime/index.ts'

/** Does nothing outside a service. A failure costs only a warning, so it does not stop the node. */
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
