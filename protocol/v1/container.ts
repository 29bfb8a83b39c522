/** Containers, their networks and limits, and service discovery. */
import Type, { type Static } from 'typebox'
import { named, saturatesAt, Uint32 } from '../schemas/schema.ts'
import { ContainerNames } from './container-names.ts'
import { ContainerId } from './ids.ts'
import { ContainerPolicy } from './network-policy.ts'
import { Image, ImageDigest, Labels, Parameter, Volume } from './resources.ts'

export const NetworkProtocol = Type.Enum(['IPv4', 'IPv6'], { default: 'IPv4' })
export type NetworkProtocol = Static<typeof NetworkProtocol>

const portMapping = Type.Object({
  host_port: Uint32,
  container_port: Uint32,
  protocol: Type.Optional(Type.String()),
})
export interface PortMapping extends Static<typeof portMapping> {}
export const PortMapping = named<PortMapping>('NetworkInfo.PortMapping', portMapping)

const networkInfo = Type.Object({
  ip_addresses: Type.Optional(
    Type.Array(
      Type.Object({
        protocol: Type.Optional(NetworkProtocol),
        ip_address: Type.Optional(Type.String()),
      }),
    ),
  ),
  name: Type.Optional(Type.String()),
  groups: Type.Optional(Type.Array(Type.String())),
  labels: Type.Optional(Labels),
  port_mappings: Type.Optional(Type.Array(PortMapping)),
  /** Meseta only: ports of the host that only the tasks and hosts of the cluster may reach. */
  private_ports: Type.Optional(
    Type.Array(
      Type.Object({
        host_port: Type.Integer({ minimum: 1, maximum: 65_535 }),
        protocol: Type.Enum(['tcp', 'udp']),
      }),
    ),
  ),
})
export interface NetworkInfo extends Static<typeof networkInfo> {}
export const NetworkInfo = named<NetworkInfo>('NetworkInfo', networkInfo)

/** Linux capabilities by their kernel names without `CAP_`. */
export const LinuxCapability = Type.Enum([
  'UNKNOWN',
  'CHOWN',
  'DAC_OVERRIDE',
  'DAC_READ_SEARCH',
  'FOWNER',
  'FSETID',
  'KILL',
  'SETGID',
  'SETUID',
  'SETPCAP',
  'LINUX_IMMUTABLE',
  'NET_BIND_SERVICE',
  'NET_BROADCAST',
  'NET_ADMIN',
  'NET_RAW',
  'IPC_LOCK',
  'IPC_OWNER',
  'SYS_MODULE',
  'SYS_RAWIO',
  'SYS_CHROOT',
  'SYS_PTRACE',
  'SYS_PACCT',
  'SYS_ADMIN',
  'SYS_BOOT',
  'SYS_NICE',
  'SYS_RESOURCE',
  'SYS_TIME',
  'SYS_TTY_CONFIG',
  'MKNOD',
  'LEASE',
  'AUDIT_WRITE',
  'AUDIT_CONTROL',
  'SETFCAP',
  'MAC_OVERRIDE',
  'MAC_ADMIN',
  'SYSLOG',
  'WAKE_ALARM',
  'BLOCK_SUSPEND',
  'AUDIT_READ',
  'PERFMON',
  'BPF',
  'CHECKPOINT_RESTORE',
])
export type LinuxCapability = Static<typeof LinuxCapability>

const capabilityInfo = Type.Object({ capabilities: Type.Optional(Type.Array(LinuxCapability)) })
export interface CapabilityInfo extends Static<typeof capabilityInfo> {}
export const CapabilityInfo = named<CapabilityInfo>('CapabilityInfo', capabilityInfo)

const linuxInfo = Type.Object({
  /** Deprecated: `effective_capabilities`. */
  capability_info: Type.Optional(CapabilityInfo),
  bounding_capabilities: Type.Optional(CapabilityInfo),
  effective_capabilities: Type.Optional(CapabilityInfo),
  /**
   * Meseta only: the bounding capabilities that were asked for by name. A team's task needs its
   * team's permission for them, and has them from its start on.
   */
  added_capabilities: Type.Optional(CapabilityInfo),
  share_pid_namespace: Type.Optional(Type.Boolean()),
  seccomp: Type.Optional(
    Type.Object({
      profile_name: Type.Optional(Type.String()),
      unconfined: Type.Optional(Type.Boolean()),
      /** Meseta only: the filter that the tasks of a team get, which is as closed as Docker's. */
      default: Type.Optional(Type.Boolean()),
      /** Meseta only: the JSON text of a profile in Docker's format. */
      profile: Type.Optional(Type.String()),
    }),
  ),
  ipc_mode: Type.Optional(Type.Enum(['UNKNOWN', 'PRIVATE', 'SHARE_PARENT'])),
  /** MiB. */
  shm_size: Type.Optional(Uint32),
  share_cgroups: Type.Optional(Type.Boolean({ default: true })),
  /** Meseta only: setuid programs have no effect. */
  no_new_privileges: Type.Optional(Type.Boolean()),
  /** Meseta only, with an image: file systems in memory, with mount options such as `size=64m`. */
  tmpfs: Type.Optional(
    Type.Array(
      Type.Object({ path: Type.String(), options: Type.Optional(Type.Array(Type.String())) }),
    ),
  ),
  /** Meseta only, with an image: its files cannot be changed. */
  read_only: Type.Optional(Type.Boolean()),
  /** Meseta only, with an image: settings of the kernel for the container's own namespaces. */
  sysctls: Type.Optional(Type.Array(Parameter)),
  /** Meseta only, with an image: devices of the host, or directories with devices. */
  devices: Type.Optional(
    Type.Array(
      Type.Object({
        host_path: Type.String(),
        /** Default: `host_path`. */
        container_path: Type.Optional(Type.String()),
        /** Of the letters `rwm`, as in docker. Default: all. */
        permissions: Type.Optional(Type.String()),
      }),
    ),
  ),
  /** Meseta only, with an image: further groups of the user, by their numbers or names in the image. */
  group_add: Type.Optional(Type.Array(Type.String())),
  /** Meseta only, with an image: process 1 is a program that passes signals on and reaps orphans. */
  init_process: Type.Optional(Type.Boolean()),
  /**
   * Meseta only, with an image: all capabilities, all devices of the host, no seccomp profile, and
   * writable `/sys` and `/proc/sys`.
   */
  privileged: Type.Optional(Type.Boolean()),
})
export interface LinuxInfo extends Static<typeof linuxInfo> {}
export const LinuxInfo = named<LinuxInfo>('LinuxInfo', linuxInfo)

const unlimited = Number.MAX_SAFE_INTEGER
const rlimitValue = Type.Integer({ minimum: 0, maximum: unlimited, [saturatesAt]: unlimited })

const resourceLimit = Type.Object({
  type: Type.Optional(
    Type.Enum([
      'UNKNOWN',
      'RLMT_AS',
      'RLMT_CORE',
      'RLMT_CPU',
      'RLMT_DATA',
      'RLMT_FSIZE',
      'RLMT_LOCKS',
      'RLMT_MEMLOCK',
      'RLMT_MSGQUEUE',
      'RLMT_NICE',
      'RLMT_NOFILE',
      'RLMT_NPROC',
      'RLMT_RSS',
      'RLMT_RTPRIO',
      'RLMT_RTTIME',
      'RLMT_SIGPENDING',
      'RLMT_STACK',
    ]),
  ),
  hard: Type.Optional(rlimitValue),
  soft: Type.Optional(rlimitValue),
})

const rlimitInfo = Type.Object({ rlimits: Type.Optional(Type.Array(resourceLimit)) })
export interface RlimitInfo extends Static<typeof rlimitInfo> {}
export const RlimitInfo = named<RlimitInfo>('RLimitInfo', rlimitInfo)

const ttyInfo = Type.Object({
  window_size: Type.Optional(Type.Object({ rows: Uint32, columns: Uint32 })),
})
export interface TtyInfo extends Static<typeof ttyInfo> {}
export const TtyInfo = named<TtyInfo>('TTYInfo', ttyInfo)

const dockerInfo = Type.Object({
  image: Type.String(),
  network: Type.Optional(Type.Enum(['HOST', 'BRIDGE', 'NONE', 'USER'], { default: 'HOST' })),
  port_mappings: Type.Optional(Type.Array(PortMapping)),
  privileged: Type.Optional(Type.Boolean({ default: false })),
  parameters: Type.Optional(Type.Array(Parameter)),
  force_pull_image: Type.Optional(Type.Boolean()),
  /** Deprecated: a volume's source names its driver. */
  volume_driver: Type.Optional(Type.String()),
})
export interface DockerInfo extends Static<typeof dockerInfo> {}
export const DockerInfo = named<DockerInfo>('ContainerInfo.DockerInfo', dockerInfo)

const containerInfo = Type.Object({
  type: Type.Enum(['DOCKER', 'MESOS']),
  volumes: Type.Optional(Type.Array(Volume)),
  hostname: Type.Optional(Type.String()),
  /** Meseta only: its names, and how it resolves others. */
  names: Type.Optional(ContainerNames),
  /** Meseta only: which tasks may connect to it, and the Compose project as which it connects. */
  network_policy: Type.Optional(ContainerPolicy),
  docker: Type.Optional(DockerInfo),
  mesos: Type.Optional(Type.Object({ image: Type.Optional(Image) })),
  network_infos: Type.Optional(Type.Array(NetworkInfo)),
  linux_info: Type.Optional(LinuxInfo),
  rlimit_info: Type.Optional(RlimitInfo),
  tty_info: Type.Optional(TtyInfo),
  /**
   * Meseta only: clients can write to the standard input of the command, which is otherwise empty.
   */
  stdin: Type.Optional(Type.Boolean()),
  /**
   * Meseta only: the user is one of the image, not of the host. It is the command's `user` if there
   * is one, else the image's USER, else root.
   */
  image_user: Type.Optional(Type.Boolean()),
  /**
   * Meseta only: the signal that asks the command to end, as in `SIGQUIT`, or `image` for the
   * image's own. Default: `SIGTERM`.
   */
  stop_signal: Type.Optional(Type.String()),
  /**
   * Meseta only: an absolute path that replaces the working directory of the image, or `image` to
   * start in `/` instead of the sandbox if the image has none.
   */
  workdir: Type.Optional(Type.String()),
  /**
   * Meseta only: the `arguments` of a command without a `value` replace the image's whole CMD, as in
   * docker. Mesos keeps its first word if the image has no entrypoint.
   */
  replace_cmd: Type.Optional(Type.Boolean()),
  /**
   * Meseta only: the size in MB at which `stdout` and `stderr` are rotated; 0: never. Default: the
   * agent's `--task-output-max`.
   */
  output_max: Type.Optional(Type.Number({ minimum: 0 })),
})
export interface ContainerInfo extends Static<typeof containerInfo> {}
export const ContainerInfo = named<ContainerInfo>('ContainerInfo', containerInfo)

const containerStatus = Type.Object({
  container_id: Type.Optional(ContainerId),
  network_infos: Type.Optional(Type.Array(NetworkInfo)),
  cgroup_info: Type.Optional(
    Type.Object({ net_cls: Type.Optional(Type.Object({ classid: Type.Optional(Uint32) })) }),
  ),
  executor_pid: Type.Optional(Uint32),
  /** Meseta only: its image, and its volumes' images. Absent after a restart of the agent. */
  images: Type.Optional(Type.Array(ImageDigest)),
})
export interface ContainerStatus extends Static<typeof containerStatus> {}
export const ContainerStatus = named<ContainerStatus>('ContainerStatus', containerStatus)

const visibility = Type.Enum(['FRAMEWORK', 'CLUSTER', 'EXTERNAL'])

const port = Type.Object({
  number: Uint32,
  name: Type.Optional(Type.String()),
  protocol: Type.Optional(Type.String()),
  visibility: Type.Optional(visibility),
  labels: Type.Optional(Labels),
})
export interface Port extends Static<typeof port> {}
export const Port = named<Port>('Port', port)

const discoveryInfo = Type.Object({
  visibility,
  name: Type.Optional(Type.String()),
  environment: Type.Optional(Type.String()),
  location: Type.Optional(Type.String()),
  version: Type.Optional(Type.String()),
  ports: Type.Optional(Type.Object({ ports: Type.Optional(Type.Array(Port)) })),
  labels: Type.Optional(Labels),
})
export interface DiscoveryInfo extends Static<typeof discoveryInfo> {}
export const DiscoveryInfo = named<DiscoveryInfo>('DiscoveryInfo', discoveryInfo)
