/** Tells the agent's firewall (../firewall/) about the bridges and the private ports of a container. */
import { err, ok } from '../../../protocol/result.ts'
import { type Bridge, inTurn, type Needs, needsFile } from '../firewall/needs.ts'
import { featureRefusal } from '../host/features.ts'
import type { Isolator } from '../isolator.ts'
import { writeText } from '../record.ts'
import { type PluginCall, pluginCallsOf, routesThroughHost } from './network.ts'

interface FirewallConfig extends Pick<Needs, 'privatePorts' | 'plugins' | 'isClosed'> {
  readonly directory: string
}

export const firewall: Isolator<FirewallConfig> = {
  name: 'firewall',
  isFileless: true,
  plan({ container }, { firewall, missing, networks }) {
    const infos = container?.network_infos ?? []
    const privatePorts = infos.flatMap(({ private_ports = [] }) => private_ports)
    const refusal = featureRefusal('private_ports', missing)
    if (privatePorts.length > 0 && (firewall === undefined || refusal !== undefined))
      return err(`a port is private, and ${refusal ?? 'cannot be closed'}`)
    const usesPlugins =
      container?.type === 'MESOS' &&
      infos.some(({ name = 'host' }) => !['host', 'none'].includes(name))
    const isClosed = container?.names?.all_ports !== undefined
    if (firewall === undefined || !(privatePorts.length > 0 || usesPlugins || isClosed))
      return ok(undefined)
    const { directory } = firewall
    const plugins = usesPlugins && { plugins: networks.plugins }
    return ok({ directory, privatePorts, ...plugins, ...(isClosed && { isClosed }) })
  },
  async prepare({ directory, ...config }, { run, ports, support }) {
    const bridges = (await pluginCallsOf(run, ports)).flatMap(bridgeOf)
    const needs: Needs = { ...config, run, bridges, bootId: await ports.host.bootId() }
    await inTurn(async () => {
      await ports.disk.makeDirectory(directory, 0o700)
      await writeText(ports.disk, `${directory}/${needsFile(run)}`, JSON.stringify(needs))
    })
    await support.firewall?.update(run).catch((error: Error) => {
      if (config.privatePorts.length > 0 || config.isClosed)
        throw new Error(`cannot close its private ports: ${error.message}`)
    })
    return {}
  },
  destroy({ directory }, run, { disk }) {
    return inTurn(() => disk.removeTree(`${directory}/${needsFile(run)}`))
  },
}

function bridgeOf({ input, result }: PluginCall): Bridge[] {
  if (!routesThroughHost(input)) return []
  const addresses = (result.ips ?? []).map(({ address }) => address)
  const ofIpv4 = addresses.filter((each) => !each.includes(':'))
  const isClosed = Boolean(input.ipMasq)
  const both = { isClosed, hasIpv6: addresses.length > ofIpv4.length }
  if (input.type === 'bridge') {
    const masqueraded = isClosed ? ofIpv4.map(networkOf) : []
    return [{ device: String(input.bridge ?? 'cni0'), masqueraded, ...both }]
  }
  const onHost = (result.interfaces ?? []).filter(({ sandbox }) => !sandbox)
  const [{ name: device } = {}] = onHost
  return device === undefined ? [] : [{ device, masqueraded: [], ...both }]
}

/** `10.87.0.0/16` for `10.87.0.5/16`. */
function networkOf(address: string): string {
  const [dotted = '', bits = '32'] = address.split('/')
  const octets = dotted.split('.').map((octet, index) => {
    const free = Math.min(8, Math.max(0, 8 * (index + 1) - Number(bits)))
    return (Number(octet) >> free) << free
  })
  return `${octets.join('.')}/${bits}`
}
