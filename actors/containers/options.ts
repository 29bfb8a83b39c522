/** The agent's options for containers. Names and defaults match Mesos, if it has them. */
import Type, { type Static } from 'typebox'

export const containerOptions = {
  isolation: Type.String({
    default: 'posix/cpu,posix/mem',
    description:
      'limits for every task, separated by commas: cgroups/cpu, cgroups/mem, cgroups/pids, disk/du or disk/xfs, and linux/nnp against new privileges; with posix/cpu and posix/mem only requested limits apply',
  }),
  bounding_capabilities: Type.String({
    default: '',
    description:
      'the only Linux capabilities that tasks can have, separated by commas, as in NET_RAW,KILL; default: no limit',
    placeholder: 'NAME,...',
  }),
  effective_capabilities: Type.String({
    default: '',
    description: 'Linux capabilities of tasks that request none; default: all that their user has',
    placeholder: 'NAME,...',
  }),
  seccomp_config_dir: Type.String({
    default: '/usr/share/containers',
    description: "directory of seccomp profiles for tasks with an image, in docker's format",
    placeholder: 'DIR',
    path: true,
  }),
  seccomp_profile_name: Type.String({
    default: '',
    description:
      'seccomp profile for tasks with an image that do not name one, as in seccomp.json; by default only teams and Compose services get a filter',
    placeholder: 'NAME',
  }),
  cgroups_enable_cfs: Type.Boolean({
    default: false,
    onlyWith: 'isolation=cgroups/cpu',
    description: 'with cgroups/cpu: limit CPU time to the cpus of a task, even if others are idle',
  }),
  cgroups_pids_max: Type.Integer({
    minimum: 1,
    default: 4096,
    onlyWith: 'isolation=cgroups/pids',
    description: 'with cgroups/pids: maximum number of processes and threads in a task',
  }),
  container_disk_watch_interval_ms: Type.Integer({
    minimum: 1,
    default: 15_000,
    description: 'how often the disk usage of tasks with a disk limit is measured, ms',
  }),
  xfs_project_range: Type.String({
    default: '5000-10000',
    onlyWith: 'isolation=disk/xfs',
    description: 'with disk/xfs: numbers for the projects whose quotas limit tasks, one for each',
    placeholder: 'FIRST-LAST',
  }),
  fetcher_cache_size: Type.Number({
    minimum: 0,
    default: 2048,
    description: 'disk space for the cache of fetched files, in MB',
  }),
  image_store_size: Type.Number({
    minimum: 0,
    default: 10_240,
    description: 'disk space for the layers of images, in MB; those in use are never removed',
  }),
  containerizers: Type.String({
    default: 'mesos',
    description:
      'container runtimes, separated by commas: mesos, docker. With docker, frameworks may start containers of type DOCKER, and thereby run anything as root on this host',
  }),
  docker_socket: Type.String({
    default: '/var/run/docker.sock',
    onlyWith: 'containerizers=docker',
    description: 'socket of docker, or of a compatible daemon, for containers of type DOCKER',
    placeholder: 'PATH',
    path: true,
  }),
  docker_config: Type.String({
    default: '',
    description: "logins for image registries: the path of docker's config.json",
    placeholder: 'FILE',
    path: true,
  }),
  executor_environment_variables: Type.String({
    default: '',
    description:
      'variables for all tasks, as a JSON object such as {"LANG": "C.UTF-8"}, or the path of a file with it; a task can override them',
    placeholder: 'JSON',
    path: 'or-json',
  }),
  secrets_dir: Type.String({
    default: '/etc/meseta/secrets',
    description:
      'directory of secrets for tasks: files that tasks refer to by name; those in a subdirectory ROLE are for tasks of that role',
    placeholder: 'DIR',
    path: true,
  }),
  network_cni_config_dir: Type.String({
    default: '/etc/cni/net.d',
    description: 'directory of CNI network configurations',
    placeholder: 'DIR',
    path: true,
  }),
  network_cni_plugins_dir: Type.String({
    default: '/usr/lib/cni:/opt/cni/bin:/usr/libexec/cni',
    description: 'directories of CNI plugins, separated by colons',
    placeholder: 'DIR',
    path: true,
    separator: ':',
  }),
  gpu_devices: Type.String({
    default: '',
    description:
      'device files of the GPUs to offer, separated by commas; default: all NVIDIA cards, or else those in CDI specifications',
    placeholder: 'PATH,...',
    path: true,
    separator: ',',
  }),
  withhold_gpus: Type.Boolean({
    default: false,
    description: "offer none of this host's GPUs",
  }),
  gpu_isolation: Type.Boolean({
    default: true,
    description: 'hide the GPUs that a task without an image has not asked for',
  }),
  cdi_spec_dirs: Type.String({
    default: '/etc/cdi:/var/run/cdi',
    description:
      'directories of CDI specifications, which say what images need to use GPUs, separated by colons',
    placeholder: 'DIR',
    path: true,
    separator: ':',
  }),
  fetcher_stall_timeout_ms: Type.Integer({
    minimum: 1,
    default: 60_000,
    description: 'how long a download may stay below one byte a second before it fails, ms',
  }),
}

const options = Type.Object({ work_dir: Type.String(), ...containerOptions })
export type ContainerOptions = Static<typeof options>
