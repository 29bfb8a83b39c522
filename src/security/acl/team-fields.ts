/**
 * What a team needs for each field of a `TaskInfo` (classification.ts). The masters check users, paths
 * of the host (host-paths.ts) and offers. The agent applies the checks that stand here, and those that
 * depend on its host (actors/containers/confinement.ts). Pure.
 */
import type { CommandInfo, ExecutorInfo } from '../../../protocol/v1/command.ts'
import type {
  ContainerInfo,
  DiscoveryInfo,
  LinuxInfo,
  NetworkInfo,
} from '../../../protocol/v1/container.ts'
import type { Image, Labels, Secret, Volume } from '../../../protocol/v1/resources.ts'
import type { TaskInfo } from '../../../protocol/v1/task.ts'
import { type Classification, type Denial, free, needs, type Scope } from './classification.ts'
import { optionChecks } from './team-options.ts'

const id = { value: free } as const
const duration = { nanoseconds: free } as const
const labels: Classification<Labels> = { labels: { key: free, value: free } }

/** An agent looks for a secret only in the role of the task. */
const secret: Classification<Secret> = {
  type: free,
  reference: { name: free, key: free },
  value: { data: free },
}

/** An agent reads an image of its host as the user of the task. */
const image: Classification<Image> = {
  type: free,
  appc: needs('never'),
  docker: { name: free, credential: needs('never'), config: secret },
  cached: free,
  // An agent looks for a digest only among the images that the team may have.
  digest: free,
  pull_policy: free,
  retention: { holder: free, former: { name: free, digest: free } },
}

const volume: Classification<Volume> = {
  mode: free,
  container_path: free,
  host_path: needs('mount_host_paths'),
  image,
  source: {
    type: free,
    host_path: needs('mount_host_paths'),
    sandbox_path: { type: free, path: free },
    secret,
    // Named storage and sent files travel in this form. Agents refuse other drivers.
    docker_volume: needs('offer'),
    csi_volume: needs('never', () => [{ problem: 'has a CSI volume, which a team cannot use' }]),
  },
}

const network: Classification<NetworkInfo> = {
  // The plugins of a network refuse an address that is taken.
  ip_addresses: { protocol: free, ip_address: free },
  name: free,
  groups: free,
  labels,
  port_mappings: { host_port: needs('offer'), container_port: free, protocol: free },
  private_ports: { host_port: needs('offer'), protocol: free },
}

function sharing(isShared: boolean | undefined, { hasImage }: Scope): Denial[] {
  const problem = "has an image of a team, which cannot share the host's processes or memory"
  return isShared && hasImage ? [{ problem }] : []
}

const linux: Classification<LinuxInfo> = {
  privileged: needs('--capabilities', optionChecks.privileged),
  capability_info: needs('--capabilities'),
  bounding_capabilities: needs('--capabilities'),
  effective_capabilities: needs('--capabilities'),
  added_capabilities: needs('--capabilities'),
  sysctls: needs('--capabilities', optionChecks.sysctls),
  group_add: needs('--capabilities', optionChecks.group_add),
  tmpfs: needs('--no-memory-limit', optionChecks.tmpfs),
  shm_size: needs('--no-memory-limit', optionChecks.shm_size),
  seccomp: needs('--no-seccomp', optionChecks.seccomp),
  devices: needs('mount_host_paths'),
  share_pid_namespace: needs('never', (info, scope) => sharing(info.share_pid_namespace, scope)),
  ipc_mode: needs('never', (info, scope) => sharing(info.ipc_mode === 'SHARE_PARENT', scope)),
  share_cgroups: free,
  no_new_privileges: free,
  read_only: free,
  init_process: free,
}

export const containerFields: Classification<ContainerInfo> = {
  // Docker's options, and the variables of its command, can run anything as root.
  type: needs('never', ({ type }) =>
    type === 'DOCKER'
      ? [{ problem: 'is of type DOCKER, which a team cannot use: use MESOS with the same image' }]
      : [],
  ),
  docker: needs('never'),
  mesos: { image },
  volumes: volume,
  network_infos: network,
  linux_info: linux,
  rlimit_info: needs('--capabilities'),
  image_user: needs('--users'),
  hostname: free,
  // Such names count only in the domain of the task's role.
  names: {
    all_ports: { task_id: free, service: free, job: free },
    domainname: free,
    extra_hosts: { name: free, address: free },
    dns: free,
    dns_search: free,
  },
  // The task's role gives its team, and a service counts only in that role.
  network_policy: {
    project: { networks: free, own_networks: free, internal: free },
    open: free,
    reachable_from: free,
    service: free,
    ports: { protocol: free, host_port: needs('offer'), container_port: free, published: free },
  },
  tty_info: { window_size: { rows: free, columns: free } },
  stdin: free,
  stop_signal: free,
  workdir: free,
  replace_cmd: free,
  output_max: free,
}

const command: Classification<CommandInfo> = {
  user: needs('--users'),
  // The fetcher runs as that user.
  uris: {
    value: free,
    executable: free,
    extract: free,
    cache: free,
    revalidate: free,
    output_file: free,
  },
  environment: { variables: { name: free, type: free, value: free, secret } },
  shell: free,
  value: free,
  arguments: free,
}

/** A check runs as the user of its task, whichever it names. */
const checkCommand: Classification<CommandInfo> = { ...command, user: free }
const checkTimes = { delay_seconds: free, interval_seconds: free, timeout_seconds: free } as const

const discovery: Classification<DiscoveryInfo> = {
  visibility: free,
  name: free,
  environment: free,
  location: free,
  version: free,
  ports: { ports: { number: free, name: free, protocol: free, visibility: free, labels } },
  labels,
}

const executor: Classification<ExecutorInfo> = {
  type: free,
  executor_id: id,
  framework_id: id,
  command,
  container: containerFields,
  resources: needs('offer'),
  name: free,
  source: free,
  data: free,
  discovery,
  shutdown_grace_period: duration,
  reuse: free,
  labels,
}

export const taskInfoFields: Classification<TaskInfo> = {
  name: free,
  task_id: id,
  agent_id: needs('offer'),
  resources: needs('offer'),
  // And `--processes`, for the limit of that name.
  limits: needs('--no-memory-limit'),
  executor,
  command,
  container: containerFields,
  health_check: {
    ...checkTimes,
    consecutive_failures: free,
    grace_period_seconds: free,
    start_interval_seconds: free,
    needs_ready_file: free,
    type: free,
    command: checkCommand,
    http: { protocol: free, scheme: free, port: free, path: free, statuses: free },
    tcp: { protocol: free, port: free },
  },
  check: {
    ...checkTimes,
    type: free,
    command: { command: checkCommand },
    http: { port: free, path: free },
    tcp: { port: free },
  },
  // The masters bound these where another team waits.
  kill_policy: { grace_period: duration, drain_delay: duration, drain_last: free },
  data: free,
  labels,
  discovery,
  max_completion_time: duration,
  time_warning: { signal: free, before: duration },
  lifecycle: { type: free, may_finish: free, may_fail: free, after_main: free },
}
