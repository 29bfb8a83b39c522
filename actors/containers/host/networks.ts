/**
 * Networks configured on the agent's host for the Container Network Interface
 * (https://www.cni.dev/docs/spec).
 */
import type { ContainerInfo, NetworkInfo } from '../../../protocol/v1/container.ts'
import { isIpAddress } from '../../../src/base/input/ip-address.ts'
import { type Disk, DiskError } from '../../../src/runtime/index.ts'
import type { ContainerPaths } from '../paths.ts'
import { readText } from '../record.ts'

export interface Networks {
  /** Directory of the operator's network configurations. */
  readonly configs: string
  /** Directories of the plugins. */
  readonly plugins: readonly string[]
  /** The container whose network this one shares, unless it names its own. */
  readonly shared?: ContainerPaths
}

/** One plugin in the configuration of a network. */
export interface PluginConfig {
  readonly type: string
  readonly [key: string]: unknown
}

export interface NetworkConfig {
  readonly name: string
  readonly cniVersion: string
  readonly plugins: readonly PluginConfig[]
}

/** The default meaning of `--net bridge`. */
const bridge: NetworkConfig = {
  name: 'bridge',
  cniVersion: '0.4.0',
  plugins: [
    {
      type: 'bridge',
      bridge: 'meseta0',
      isGateway: true,
      ipMasq: true,
      hairpinMode: true,
      ipam: {
        type: 'host-local',
        ranges: [[{ subnet: '10.87.0.0/16' }]],
        routes: [{ dst: '0.0.0.0/0' }],
      },
    },
    { type: 'portmap', capabilities: { portMappings: true } },
    { type: 'firewall' },
  ],
}

/** @throws Error that lists the existing networks */
export async function networkNamed(
  name: string,
  { configs }: Networks,
  disk: Disk,
): Promise<NetworkConfig> {
  const known = await readConfigs(configs, disk)
  const found = known.find((each) => each.name === name) ?? (name === bridge.name ? bridge : null)
  if (found) return found
  const names = [...new Set(['host', 'none', bridge.name, ...known.map((each) => each.name)])]
  throw new Error(`there is no network '${name}' on this host; it has ${names.join(', ')}`)
}

async function readConfigs(folder: string, disk: Disk): Promise<NetworkConfig[]> {
  const files = await disk.list(folder).catch((error: unknown) => {
    if (error instanceof DiskError) return []
    throw error
  })
  const configs: NetworkConfig[] = []
  for (const file of files.filter((each) => /\.(conf|conflist|json)$/.test(each))) {
    try {
      const config = JSON.parse(await readText(`${folder}/${file}`, { disk }))
      const { name, cniVersion = '0.4.0', plugins = [config] } = config
      configs.push({ name, cniVersion, plugins })
    } catch (error) {
      throw new Error(`${folder}/${file}: ${(error as Error).message}`)
    }
  }
  return configs
}

/**
 * The input of a plugin. The task's settings are where Mesos' own plugins and the CNI plugins look
 * for them.
 */
export function pluginInput(
  { name, cniVersion }: NetworkConfig,
  plugin: PluginConfig,
  wanted: NetworkInfo,
  prevResult: unknown,
): object {
  const { portMappings = false, ips = false } = (plugin.capabilities ?? {}) as Capabilities
  const addresses = addressesIn(wanted)
  const mappings = (wanted.port_mappings ?? []).map(
    ({ host_port, container_port, protocol = 'tcp' }) => ({
      hostPort: host_port,
      containerPort: container_port,
      protocol: protocol.toLowerCase(),
    }),
  )
  const runtimeConfig = {
    ...(portMappings && { portMappings: mappings }),
    ...(ips && addresses.length > 0 && { ips: addresses }),
  }
  const args = {
    ...(plugin.args as object | undefined),
    'org.apache.mesos': { network_info: wanted },
    ...(addresses.length > 0 && { cni: { ips: addresses } }),
  }
  return {
    ...plugin,
    name,
    cniVersion,
    args,
    ...(Object.keys(runtimeConfig).length > 0 && { runtimeConfig }),
    ...(prevResult !== undefined && { prevResult }),
  }
}

/** Since CNI 0.4.0, each plugin gets the result of the whole network back when it is left. */
export function inputForDelete(input: { readonly cniVersion?: string }, result: object): object {
  const isOld = /^0\.[123]\./.test(input.cniVersion ?? '')
  return isOld ? input : { ...input, prevResult: result }
}

interface Capabilities {
  readonly portMappings?: boolean
  readonly ips?: boolean
}

/** Whether one of its plugins maps ports of the host. */
export function mapsPorts({ plugins }: NetworkConfig): boolean {
  return plugins.some(({ capabilities }) => (capabilities as Capabilities)?.portMappings === true)
}

/** Whether a container uses another network than its host. */
export function hasOwnNetwork(container: ContainerInfo | undefined): boolean {
  return (container?.network_infos ?? []).some(({ name = 'host' }) => name !== 'host')
}

/** Addresses that a task requests. */
export function addressesIn({ ip_addresses = [] }: NetworkInfo): string[] {
  return ip_addresses.flatMap(({ ip_address }) => ip_address ?? [])
}

/** An address without its prefix length, in a canonical form. */
export function withoutPrefix(address: string): string {
  const plain = address.replace(/\/.*/, '')
  const isVersion6 = plain.includes(':') && isIpAddress(plain)
  return isVersion6 ? new URL(`http://[${plain}]`).hostname.slice(1, -1) : plain
}
