/** The options of `docker create` for a container of type DOCKER. Pure. */
import { basename, posix } from 'node:path'
import { err, ok, type Result } from '../../../protocol/result.ts'
import type { CommandInfo } from '../../../protocol/v1/command.ts'
import type { ContainerInfo, DockerInfo } from '../../../protocol/v1/container.ts'
import type { Volume } from '../../../protocol/v1/resources.ts'
import { inRanges, portRanges } from '../../../src/resources/index.ts'
import { amountIn, type ContainerConfig } from '../config.ts'
import { withSecretFile } from '../isolators/secrets.ts'
import type { ContainerPaths } from '../paths.ts'
import { sandboxPath } from './oci-mounts.ts'

/** Options with which the agent finds the container, notices its end and reads its output. */
const own = ['name', 'rm', 'restart', 'detach', 'cidfile', 'tty', 'interactive', 'pull']

const supported = ['type', 'docker', 'volumes', 'hostname', 'network_infos', 'output_max']
/** Mesos ignores these for docker. They promise the task no protection, so an agent does the same. */
const ignored = ['rlimit_info', 'tty_info']
const ignoredOfLinux = ['share_pid_namespace', 'ipc_mode', 'shm_size', 'share_cgroups']

const memoryMinMb = 32
const periodUs = 100_000

/** Its name in docker. */
export function dockerNameOf({ sandbox }: ContainerPaths): string {
  return `meseta-${basename(sandbox)}`
}

/** Everything except the variables and the user, which are known only at the start. */
export function createOptions(
  { command, container, resources: list, limits = {} }: ContainerConfig,
  run: ContainerPaths,
): Result<string[]> {
  const unknownField = container && unsupportedField(container)
  if (unknownField !== undefined)
    return err(`containers of type DOCKER do not have container.${unknownField}`)
  const { docker, hostname } = container ?? {}
  if (docker === undefined) return err('the container has no docker.image')
  const taken = docker.parameters?.find(({ key }) => own.includes(key))
  if (taken !== undefined) return err(`the agent sets docker's option --${taken.key} itself`)
  const secret = command?.environment?.variables?.find((each) => each.secret !== undefined)
  if (secret !== undefined)
    return err(`docker would write the secret ${secret.name} to its disk: use a volume for it`)
  const network = networkOptions(container, list)
  if (!network.ok) return network
  if (hostname !== undefined && network.value.includes('--network=host'))
    return err('a host name needs a network of the task: set docker.network to BRIDGE')
  if (amountIn(list, 'gpus') > 0) return err('containers of type DOCKER do not get GPUs')
  const options = [
    `--name=${dockerNameOf(run)}`,
    // As the launcher sets it for other tasks.
    '--oom-score-adj=1000',
    `--volume=${run.sandbox}:${sandboxPath}`,
  ]
  for (const [index, volume] of (container?.volumes ?? []).entries()) {
    const mounted = volumeOption(withSecretFile(volume, index, run), run)
    if (!mounted.ok) return err(`the volume '${volume.container_path}' ${mounted.error}`)
    options.push(mounted.value)
  }
  return ok([
    ...options,
    ...network.value,
    ...limitOptions(list, limits, docker.parameters),
    ...(hostname === undefined ? [] : [`--hostname=${hostname}`]),
    ...(docker.privileged ? ['--privileged'] : []),
    ...(docker.volume_driver === undefined ? [] : [`--volume-driver=${docker.volume_driver}`]),
    ...(docker.parameters ?? [])
      .filter((each) => each !== networkParameter(docker))
      .map(({ key, value }) => `--${key}=${value}`),
  ])
}

function unsupportedField({ mesos, linux_info = {}, ...rest }: ContainerInfo): string | undefined {
  if (mesos?.image !== undefined) return 'mesos.image'
  const ofLinux = Object.keys(linux_info).find((name) => !ignoredOfLinux.includes(name))
  if (ofLinux !== undefined) return `linux_info.${ofLinux}`
  return Object.keys(rest).find((name) => !supported.includes(name) && !ignored.includes(name))
}

/** As in Mesos, it replaces `docker.network`. Beside a network of the user, docker joins both. */
function networkParameter({ network, parameters = [] }: Partial<DockerInfo> = {}) {
  if (network === 'USER') return undefined
  return parameters.find(({ key }) => key === 'net' || key === 'network')
}

/**
 * The image and its command. A shell replaces the image's entrypoint; other commands are passed to
 * it.
 */
export function commandOptions(
  image: string,
  { shell = true, value, arguments: given = [] }: CommandInfo,
): string[] {
  if (shell && value) return ['--entrypoint=/bin/sh', '--', image, '-c', value]
  return ['--', image, ...(value ? [value] : []), ...given]
}

function networkOptions(
  container: ContainerInfo | undefined,
  list: ContainerConfig['resources'],
): Result<string[]> {
  const { network = 'HOST', port_mappings = [] } = container?.docker ?? {}
  const names = (container?.network_infos ?? []).flatMap(({ name }) => name ?? [])
  if (network === 'USER' && names.length !== 1)
    return err('the network USER needs its name in network_infos, and no other')
  if (port_mappings.length > 0 && (network === 'HOST' || network === 'NONE'))
    return err('port mappings need docker.network BRIDGE or USER')
  const usual = network === 'USER' ? names[0] : network.toLowerCase()
  const options = [`--network=${networkParameter(container?.docker)?.value ?? usual}`]
  for (const { host_port, container_port, protocol = 'tcp' } of port_mappings) {
    if (!inRanges(portRanges(list), host_port))
      return err(`the host port ${host_port} is not among the ports of the task`)
    options.push(`--publish=${host_port}:${container_port}/${protocol.toLowerCase()}`)
  }
  return ok(options)
}

/** Mesos' values. Docker always enforces the memory limit. The task's parameters override them. */
function limitOptions(
  list: ContainerConfig['resources'],
  limits: NonNullable<ContainerConfig['limits']>,
  parameters: ReadonlyArray<{ readonly key: string; readonly value: string }> = [],
): string[] {
  const cpus = amountIn(list, 'cpus')
  const memMb = amountIn(list, 'mem')
  const most = Number(limits.mem?.value ?? memMb)
  const bytes = (mb: number) => Math.round(Math.max(memoryMinMb, mb) * 2 ** 20)
  const cap = Number(limits.cpus?.value ?? Number.POSITIVE_INFINITY)
  const pids = Number(limits.pids?.value ?? Number.POSITIVE_INFINITY)
  const isBound = most > 0 && Number.isFinite(most)
  const chosen = parameters.findLast(({ key }) => key === 'memory')?.value
  return [
    ...(cpus > 0 ? [`--cpu-shares=${Math.max(2, Math.round(1024 * cpus))}`] : []),
    ...(Number.isFinite(cap)
      ? [`--cpu-period=${periodUs}`, `--cpu-quota=${Math.max(1000, Math.round(periodUs * cap))}`]
      : []),
    // The second is the sum of memory and swap. By default docker allows twice the memory.
    ...(isBound ? [`--memory=${bytes(most)}`, `--memory-swap=${chosen ?? bytes(most)}`] : []),
    ...(memMb > 0 && most > memMb ? [`--memory-reservation=${bytes(memMb)}`] : []),
    ...(Number.isFinite(pids) ? [`--pids-limit=${pids}`] : []),
  ]
}

function volumeOption(volume: Volume, { sandbox }: ContainerPaths): Result<string> {
  const { container_path, host_path, mode, source } = volume
  const { driver, driver_options } = source?.docker_volume ?? {}
  const target = posix.resolve(sandboxPath, container_path)
  if (!posix.isAbsolute(container_path) && !target.startsWith(`${sandboxPath}/`))
    return err('must be inside the sandbox')
  const from = source?.docker_volume?.name ?? source?.host_path?.path ?? host_path
  if (from === undefined) return err('has a source that docker does not have')
  const isNamed = source?.docker_volume !== undefined
  const hostPath = isNamed ? from : posix.resolve(sandbox, from)
  const isInside = posix.isAbsolute(from) || hostPath.startsWith(`${sandbox}/`)
  if (!isNamed && !isInside) return err('must come from inside the sandbox, or have a full path')
  if (driver !== undefined || driver_options !== undefined) {
    const more = (driver_options?.parameter ?? []).map(
      ({ key, value }) => `volume-opt=${key}=${value}`,
    )
    const fields = ['type=volume', `source=${hostPath}`, `target=${target}`, ...more]
    if (driver !== undefined) fields.push(`volume-driver=${driver}`)
    if (mode === 'RO') fields.push('readonly')
    return ok(`--mount=${fields.map(csvField).join(',')}`)
  }
  // Docker would interpret further colons differently.
  if (`${hostPath}${target}`.includes(':')) return err('has a colon in its path')
  return ok(`--volume=${hostPath}:${target}:${mode === 'RO' ? 'ro' : 'rw'}`)
}

/** Docker reads the option as a line of CSV. */
export function csvField(text: string): string {
  return /[",\n]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text
}
