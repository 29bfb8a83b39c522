/** Lets a task resolve the names of services, through a resolv.conf of its own (src/names). It also tells the resolver about a container behind the bridge. */
import { createHash } from 'node:crypto'
import { domainOf } from '../../../protocol/network/domains.ts'
import { err, ok } from '../../../protocol/result.ts'
import {
  DOCKER_RESOLVER,
  namesFiles,
  nsswitchFile,
  ownNames,
  type Resident,
  residentSuffix,
  resolvConfFile,
  resolverAddress,
  resolverStatus,
  taskNsswitchConf,
  writeTaskFiles,
} from '../../../src/names/index.ts'
import { recordSuffixes } from '../../../src/runtime/index.ts'
import { type ContainerConfig, roleOf } from '../config.ts'
import { featureRefusal } from '../host/features.ts'
import type { Isolator, IsolatorContext } from '../isolator.ts'
import type { ContainerPaths } from '../paths.ts'
import { pause, readText, writeText } from '../record.ts'
import { gatewayOf, networksOf, runInNetwork } from './network.ts'

interface NamesConfig {
  readonly directory: string
  /** Where it looks for short names. */
  readonly domain: string
}

const resolvConf = '/etc/resolv.conf'
/** A task starts without names if the resolver takes longer than this. It gets them when it is up. */
const RESOLVER_START_MS = 15_000
/** One with all ports waits longer, and then fails: it must find its own name. */
const ALL_PORTS_START_MS = 60_000

export const names: Isolator<NamesConfig> = {
  name: 'names',
  isFileless: true,
  plan(containerConfig, support) {
    const { command, container } = containerConfig
    const hasAllPorts = container?.names?.all_ports !== undefined
    if (hasAllPorts && support.names === undefined)
      return err(`it has all_ports, and ${featureRefusal('names', support.missing) ?? 'no names'}`)
    if (support.names === undefined || command === undefined) return ok(undefined)
    const { directory, isActive } = support.names
    // Other tasks stay plain processes, which start faster, until the cluster has names.
    const isLasting = command.environment?.variables?.some(({ name }) => name === 'MESETA_SERVICE')
    if (!hasAllPorts && (hasOwnFile(containerConfig) || !(isActive || isLasting)))
      return ok(undefined)
    return ok({ directory, domain: domainOf(roleOf(containerConfig)) })
  },
  async prepare(config, context, { namespaces }) {
    const { directory, domain } = config
    const { run, ports, containerConfig } = context
    const networks = (await networksOf(run, ports)) ?? []
    // Other networks need not lead to this host, and may have name servers of their own.
    const isElsewhere = networks.some(({ name }) => name !== 'bridge')
    const address = networks
      .flatMap(({ ip_addresses = [] }) => ip_addresses)
      .find(({ protocol }) => protocol === 'IPv4')?.ip_address
    if (containerConfig.container?.names?.all_ports && (isElsewhere || address === undefined))
      throw new Error('all_ports needs an IPv4 address in the network bridge, and no other network')
    if (isElsewhere) return {}
    const files = new Map([[resolvConfFile(domain, networks.length > 0), resolvConf]])
    const isPlain = containerConfig.container?.mesos?.image === undefined
    if (isPlain) {
      // A mount needs a file to cover.
      if ((await ports.disk.readFile(resolvConf).catch(() => undefined)) === undefined)
        files.clear()
      const modules = await readText('/etc/nsswitch.conf', ports)
      if (files.size > 0 && taskNsswitchConf(modules) !== modules)
        files.set(nsswitchFile, '/etc/nsswitch.conf')
    }
    if (hasOwnFile(containerConfig)) files.clear()
    if (files.size === 0 && address === undefined) return {}
    const { users, configs } = namesFiles(directory)
    await ports.disk.makeDirectory(users)
    await ports.disk.removeTree(userLink(directory, run))
    await ports.disk.symlink(run.control + recordSuffixes.pid, userLink(directory, run))
    if (address !== undefined) await announce(address, namespaces?.net, config, context)
    const resolver = await awaitResolver(directory, context)
    if (address !== undefined && resolver !== undefined && namespaces?.net !== undefined)
      await runInNetwork(namespaces.net, dockerResolverScript(address, resolver), context).catch(
        (error: Error) => {
          context.signal.throwIfAborted()
          // Few programs ask there, so the task may well work.
          ports.log.write('warn', `a task has no resolver at ${DOCKER_RESOLVER}: ${error.message}`)
        },
      )
    await writeTaskFiles(directory, ports, [...files.keys()])
    const mounts = [...files].map(([name, target]) => ({
      source: `${configs}/${name}`,
      target,
      readOnly: true,
    }))
    // They cover files of the host, so the agent may have to restore them (actors/names/host.ts).
    // In a network of its own, name-files.ts may cover them again, and restores what is on top.
    if (isPlain && namespaces?.net === undefined)
      await writeText(
        ports.disk,
        `${userLink(directory, run)}.mounts`,
        JSON.stringify(mounts),
        0o600,
      )
    return { mounts }
  },
  async destroy({ directory }, run, { disk }) {
    for (const suffix of [residentSuffix, ''])
      await disk.removeTree(residentFile(directory, run) + suffix)
    for (const suffix of ['.mounts', '']) await disk.removeTree(userLink(directory, run) + suffix)
  },
}

function hasOwnFile({ container }: ContainerConfig): boolean {
  const { volumes = [] } = container ?? {}
  return volumes.some(({ container_path }) => ['/etc', resolvConf].includes(container_path))
}

export function idOf({ control }: ContainerPaths): string {
  return createHash('sha256').update(control).digest('hex').slice(0, 32)
}

/** Keeps the resolver running while the task does, even without an agent. */
function userLink(directory: string, run: ContainerPaths): string {
  return `${namesFiles(directory).users}/task-${idOf(run)}`
}

function residentFile(directory: string, run: ContainerPaths): string {
  return `${namesFiles(directory).residents}/${idOf(run)}`
}

async function announce(
  address: string,
  namespace: string | undefined,
  { directory, domain }: NamesConfig,
  context: IsolatorContext,
): Promise<void> {
  const { disk, host } = context.ports
  const { hostname, names: given, network_infos } = context.containerConfig.container ?? {}
  const { all_ports, domainname, dns } = given ?? {}
  const names = all_ports ? [all_ports.job ?? [], ownNames(hostname, domainname)].flat() : []
  const resident: Resident = {
    ...(!mayFilterPackets(context.containerConfig) && { namespace }),
    bootId: await host.bootId(),
    address,
    gateway: await gatewayOf(context),
    domain,
    names: names.map((name) => name.toLowerCase()),
    ...(all_ports && { all_ports, ports: network_infos?.[0]?.port_mappings }),
    ...(dns && { dns }),
  }
  const draft = residentFile(directory, context.run)
  await disk.makeDirectory(namesFiles(directory).residents)
  await writeText(disk, draft, JSON.stringify(resident), 0o600)
  await disk.rename(draft, draft + residentSuffix)
}

/** As a client of a VPN does. */
function mayFilterPackets({ container }: IsolatorContext['containerConfig']): boolean {
  const { privileged, added_capabilities, effective_capabilities } = container?.linux_info ?? {}
  const given = [added_capabilities, effective_capabilities]
  return privileged || given.some((each) => each?.capabilities?.includes('NET_ADMIN'))
}

/**
 * For the container's network. With the route, queries come from the container's address: those from
 * loopback could not leave it.
 */
function dockerResolverScript(address: string, resolver: string): string {
  const chain = 'ip meseta output'
  const rules = [
    'add table ip meseta',
    `add chain ${chain} { type nat hook output priority -110; }`,
    `flush chain ${chain}`,
    ...['udp', 'tcp'].map(
      (each) =>
        `add rule ${chain} ip daddr ${DOCKER_RESOLVER} ${each} dport 53 dnat to ${resolver}`,
    ),
  ]
  const route = `local ${DOCKER_RESOLVER} dev lo src ${address} table local`
  return `ip route replace ${route} && exec nft '${rules.join('; ')}'`
}

/**
 * The first tasks of an application start together with the resolver. Resolves with its address, if
 * it serves.
 */
async function awaitResolver(
  directory: string,
  { ports, support, signal, containerConfig }: IsolatorContext,
): Promise<string | undefined> {
  // Such a task may arrive before the news that the cluster has names.
  const hasAllPorts = containerConfig.container?.names?.all_ports !== undefined
  const deadline = ports.clock.monotonic() + (hasAllPorts ? ALL_PORTS_START_MS : RESOLVER_START_MS)
  for (;;) {
    const address = await resolverAddress(directory, ports)
    if (address !== undefined || !(hasAllPorts || support.names?.isActive)) return address
    const { problem } = (await resolverStatus(directory, ports)) ?? {}
    if (problem !== undefined || ports.clock.monotonic() > deadline) {
      if (!hasAllPorts) return undefined
      throw new Error(
        `names do not work on this host: ${problem ?? 'its resolver has not started'}`,
      )
    }
    signal.throwIfAborted()
    await pause(ports, 50)
  }
}
