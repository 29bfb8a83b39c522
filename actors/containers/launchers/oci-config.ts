/** The configuration with which an OCI runtime starts a container. Pure. */
import type { LinuxInfo } from '../../../protocol/v1/container.ts'
import type { WindowSize } from '../../../src/containers/exec/input.ts'
import { imageCapabilities } from '../../../src/containers/images/index.ts'
import type { Rights } from '../../../src/runtime/index.ts'
import { maskedPaths, readonlyPaths } from './masked-paths.ts'
import { withNestingHook } from './nested-cgroups.ts'
import type { PlannedMount, RuntimeEdits } from './oci-mounts.ts'

export interface BundleOptions {
  readonly mounts: readonly PlannedMount[]
  readonly argv: readonly string[]
  readonly env: readonly string[]
  readonly directory: string
  readonly user: { readonly uid: number; readonly gid: number; readonly groups: readonly number[] }
  /** Absent: no terminal. */
  readonly window?: WindowSize | undefined
  /** Path of a network namespace; absent: the host's namespace. */
  readonly network?: string | undefined
  /** In a network of its own, any user may listen on ports below 1024, as in docker. */
  readonly hasOpenPorts?: boolean
  /** In a network of its own, any user may ping, as in docker. */
  readonly hasOpenPing?: boolean
  readonly rights?: Rights
  /** isolators/linux.ts has checked it. */
  readonly linux?: LinuxInfo
  readonly hostname?: string | undefined
  readonly domainname?: string | undefined
  /** Besides the usual ones. */
  readonly masked?: readonly string[]
  readonly seccomp?: object | undefined
  readonly edits?: RuntimeEdits | undefined
}

export function bundleConfig(options: BundleOptions): object {
  const { argv, env, directory, user, network, hostname, domainname } = options
  const { window, rights = {}, linux = {}, edits, masked = [] } = options
  const { uid, gid } = user
  const sysctl = {
    ...(options.hasOpenPorts &&
      network !== undefined && { 'net.ipv4.ip_unprivileged_port_start': '0' }),
    ...(options.hasOpenPing &&
      network !== undefined && { 'net.ipv4.ping_group_range': '0 2147483647' }),
    ...Object.fromEntries((linux.sysctls ?? []).map(({ key, value }) => [key, value])),
  }
  const apart = ['mount', 'cgroup', 'uts', ...(linux.share_pid_namespace ? [] : ['pid'])]
  if (linux.ipc_mode !== 'SHARE_PARENT') apart.push('ipc')
  return {
    ociVersion: '1.0.0',
    process: {
      ...terminalOf(window),
      user: { uid, gid, additionalGids: [...new Set([...user.groups, ...(edits?.groups ?? [])])] },
      args: [...(edits?.wrapper ?? []), ...argv],
      env,
      cwd: directory,
      capabilities: capabilitiesOf(rights, uid),
      rlimits: Object.entries(rights.limits ?? {}).flatMap(([name, { soft, hard }]) =>
        hard === undefined
          ? []
          : [{ type: `RLIMIT_${name.toUpperCase()}`, soft: soft ?? hard, hard }],
      ),
      ...(rights.noNewPrivileges && { noNewPrivileges: true }),
    },
    ...(hostname !== undefined && { hostname }),
    // Unlike the sysctl, this field works where /proc/sys is read-only. crun refuses both together.
    ...(domainname !== undefined && !('kernel.domainname' in sysctl) && { domainname }),
    root: { path: 'rootfs', ...(linux.read_only && { readonly: true }) },
    hooks: linux.privileged ? withNestingHook(edits?.hooks) : edits?.hooks,
    mounts: options.mounts.map(({ role, ...mount }) => mount),
    linux: {
      namespaces: [
        ...apart.map((type) => ({ type })),
        ...(network === undefined ? [] : [{ type: 'network', path: network }]),
      ],
      ...(Object.keys(sysctl).length > 0 && { sysctl }),
      ...(edits && { devices: edits.devices.map((device) => ({ uid, gid, ...device })) }),
      ...(!linux.privileged && { maskedPaths: [...maskedPaths, ...masked], readonlyPaths }),
      ...(options.seccomp !== undefined && { seccomp: options.seccomp }),
    },
  }
}

function capabilitiesOf({ capabilities }: Rights, uid: number) {
  const full = (names: readonly string[]) => names.map((name) => `CAP_${name}`)
  const { bounding = imageCapabilities, effective } = capabilities ?? {}
  // Programs of other users get privileges only from their files, unless the task asks for some.
  const own = full(effective ?? (uid === 0 ? bounding : []))
  const kept = effective !== undefined && { inheritable: own, ambient: own }
  return { bounding: full(bounding), effective: own, permitted: own, ...kept }
}

export interface ExecUser {
  readonly uid: number
  readonly gid: number
  readonly groups: readonly number[]
  readonly home?: string
}

/** The fields that run a further process of a container as another user. Only root has capabilities. */
export function processAs(
  { uid, gid, groups }: ExecUser,
  {
    capabilities: { bounding },
  }: { readonly capabilities: { readonly bounding: readonly string[] } },
): object {
  const own = uid === 0 ? bounding : []
  return {
    user: { uid, gid, additionalGids: groups },
    capabilities: { bounding, effective: own, permitted: own },
  }
}

/** The program gets a terminal of its own, which the runtime connects to the one it runs in. */
export function terminalOf(window: WindowSize | undefined): object {
  if (window === undefined) return { terminal: false }
  return { terminal: true, consoleSize: { height: window.rows, width: window.columns } }
}
