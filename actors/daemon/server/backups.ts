/** The actor that saves the regular backups of a server. */

import { type ChildSpec, child, statechart } from '../../../src/runtime/index.ts'
import { daemonActorId, restartBackoff } from '../periodic.ts'
import { backupsMachine } from './backups/machine.ts'
import type { BackupsArgs, BackupsState } from './backups/state.ts'
import type { ServerState } from './state.ts'

const behaviour = statechart<BackupsState, [], BackupsArgs>({
  label: 'backups',
  messages: [],
  machine: backupsMachine,
  handlers: {},
})

export function saveBackups(server: ServerState): ChildSpec {
  const args: BackupsArgs = {
    daemon: server.daemon,
    isReady: () => server.waiting === undefined,
    onStart(state) {
      server.backups = state
    },
  }
  const id = daemonActorId('backups')
  return child({ id, behaviour, args, restart: 'permanent', backoff: restartBackoff })
}
