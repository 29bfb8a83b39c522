/**
 * The container's own network: a namespace, kept by a mount while the container lives, and
 * configured by the plugins of its networks. The input of each plugin is written to disk first, so
 * that it can be undone.
 */
import { basename } from 'node:path'
import { err, ok } from '../../../protocol/result.ts'
import type { NetworkInfo } from '../../../protocol/v1/container.ts'
import { isIpAddress } from '../../../src/input/ip-address.ts'
import type { Ports } from '../../../src/runtime/index.ts'
import { writeText } from '../host/cgroup-tree.ts'
import { featureRefusal } from '../host/features.ts'
import {
  addressesIn,
  mapsPorts,
  type Networks,
  networkInfo,
  networkNamed,
  pluginInput,
  withoutPrefix,
} from '../host/networks.ts'
import type { Isolator, IsolatorContext, LaunchInfo } from '../isolator.ts'
import type { ContainerPaths } from '../paths.ts'
import { setupPath } from '../paths.ts'
import { destroyProgram, forgetProgram, outputOf, runProgram } from '../programs.ts'
import { readText } from '../record.ts'

interface NetworkIsolatorConfig extends Pick<Networks, 'configs' | 'plugins'> {
  /** The container's settings for each network. None: only loopback. */
  readonly wanted: readonly NetworkInfo[]
  /** The container whose network it shares. */
  readonly joins?: ContainerPaths
}

type ProgramContext = Pick<IsolatorContext, 'run' | 'ports' | 'signal'>

const program = 'network'
const variables = { PATH: '/usr/sbin:/usr/bin:/sbin:/bin' }
const loopbackOnly = 'none'

export const network: Isolator<NetworkIsolatorConfig> = {
  name: program,
  plan({ container }, { missing, networks: { shared, ...networks } }) {
    const infos = container?.network_infos ?? []
    const named = infos.filter(({ name }) => name !== undefined && name !== 'host')
    const wanted = named.filter(({ name }) => name !== loopbackOnly)
    const nameless = infos.filter((info) => !wanted.includes(info)).map(networkFeatureUsed)
    const [asked] = nameless.filter((each) => each !== undefined)
    if (asked !== undefined)
      return err(`${asked} need a network of the task: name one, as in bridge`)
    const invalid = wanted.flatMap(addressesIn).find((each) => !isIpAddress(withoutPrefix(each)))
    if (invalid !== undefined) return err(`'${invalid}' is not an IP address`)
    if (named.length === 0) return ok(shared && { ...networks, wanted, joins: shared })
    if (wanted.length > 0 && wanted.length < named.length)
      return err(`the network '${loopbackOnly}' goes with no other`)
    const reason =
      featureRefusal('network', missing) ?? (wanted.length > 0 && featureRefusal('bridge', missing))
    return reason ? err(reason) : ok({ ...networks, wanted })
  },
  async prepare(config, context) {
    const { run, ports } = context
    const { disk } = ports
    await disk.makeDirectory(folderOf(run))
    if (config.joins !== undefined) return join(config.joins, run, ports)
    const namespacePath = namespaceOf(run)
    await writeText(disk, namespacePath, '')
    const args = [`--net=${namespacePath}`, 'ip', 'link', 'set', 'lo', 'up']
    await runProgram(program, { command: 'unshare', args, env: variables, cwd: '/' }, context)
    const infos: NetworkInfo[] = []
    for (const [index, wanted] of config.wanted.entries())
      infos.push(await attach(index, wanted, config, context))
    await nameServers(run, ports)
    await writeText(disk, infosPath(run), JSON.stringify(infos))
    return launchInfoOf(run, infos, ports)
  },
  async destroy(config, run, ports) {
    await destroyProgram(program, run, ports)
    const context = { run, ports, signal: new AbortController().signal }
    const mounts = await readText('/proc/self/mountinfo', ports)
    const isMounted = mounts.includes(` ${namespaceOf(run)} `)
    const files = await ports.disk.list(folderOf(run)).catch(() => [])
    for (const file of files.filter((name) => input.test(name)).reverse()) {
      // A reboot ends the namespace. Without one, plugins still give back the container's addresses.
      await call('DEL', file, config, context, isMounted ? namespaceOf(run) : '')
      await ports.disk.unlink(`${folderOf(run)}/${file}`)
    }
    if (!isMounted) return
    await forgetProgram(program, run, ports)
    const args = [namespaceOf(run)]
    await runProgram(program, { command: 'umount', args, env: variables, cwd: '/' }, context)
  },
}

/** Whether it was created completely. */
export async function hasNetwork(run: ContainerPaths, ports: Ports): Promise<boolean> {
  return (await readText(infosPath(run), ports)).endsWith(']')
}

/** The networks of a container from before the agent restarted. */
export async function networksOf(
  run: ContainerPaths,
  ports: Ports,
): Promise<NetworkInfo[] | undefined> {
  const text = await readText(infosPath(run), ports)
  return text.endsWith(']') && text !== '[]' ? JSON.parse(text) : undefined
}

/** Names sort in the order of the calls. */
const input = /^\d{3}-\d{3}\.json$/

/** A task's settings for a network. */
function networkFeatureUsed(info: NetworkInfo): string | undefined {
  if ((info.port_mappings ?? []).length > 0) return 'port mappings'
  if (addressesIn(info).length > 0) return 'IP addresses'
  return (info.groups ?? []).length > 0 ? 'groups' : undefined
}

/** The network of another container, which outlives this one. */
async function join(owner: ContainerPaths, run: ContainerPaths, ports: Ports): Promise<LaunchInfo> {
  const text = await readText(infosPath(owner), ports)
  if (!text.endsWith(']')) throw new Error('the network that it is to share is not there')
  await writeText(ports.disk, infosPath(run), text)
  return launchInfoOf(owner, JSON.parse(text), ports)
}

async function launchInfoOf(
  owner: ContainerPaths,
  infos: NetworkInfo[],
  { disk }: Ports,
): Promise<LaunchInfo> {
  const names = namesPath(owner)
  const hasNames = (await disk.stat(names)) !== undefined
  return {
    namespaces: { net: namespaceOf(owner) },
    ...(infos.length > 0 && { networks: infos }),
    ...(hasNames && { mounts: [{ source: names, target: '/etc/resolv.conf', readOnly: true }] }),
  }
}

/** Returns the container's addresses in the network. */
async function attach(
  index: number,
  wanted: NetworkInfo,
  config: NetworkIsolatorConfig,
  context: ProgramContext,
): Promise<NetworkInfo> {
  const { name = '', port_mappings = [] } = wanted
  const networkConfig = await networkNamed(name, config, context.ports.disk)
  if (port_mappings.length > 0 && !mapsPorts(networkConfig))
    throw new Error(
      `the network '${name}' leads no ports to tasks: none of its plugins has the capability portMappings, as portmap does`,
    )
  let result: unknown
  for (const [position, plugin] of networkConfig.plugins.entries()) {
    const file = [index, position].map((each) => String(each).padStart(3, '0')).join('-')
    const text = JSON.stringify(pluginInput(networkConfig, plugin, wanted, result))
    await writeText(context.ports.disk, `${folderOf(context.run)}/${file}.json`, text)
    const output = await call('ADD', `${file}.json`, config, context)
    result = output.trim() === '' ? result : JSON.parse(output)
  }
  const info = networkInfo(wanted, result)
  const given = addressesIn(info)
  const ignored = addressesIn(wanted).find((each) => !given.includes(withoutPrefix(each)))
  if (ignored === undefined) return info
  throw new Error(
    `the network '${name}' gave the address ${given.join(', ') || 'none'}, not ${ignored}: its plugins let tasks choose none`,
  )
}

/** Resolves with the plugin's output. */
async function call(
  command: 'ADD' | 'DEL',
  file: string,
  { plugins }: Pick<NetworkIsolatorConfig, 'plugins'>,
  context: ProgramContext,
  namespace = namespaceOf(context.run),
): Promise<string> {
  const { run, ports } = context
  const path = `${folderOf(run)}/${file}`
  const text = await readText(path, ports)
  // The input is incomplete, so the plugin was not called.
  if (command === 'DEL' && !text.endsWith('}')) return ''
  const { type } = JSON.parse(text) as { type: string }
  await forgetProgram(program, run, ports)
  const { status, output } = await outputOf(
    program,
    {
      command: '/bin/sh',
      args: ['-c', 'PATH="$CNI_PATH:$PATH"; exec "$1" < "$2"', 'sh', type, path],
      cwd: '/',
      env: {
        ...variables,
        CNI_COMMAND: command,
        CNI_CONTAINERID: basename(run.sandbox),
        CNI_NETNS: namespace,
        CNI_IFNAME: `eth${Number.parseInt(file, 10)}`,
        CNI_PATH: plugins.join(':'),
      },
    },
    context,
  )
  if (status === 0) return output
  throw new Error(`cannot ${command === 'ADD' ? 'join' : 'leave'} a network: ${reasonIn(output)}`)
}

/** A plugin that fails prints a document. */
function reasonIn(output: string): string {
  try {
    const { msg, details } = JSON.parse(output.slice(output.indexOf('{'))) as Record<string, string>
    return [msg, details].filter(Boolean).join(': ')
  } catch {
    return output.trim().split('\n').at(-1) ?? ''
  }
}

/** A name server on the host's loopback is unreachable from there, so the one behind it is used. */
async function nameServers(run: ContainerPaths, ports: Ports): Promise<void> {
  const behind = '/run/systemd/resolve/resolv.conf'
  const text = await readText('/etc/resolv.conf', ports)
  const isLocal = /^nameserver\s+127\./m.test(text) && !/^nameserver\s+(?!127\.)/m.test(text)
  if (!isLocal || (await ports.disk.stat(behind)) === undefined) return
  await writeText(ports.disk, namesPath(run), await readText(behind, ports))
}

function folderOf(run: ContainerPaths): string {
  return `${setupPath(run)}/networks`
}

/** The network of a container with this configuration; undefined: the host's. */
export function namespaceFor(
  config: NetworkIsolatorConfig | undefined,
  run: ContainerPaths,
): string | undefined {
  return config && namespaceOf(config.joins ?? run)
}

function namespaceOf(run: ContainerPaths): string {
  return `${folderOf(run)}/namespace`
}

function infosPath(run: ContainerPaths): string {
  return `${folderOf(run)}/infos`
}

function namesPath(run: ContainerPaths): string {
  return `${folderOf(run)}/resolv.conf`
}
