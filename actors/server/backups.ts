/** Looks regularly whether a backup is due. The files hold the schedule, so a restart loses nothing. */
import { periodic } from '../../src/host/daemon/periodic.ts'
import type { ChildSpec } from '../../src/runtime/index.ts'
import type { ServerState } from './state.ts'

const firstLookMs = 5000

export function saveBackups(server: ServerState): ChildSpec {
  return periodic('backups', firstLookMs, () => {
    const backups = server.daemon.ports.backups()
    server.backups = backups
    return (signal) => backups.look(() => server.waiting === undefined, signal)
  })
}
