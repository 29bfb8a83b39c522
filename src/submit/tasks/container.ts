/** The container options of `meseta run`: image, files, volumes, network and limits. Pure. */
import { isIP } from 'node:net'
import { isAbsolute, resolve } from 'node:path'
import type { CommandUri } from '../../../protocol/v1/command.ts'
import type { ContainerInfo } from '../../../protocol/v1/container.ts'
import type { TaskInfo } from '../../../protocol/v1/task.ts'
import { usage } from '../../base/command-error.ts'
import { windowInfo } from '../../cluster/exec.ts'
import { sourceOf } from '../../containers/fetcher/index.ts'
import { imageSource, isArchiveName } from '../../containers/images/index.ts'
import type { PortRequest, TaskSpec } from '../../framework/index.ts'
import { parseAmount } from '../../resources/index.ts'
import { imageVolumes } from './mounts.ts'
import type { RunOptions } from './options.ts'
import { type ProcessOptions, processOf } from './process.ts'
import { rightsOf } from './rights.ts'

type Options = Pick<
  RunOptions,
  | ('image' | 'fetch' | 'volume' | 'net' | 'publish' | 'limit' | 'cpus' | 'mem' | 'disk')
  | ('interactive' | 'tty')
> &
  Partial<Pick<RunOptions, 'ip' | 'mount' | 'cap_add' | 'cap_drop' | 'ulimit'>> &
  ProcessOptions

/**
 * The parts of a task.
 * @throws CommandError USAGE
 */
export function containerOf(options: Options): Pick<TaskSpec, 'container' | 'uris' | 'limits'> {
  const image = imageOf(options)
  const volumes = [
    ...options.volume.filter(isHostVolume).map(hostVolume),
    ...imageVolumes(options.mount ?? [], (name) => imageOf({ ...options, image: name })),
  ]
  const container: ContainerInfo = {
    type: 'MESOS',
    ...(image !== undefined && { mesos: { image: { type: 'DOCKER', docker: { name: image } } } }),
    ...(volumes.length > 0 && { volumes }),
    ...networksOf(options),
    ...rightsOf(options),
    ...processOf(options),
    ...(options.interactive && { stdin: true }),
    ...(options.tty && { tty_info: windowInfo() }),
  }
  const uris = options.fetch.map((value) => uriOf(value, image))
  const limits = limitsOf(options)
  return {
    ...(Object.keys(container).length > 1 && { container }),
    ...(uris.length > 0 && { uris }),
    ...(limits !== undefined && { limits }),
  }
}

function networksOf({ net, ip = '' }: Options): Pick<ContainerInfo, 'network_infos'> {
  if (ip === '') return net === '' ? {} : { network_infos: [{ name: net }] }
  const family = isIP(ip)
  if (family === 0) throw usage(`--ip: '${ip}' is not an IP address`)
  if (['', 'host', 'none'].includes(net))
    throw usage('--ip: requires a network for the task', 'Example: --net bridge --ip 10.87.0.80')
  const protocol = family === 6 ? 'IPv6' : 'IPv4'
  return { network_infos: [{ name: net, ip_addresses: [{ protocol, ip_address: ip }] }] }
}

/** A path is on the agent's host; a downloaded archive is in the sandbox. */
function imageOf({ image, fetch }: Options): string | undefined {
  if (image === '') return undefined
  if (/^\.{0,2}\//.test(image)) return resolve(image)
  if (isArchiveName(image) && !fetch.some((uri) => fileName(uri) === image)) return resolve(image)
  const source = imageSource(image)
  if (!source.ok) throw usage(`--image: ${source.error}`)
  return image
}

function fileName(uri: string): string | undefined {
  const source = sourceOf({ value: uri })
  return source.ok ? source.value.path : undefined
}

/** Archives are unpacked, except for the image. All other files are executable. */
function uriOf(value: string, image: string | undefined): CommandUri {
  const source = sourceOf({ value })
  if (!source.ok) throw usage(`--fetch: ${source.error}`)
  if (source.value.path === image) return { value, extract: false }
  return source.value.unpack === undefined ? { value, executable: true } : { value }
}

/** Others are persistent volumes of the role, whose ids may begin with `.` or `~` too. */
export function isHostVolume(text: string): boolean {
  return /^(?:\/|(?:\.\.?|~)(?::|$)|[.~][^:]*\/)/.test(text)
}

function hostVolume(text: string) {
  const [host_path = '', container_path, mode = 'rw'] = text.split(':')
  if (!isAbsolute(host_path))
    throw usage(`--volume: '${host_path}' must be an absolute path on the agent's host`)
  if (container_path === undefined)
    throw usage(`--volume: add the mount point of ${host_path}, as in ${host_path}:data`)
  return { host_path, container_path, mode: mode === 'ro' ? ('RO' as const) : ('RW' as const) }
}

/** `8080:80`, `80` for any free port of the host, `53:53/udp`. */
export function portsOf({ publish = [], net }: Pick<Options, 'publish' | 'net'>): PortRequest[] {
  if (publish.length > 0 && ['', 'host', 'none'].includes(net))
    throw usage(
      '--publish: not needed on the network of the host, where all ports are accessible',
      'For a separate network: --net bridge',
    )
  return publish.map((text) => {
    const [, host, container, protocol] = /^(?:(\d+):)?(\d+)(?:\/(tcp|udp))?$/.exec(text) ?? []
    const numbers = [host, container].filter((each) => each !== undefined).map(Number)
    if (container === undefined || numbers.some((port) => port < 1 || port > 65_535))
      throw usage(`--publish: '${text}' must be HOST:CONTAINER or CONTAINER, as in 31080:80`)
    return {
      container: Number(container),
      ...(host !== undefined && { host: Number(host) }),
      ...(protocol !== undefined && { protocol }),
    }
  })
}

const limited = ['cpus', 'mem', 'disk', 'pids'] as const

/** `mem:512m`; `cpus` alone limits a task to its request. */
function limitsOf(options: Options): TaskInfo['limits'] {
  if (options.limit.length === 0) return undefined
  const limits: Record<string, { value: number }> = {}
  for (const text of options.limit.flatMap((each) => each.split(','))) {
    const [given = '', amount] = text.split(/[:=]/)
    const name = limited.find((each) => each === given.trim())
    if (name === undefined)
      throw usage(`--limit: '${given}' must be one of ${limited.join(', ')}, as in mem:512`)
    const requested = name === 'pids' ? 0 : options[name]
    if (amount === undefined && requested === 0)
      throw usage(`--limit: add an amount, as in ${name}:100`)
    const parsed = amount === undefined ? undefined : parseAmount(name, amount)
    if (parsed?.ok === false) throw usage(`--limit: ${name}:${amount} ${parsed.error}`)
    const value = parsed?.value ?? requested
    if (name !== 'pids' && requested === 0)
      throw usage(`--limit: requires a request for ${name}, as in --${name} ${value}`)
    if (value < requested)
      throw usage(`--limit: ${name}:${value} is less than the request, ${requested}`)
    limits[name] = { value }
  }
  return limits
}
