/**
 * The files that tasks see as /etc/resolv.conf and /etc/nsswitch.conf. Tasks of one role share them.
 * They are rewritten in place, so that running tasks follow when names begin, end, or the host's
 * files change.
 */
import type { Ports } from '../runtime/ports.ts'
import { documentOf, namesFiles, type ResolverStatus, textOf } from './directory.ts'
import { resolverIn } from './range.ts'
import { nameServersIn, taskNsswitchConf, taskResolvConf } from './resolv-conf.ts'

type Host = Pick<Ports, 'disk' | 'host'>

export const nsswitchFile = 'nsswitch.conf'
/** Prefix of the files for tasks in a network of their own. */
const bridged = 'bridge:'

export function resolvConfFile(domain: string, hasOwnNetwork: boolean): string {
  return hasOwnNetwork ? bridged + domain : domain
}

/** The status of the resolver, unless it is from before the last boot. */
export async function resolverStatus(
  directory: string,
  { disk, host }: Host,
): Promise<ResolverStatus | undefined> {
  const status = await documentOf<ResolverStatus>(namesFiles(directory).status, disk)
  return status?.bootId === (await host.bootId()) ? status : undefined
}

/** Undefined: tasks must use the host's name servers. */
export async function resolverAddress(directory: string, ports: Host): Promise<string | undefined> {
  if ((await ports.disk.stat(namesFiles(directory).table)) === undefined) return undefined
  const { isServing, range } = (await resolverStatus(directory, ports)) ?? {}
  return isServing && range !== undefined ? resolverIn(range) : undefined
}

/** Creates or updates the files with these names. Default: those that exist. */
export async function writeTaskFiles(
  directory: string,
  ports: Host,
  wanted?: readonly string[],
): Promise<void> {
  const { disk } = ports
  const { configs } = namesFiles(directory)
  const names = wanted ?? (await disk.list(configs).catch(() => []))
  if (names.length === 0) return
  const resolver = await resolverAddress(directory, ports)
  for (const name of names) {
    const path = `${configs}/${name}`
    const text = await contentOf(name, resolver, ports)
    const data = new TextEncoder().encode(text)
    if ((await disk.stat(path)) === undefined) {
      await disk.makeDirectory(configs)
      await disk.writeFile(path, data, 0o644)
    } else if ((await textOf(path, disk)) !== text) {
      // A reader must never find it empty.
      const file = await disk.open(path, 'write')
      await file
        .write(0, data)
        .then(() => file.truncate(data.length))
        .finally(() => file.close())
    }
  }
}

async function contentOf(name: string, resolver: string | undefined, { disk }: Host) {
  if (name === nsswitchFile) {
    const own = await textOf('/etc/nsswitch.conf', disk)
    return resolver === undefined ? own : taskNsswitchConf(own)
  }
  const own = await textOf('/etc/resolv.conf', disk)
  if (resolver !== undefined) {
    const hostname = (await textOf('/proc/sys/kernel/hostname', disk)).trim()
    return taskResolvConf(own, resolver, name.replace(bridged, ''), hostname)
  }
  // A name server on the host's loopback is unreachable from there, so the one behind it is used.
  const isUnreachable =
    name.startsWith(bridged) && nameServersIn(own).every((server) => server.startsWith('127.'))
  return (isUnreachable && (await textOf('/run/systemd/resolve/resolv.conf', disk))) || own
}
