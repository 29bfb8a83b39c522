/**
 * The options of docker in `linux_info`, for a container with an image. This checks them, and finds
 * what they need on the host and in the image. launchers/oci-config.ts gives them to the runtime.
 */
import { err, ok } from '../../../protocol/result.ts'
import type { LinuxInfo } from '../../../protocol/v1/container.ts'
import { findImageUser, type UnpackedImage } from '../../../src/containers/images/index.ts'
import {
  type Device,
  GROUP,
  imageOptionIn,
  isDevice,
  namespaceOfSysctl,
  sysctlProblem,
  tmpfsOptionProblem,
  tmpfsPathProblem,
} from '../../../src/containers/linux-options.ts'
import { teamLimits } from '../confinement.ts'
import { findDevices, type RuntimeDevice } from '../host/devices.ts'
import { featureRefusal } from '../host/features.ts'
import type { Isolator, LaunchInfo } from '../isolator.ts'

interface LinuxConfig {
  /** The memory that its team allows it, MB. */
  readonly memoryMb?: number
}

const allDevices: Device = { host_path: '/dev', container_path: '/dev', permissions: 'rwm' }

export const linux: Isolator<LinuxConfig> = {
  name: 'linux',
  isFileless: true,
  plan(containerConfig, { missing }) {
    const { linux_info: info = {}, mesos } = containerConfig.container ?? {}
    const option = imageOptionIn(info)
    if (option === undefined) return ok(undefined)
    if (mesos?.image === undefined)
      return err(`this agent does not support linux_info.${option} for a task without an image`)
    const problem = problemOf(info) ?? (info.init_process && featureRefusal('init', missing))
    if (problem) return err(problem)
    const { mem = 0 } = teamLimits(containerConfig)
    return ok(mem > 0 ? { memoryMb: Math.ceil(mem) } : {})
  },
  async prepare({ memoryMb }, { containerConfig, support, ports }, before) {
    const { container, command: { shell = true } = {}, builtInUser } = containerConfig
    const info = container?.linux_info ?? {}
    const conflict = conflictOf(info, before)
    if (conflict !== undefined) throw new Error(conflict)
    const { devices = [], mounts = [], hooks = {}, groups = [] } = before.edits ?? {}
    const byPath = new Map<string, RuntimeDevice>()
    for (const wanted of [...(info.privileged ? [allDevices] : []), ...devicesOf(info)]) {
      for (const { uid, gid, ...device } of await findDevices(wanted, ports.disk)) {
        // Hosts reserve devices for groups such as `render`, which a built-in user cannot join.
        const isOwn = builtInUser !== undefined && wanted !== allDevices
        byPath.set(device.path, isOwn ? device : ({ ...device, uid, gid } as RuntimeDevice))
      }
    }
    // Its GPU devices belong to its user.
    for (const { path } of devices) byPath.delete(path)
    const source = info.init_process ? support.initProgram : undefined
    // In `/dev`, it adds nothing to the image's files. But a volume there would hide it.
    const hasDevVolume = container?.volumes?.some((each) => /^\/+dev\/*$/.test(each.container_path))
    const initPath = hasDevVolume ? '/.meseta-init' : '/dev/init'
    const init = { destination: initPath, type: 'bind', source, options: ['bind', 'ro'] }
    const edits = {
      hooks,
      devices: [...devices, ...byPath.values()],
      mounts: source === undefined ? mounts : [...mounts, init],
      groups: [...groups, ...(info.group_add ?? []).map((name) => gidOf(name, before.image))],
      // With -g, all processes of a shell command get a signal, as they do without an init.
      ...(source !== undefined && { wrapper: [initPath, ...(shell ? ['-g'] : []), '--'] }),
      ...(memoryMb !== undefined && { memoryMb }),
    }
    return { edits }
  },
}

export function devicesOf({ devices = [] }: LinuxInfo): Device[] {
  return devices.map(({ host_path, container_path = host_path, permissions = 'rwm' }) => ({
    host_path,
    container_path,
    permissions,
  }))
}

/** Frameworks send what no parser of documents has seen. */
function problemOf(info: LinuxInfo): string | undefined {
  const { tmpfs = [], sysctls = [], group_add = [] } = info
  for (const { path, options = [] } of tmpfs) {
    const problem = tmpfsPathProblem(path) ?? options.map(tmpfsOptionProblem).find(Boolean)
    if (problem !== undefined) return `the tmpfs '${path}' ${problem}`
  }
  for (const { key, value } of sysctls) {
    const problem = sysctlProblem(key, value)
    if (problem !== undefined) return `the sysctl '${key}' ${problem}`
  }
  const device = devicesOf(info).find((each) => !isDevice(each))
  if (device !== undefined)
    return `the device '${device.host_path}' needs a path in /dev, an absolute path in the image, and permissions of the letters rwm`
  const group = group_add.find((name) => !GROUP.test(name))
  return group === undefined ? undefined : `'${group}' is not the name or number of a group`
}

/** With what the earlier isolators have set up. */
function conflictOf({ sysctls = [] }: LinuxInfo, { namespaces }: LaunchInfo): string | undefined {
  const ofNetwork = sysctls.find(({ key }) => namespaceOfSysctl(key) === 'net')
  if (ofNetwork !== undefined && namespaces?.net === undefined)
    return `the sysctl ${ofNetwork.key} would change the host: give the task a network of its own, such as bridge`
  return undefined
}

function gidOf(name: string, image: UnpackedImage | undefined): number {
  const found = findImageUser(`0:${name}`, image?.accounts ?? { passwd: '', group: '' })
  if (!found.ok) throw new Error(`${found.error}: give group_add the number of the group`)
  return found.value.gid
}
