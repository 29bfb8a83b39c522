/**
 * A server's replica of the state that holds the authority of its cluster. `meseta daemon` starts
 * it. Its ids differ from the `state` module's ids, so that commands do not confuse the two.
 */
import Type from 'typebox'
import { authorityLog, authorityState } from '../../protocol/hosts/servers.ts'
import { nodeModule } from '../../src/runtime/index.ts'
import { log, logOptions, logSettings } from '../log/index.ts'
import { state } from '../state/index.ts'

export default nodeModule({
  name: 'authority',
  summary: 'A replica of the keys and the list of servers.',
  options: Type.Object({
    work_dir: Type.String({ description: 'directory of the replica' }),
    ...logSettings,
  }),
  children: ({ work_dir: path, ...settings }, { node }) => [
    log({ id: authorityLog, path, ...logOptions(settings, node) }),
    state({ node, log: authorityLog, id: authorityState }),
  ],
})
