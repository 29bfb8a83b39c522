/**
 * All that the daemon of a host, and the commands that change a host, need from the world.
 * test/simulation/servers has the twins.
 */
import { systemRandom } from '../../adapters/system/system-random.ts'
import type { Random } from '../../runtime/ports.ts'
import type { KeyPorts } from '../../security/broker/ports.ts'
import { systemKeyPorts } from '../../security/broker/ports.ts'
import type { ProcessPorts } from '../processes/ports.ts'
import { systemProcessPorts } from '../processes/ports.ts'
import type { ClusterCalls } from './cluster.ts'
import { systemCluster } from './cluster.ts'
import type { Https } from './https.ts'
import { accepts, exchange } from './https-client.ts'
import { listenHttps } from './https-server.ts'
import type { Machine } from './machine.ts'
import { systemMachine } from './machine.ts'

export interface HostPorts extends KeyPorts, ProcessPorts {
  /** For pauses and turns. Secrets come from `entropy`. */
  readonly random: Random
  readonly machine: Machine
  readonly https: Https
  readonly cluster: ClusterCalls
}

export function systemHostPorts(): HostPorts {
  return {
    ...systemKeyPorts,
    ...systemProcessPorts,
    random: systemRandom(),
    machine: systemMachine,
    https: { exchange, accepts, listen: listenHttps },
    cluster: systemCluster,
  }
}
