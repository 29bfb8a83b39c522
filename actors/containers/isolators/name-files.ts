/**
 * The container's own files in /etc that say what it is called and how it resolves names. A task that
 * shares the files and the network of its host needs none.
 */
import { err, ok } from '../../../protocol/result.ts'
import { HOST_GATEWAY } from '../../../protocol/v1/container-names.ts'
import { containerHosts, hasResolver, withDnsSettings } from '../../../src/names/index.ts'
import type { Disk, Mount } from '../../../src/runtime/index.ts'
import { restoreCovers } from '../covers.ts'
import { hasOwnNetwork } from '../host/networks.ts'
import type { Isolator, IsolatorContext } from '../isolator.ts'
import { isFile, isWithin } from '../links.ts'
import { type ContainerPaths, setupPath } from '../paths.ts'
import { destroyProgram } from '../programs.ts'
import { readText, writeText } from '../record.ts'
import { gatewayOf, namesPath } from './network.ts'

interface NameFilesConfig {
  readonly hasImage: boolean
}

const program = 'name-files'
const WATCH_MS = 2000

export const nameFiles: Isolator<NameFilesConfig> = {
  name: program,
  plan({ command, container }, { networks }) {
    const hasImage = container?.mesos?.image !== undefined
    const isApart = hasImage || hasOwnNetwork(container) || networks.shared !== undefined
    if (container?.names?.dns?.includes(HOST_GATEWAY)) return err('dns takes only IP addresses')
    if (container?.names !== undefined && !isApart)
      return err('container.names needs an image, or a network of its own')
    return ok(command !== undefined && isApart ? { hasImage } : undefined)
  },
  async prepare({ hasImage }, context, { mounts: before = [], networks = [], namespaces, image }) {
    const { run, ports, containerConfig } = context
    const { hostname, names, linux_info } = containerConfig.container ?? {}
    const { all_ports, domainname, extra_hosts: extra, dns = [], dns_search } = names ?? {}
    const sourceOf = (path: string) => before.findLast(({ target }) => target === path)?.source
    const mounts: Mount[] = []
    const isReadOnly = !hasImage || linux_info?.read_only === true
    const write = async (name: string, text: string) => {
      const source = `${setupPath(run)}/${name}`
      const target = `/etc/${name}`
      // A mount needs a file to cover.
      if (!hasImage && !(await isFile(target, ports.disk))) return
      await writeText(ports.disk, source, text, 0o644)
      mounts.push({ source, target, readOnly: isReadOnly })
    }
    const hasVolume = (name: string) =>
      sourceOf('/etc') !== undefined ||
      containerConfig.container?.volumes?.some(({ container_path }) =>
        ['/etc', `/etc/${name}`].includes(container_path.replace(/\/$/, '')),
      )

    const gateway = await gatewayOf(context)
    const wantsHost = extra?.some(({ address }) => address === HOST_GATEWAY)
    if (wantsHost && namespaces?.net !== undefined && gateway === undefined)
      throw new Error(`extra_hosts has ${HOST_GATEWAY}, but the task's network has no gateway`)
    const host = {
      text: await readText('/etc/hosts', ports),
      name: (await readText('/proc/sys/kernel/hostname', ports)).trim() || ports.host.hostname,
    }
    const address = networks[0]?.ip_addresses?.[0]?.ip_address
    const asksResolver = all_ports !== undefined
    const own = { hostname, domainname, address, gateway, extra, asksResolver }
    const hosts = containerHosts({ host, ...own })
    if (!hasVolume('hosts') && (hasImage || hosts !== host.text)) await write('hosts', hosts)
    const needsHostname =
      (names !== undefined && hostname !== undefined) ||
      (sourceOf('/etc/hostname') === undefined &&
        (await hasHostnameFile(image?.layers ?? [], ports.disk)))
    if (needsHostname && !hasVolume('hostname'))
      await write('hostname', `${hostname ?? host.name}\n`)

    // VPN clients write this file. Only the shared one follows when names begin or end, but a task
    // with all ports has names as long as it runs.
    const needsCopy = dns.length > 0 || dns_search !== undefined || (asksResolver && !isReadOnly)
    if (needsCopy && !hasVolume('resolv.conf')) {
      const usual = await readText(sourceOf('/etc/resolv.conf') ?? '/etc/resolv.conf', ports)
      // The resolver knows a container by its address, and asks that container's servers.
      const isForwarded = address !== undefined && hasResolver(usual)
      await write('resolv.conf', withDnsSettings(usual, isForwarded ? [] : dns, dns_search))
    }
    if (!hasImage) await recordCovers([...before, ...mounts], context)
    return { mounts }
  },
  watch: {
    everyMs: ({ hasImage }) => (hasImage ? 2 ** 30 : WATCH_MS),
    atEnd: false,
    async exceeded(_config, run, ports) {
      const covers: Mount[] = JSON.parse((await readText(coversPath(run), ports)) || '[]')
      await restoreCovers(covers, program, run, ports)
      return undefined
    },
  },
  async destroy({ hasImage }, run, ports) {
    if (!hasImage) await destroyProgram(program, run, ports)
  },
}

/** Records the top mount on each of the host's files, if the agent has written its source. */
function recordCovers(
  mounts: readonly Mount[],
  { run, support, ports }: IsolatorContext,
): Promise<void> {
  const isOfAgent = ({ source }: Mount): boolean =>
    isNameFile(source, run) ||
    source === namesPath(support.networks.shared ?? run) ||
    (support.names !== undefined && isWithin(source, support.names.directory))
  const tops = [...new Map(mounts.map((mount) => [mount.target, mount])).values()]
  return writeText(ports.disk, coversPath(run), JSON.stringify(tops.filter(isOfAgent)))
}

function coversPath(run: ContainerPaths): string {
  return `${setupPath(run)}/covers.json`
}

/** They stay root's, whoever the user of the container is. */
export function isNameFile(path: string, run: ContainerPaths): boolean {
  return ['hosts', 'hostname', 'resolv.conf'].some((name) => path === `${setupPath(run)}/${name}`)
}

/** It names the machine that built the image. */
async function hasHostnameFile(layers: readonly string[], disk: Disk): Promise<boolean> {
  const found = await Promise.all(
    layers.map((layer) => disk.stat(`${layer}/etc/hostname`).catch(() => undefined)),
  )
  return found.findLast((each) => each !== undefined)?.kind === 'file'
}
