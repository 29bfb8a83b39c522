/** A machine that consists of a few facts, for tests and simulations. */
import type { Host, User } from '../../runtime/ports.ts'
import type { Timing } from './timing.ts'

export interface MemoryHostOptions {
  readonly hostname?: string
  readonly ip?: string
  readonly cpus?: number
  /** Bytes. */
  readonly memory?: number
  readonly env?: Readonly<Record<string, string>>
  /** Its accounts. Nodes run as the first. */
  readonly users?: readonly User[]
}

export interface MemoryHost extends Host {
  /** Restarts the machine: its boot id changes. Processes and disks are crashed separately. */
  reboot(): void
}

const account = (name: string, id: number, home: string): User => {
  return { name, uid: id, gid: id, groups: [id], home, shell: '/bin/sh' }
}
const accounts = [account('root', 0, '/root'), account('nobody', 65534, '/nonexistent')]

/**
 * Defaults: `host`, an address for documentation (RFC 5737), 4 CPUs, 8 GiB, no environment
 * variables, and the users root and nobody.
 */
export function memoryHost(options: MemoryHostOptions = {}, timing?: Timing): MemoryHost {
  const { hostname = 'host', ip = '192.0.2.1', cpus = 4, memory = 8 * 2 ** 30 } = options
  const { env = {}, users = accounts } = options
  const lookUp = <T>(find: () => T) => timing?.late(find) ?? Promise.resolve(find())
  let boots = 1
  return {
    hostname,
    ip: () => ip,
    cpus: () => cpus,
    memory: () => memory,
    bootId: () => lookUp(() => `boot-${boots}-of-${hostname}`),
    user: (name = users[0]?.name) =>
      lookUp(() => users.find((user) => user.name === name || String(user.uid) === name)),
    groupName: (gid) => lookUp(() => users.find((user) => user.gid === gid)?.name),
    env: () => env,
    reboot() {
      boots += 1
    },
  }
}
