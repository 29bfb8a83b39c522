/** States: named variables in a replicated log. `meseta start state` hosts one. Guide: docs/develop/log.md. */
import Type from 'typebox'
import { nodeModule } from '../../src/runtime/index.ts'
import { log, logOptions, logSettings } from '../log/index.ts'
import { state } from './variables.ts'

export { replicatedState, replicatedStateWith } from './replicated/actor.ts'
export { reportProblems } from './replicated/problems.ts'
export type { ReplicatedStateOptions } from './replicated/settings.ts'
export { SortedNames } from './sorted-names.ts'
export { PURGE_MS, type StateOptions, state } from './variables.ts'

/** A log other than the masters' log. */
const LOG_ID = 'state-log'

export default nodeModule({
  name: 'state',
  summary: 'A log replica with named variables, for frameworks and other programs.',
  options: Type.Object({
    work_dir: Type.String({
      description: 'directory of the replica',
      default: '/var/lib/meseta/state',
    }),
    ...logSettings,
  }),
  children({ work_dir: path, ...settings }, { node }) {
    return [log({ id: LOG_ID, path, ...logOptions(settings, node) }), state({ node, log: LOG_ID })]
  },
})
