/** The server of a host, as actors of its daemon. ../README.md draws the tree. */

import type { ChildSpec } from '../../../src/runtime/index.ts'
import { child, statechart, supervisor } from '../../../src/runtime/index.ts'
import { daemonActorId, restartBackoff } from '../periodic.ts'
import { serverMachine } from './machine.ts'
import type { ServerArgs, ServerState } from './state.ts'

export { retiredServer } from './retired.ts'
export type { ServerReport } from './state.ts'

const behaviour = statechart<ServerState, [], ServerArgs>({
  label: 'server',
  messages: [],
  machine: serverMachine,
  handlers: {},
  stopping: (_, cx) => cx.raise({ type: 'STOP' }),
})

/** Longer than the nodes and then the broker may take to stop. */
const shutdownMs = 60_000

/** The supervisor ends with a server that is removed or replaced, and fails if it keeps crashing. */
export function supervisedServer(args: ServerArgs): ChildSpec {
  const server = child({
    id: daemonActorId('server'),
    behaviour,
    args,
    restart: 'transient',
    significant: true,
    backoff: restartBackoff,
    shutdownMs,
  })
  return supervisor(daemonActorId('server-supervisor'), [server], {
    intensity: 3,
    periodMs: 60_000,
  })
}
