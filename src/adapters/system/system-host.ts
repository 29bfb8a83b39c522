/** Facts of this machine. */
import { execFile } from 'node:child_process'
import { readFile, stat } from 'node:fs/promises'
import { hostname, networkInterfaces } from 'node:os'
import { promisify } from 'node:util'
import type { Host } from '../../runtime/ports.ts'
import { hostOf, splitAddresses } from '../nats/address.ts'
import { residentBytes, spareMemory, usableCpus, usableMemory } from './host-limits.ts'
import { addressAmong } from './own-addresses.ts'
import { findGroupName, findUser, ownUser } from './users.ts'

async function bootId(): Promise<string> {
  try {
    return (await readFile('/proc/sys/kernel/random/boot_id', 'utf8')).trim()
  } catch {
    // Linux creates its devices anew at each boot.
    if (process.platform === 'linux') return `devices-${(await stat('/dev/null')).ctimeMs}`
    // macOS.
    const { stdout } = await promisify(execFile)('sysctl', ['-n', 'kern.bootsessionuuid'])
    return stdout.trim()
  }
}

/** This machine behind the `Host` port. */
export const systemHost: Host = {
  hostname: hostname(),
  ip() {
    const addresses = Object.values(networkInterfaces()).flatMap((each) => each ?? [])
    const reachable = addresses.filter(({ internal }) => !internal)
    const best = reachable.find(({ family }) => family === 'IPv4') ?? reachable[0]
    return best?.address ?? '127.0.0.1'
  },
  addressInCluster: (present) =>
    addressAmong(splitAddresses(process.env.MESETA_NATS_URL ?? '').map(hostOf), present),
  cpus: () => usableCpus(),
  memory: usableMemory,
  spareMemory,
  ownProcess: () => ({ pid: process.pid, residentBytes: residentBytes() }),
  bootId,
  user(name) {
    const isOwn = name === undefined || name === String(process.getuid?.())
    return isOwn ? ownUser() : findUser(name)
  },
  groupName: (gid) => findGroupName(String(gid)),
  env: () => process.env,
}
