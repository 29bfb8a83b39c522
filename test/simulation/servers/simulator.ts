/** The simulator of the daemons of servers and agents. */
import { serve } from '../runner.ts'
import { runServers } from './run.ts'

serve(({ seed }, options) => runServers(seed, options))
