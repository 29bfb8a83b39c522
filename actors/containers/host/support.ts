/** The agent's support for containers, determined at its start from its options and its host. */
import { err, ok, type Result } from '../../../protocol/result.ts'
import { LinuxCapability } from '../../../protocol/v1/container.ts'
import { readJsonSetting } from '../../../src/input/json-setting.ts'
import type { Ports } from '../../../src/runtime/index.ts'
import type { OwnRights } from '../isolators/privileges.ts'
import { findQuotas, type Quotas } from '../isolators/quota.ts'
import { type Docker, findDocker } from '../launchers/docker.ts'
import type { MeansOptions } from '../options.ts'
import type { Run } from '../run.ts'
import { type CgroupTree, type Controller, hasController, openTree } from './cgroup-tree.ts'
import type { Feature, Missing } from './features.ts'
import { has, mountingProblem } from './mounting.ts'
import type { Networks } from './networks.ts'

export interface Means {
  /** Missing features, with the reasons. */
  readonly missing: Missing
  readonly fetcher: Fetcher
  readonly images: Images
  readonly networks: Networks
  readonly secretsDirectory: string
  readonly gpus: Gpus
  readonly disk: DiskBound
  readonly rights: OwnRights
  /** For all tasks that do not set them. */
  readonly variables?: Readonly<Record<string, string>>
  /** Absent: containers of type DOCKER are not supported. */
  readonly docker?: Docker
  /** Absent: nothing can be limited. */
  readonly limits?: Limits
}

export interface Gpus {
  /** One for each GPU. */
  readonly devices: readonly string[]
  /** Devices that every container with a GPU needs. */
  readonly shared: readonly string[]
  /** Directory that records which container has which GPU. */
  readonly claims: string
}

export interface DiskBound {
  /** Whether all tasks are limited, even without asking for it. */
  readonly isBound: boolean
  /** How often a sandbox is measured, ms. */
  readonly watchMs: number
  /** Set if the file system limits them instead. */
  readonly quotas?: Quotas
}

export interface Images {
  /** Directory of the layers, and their maximum size. */
  readonly store: string
  readonly bytesMax: number
  /** Docker's file with logins for registries, or empty. */
  readonly logins: string
}

export interface Fetcher {
  /** Directory for files that several tasks download. */
  readonly directory: string
  readonly cacheBytes: number
  /** Maximum time without any data, ms. */
  readonly stallMs: number
}

/** Where limits can be set, and which of them apply to every task. */
export interface Limits {
  readonly tree: CgroupTree
  readonly cpu: boolean
  /** Whether cpus are a hard limit, not only a weight. */
  readonly cap: boolean
  readonly memory: boolean
  /** Maximum number of processes and threads in a container. 0: unlimited. */
  readonly processes: number
}

/** Mesos' names of features that tasks can always ask for. */
const ever = [
  ...['docker/runtime', 'environment_secret', 'filesystem/linux', 'filesystem/posix'],
  ...['gpu/nvidia', 'linux/capabilities', 'linux/seccomp', 'network/cni', 'posix/rlimits'],
  ...['volume/host_path', 'volume/image', 'volume/sandbox_path', 'volume/secret'],
]

/** Mesos' names. Those for `posix` only measure, which always happens. */
const isolators: Readonly<Record<string, Controller | undefined>> = {
  'posix/cpu': undefined,
  'posix/mem': undefined,
  'cgroups/cpu': 'cpu',
  'cgroups/mem': 'memory',
  'cgroups/pids': 'pids',
  'disk/du': undefined,
  'disk/xfs': undefined,
  'linux/nnp': undefined,
}
const capabilityNames: readonly string[] = LinuxCapability.enum
const controllers = ['cpu', 'memory', 'pids'] as const

/** The error is a sentence for the operator. */
export async function findMeans(options: MeansOptions, ports: Ports): Promise<Result<Means>> {
  const names = options.isolation.split(',').map((name) => name.trim())
  const known = Object.keys(isolators)
  const stranger = names.find((name) => name !== '' && ![...known, ...ever].includes(name))
  if (stranger !== undefined) {
    return err(`isolation: '${stranger}' is unknown; use ${known.join(', ')}`)
  }
  const wanted = names.flatMap((name) => isolators[name] ?? [])
  const tree = await findTree(wanted, ports)
  if (!tree.ok && wanted.length > 0) return err(`isolation: ${tree.error}`)
  const variables = await readVariables(options.executor_environment_variables, ports)
  if (!variables.ok) return variables
  const rights = ownRights(options, names.includes('linux/nnp'))
  if (!rights.ok) return rights
  const quotas = names.includes('disk/xfs')
    ? await findQuotas(options.work_dir, options.xfs_project_range, ports)
    : ok(undefined)
  if (!quotas.ok) return err(`isolation: ${quotas.error}`)
  const unmounted = await mountingProblem(ports)
  const lack = quotas.value && (unmounted ?? (await needs('xfs_quota', 'xfsprogs', ports)))
  if (lack !== undefined) return err(`isolation: disk/xfs is not possible: ${lack}`)
  const networks = {
    configs: options.network_cni_config_dir,
    plugins: options.network_cni_plugins_dir.split(':').filter((folder) => folder !== ''),
  }
  const [crun, skopeo, ip, plugins, setpriv] = await Promise.all([
    needs('crun', 'crun', ports),
    needs('skopeo', 'skopeo', ports),
    needs('ip', 'iproute2', ports),
    needs('bridge', 'containernetworking-plugins iptables', ports, networks.plugins),
    needs('setpriv', 'util-linux', ports),
  ])
  const imageless = unmounted ?? crun
  const docker = await findDocker(options, ports)
  const limitless = (each: Controller) =>
    tree.ok
      ? hasController(tree.value, each)
        ? undefined
        : `its host has no control groups for ${each}`
      : tree.error
  const missing = definedOf({
    ...{ cpus: limitless('cpu'), mem: limitless('memory'), pids: limitless('pids') },
    ...{ mounts: unmounted, images: imageless, registry: imageless ?? skopeo },
    ...{ network: unmounted ?? ip, bridge: unmounted ?? ip ?? plugins },
    docker: docker.ok ? undefined : docker.error,
    capabilities: unmounted ?? setpriv,
  })
  const cpu = wanted.includes('cpu')
  return ok({
    missing,
    fetcher: {
      directory: `${options.work_dir}/fetch`,
      cacheBytes: options.fetcher_cache_size * 2 ** 20,
      stallMs: options.fetcher_stall_timeout_ms,
    },
    images: {
      store: `${options.work_dir}/images`,
      bytesMax: options.image_store_size * 2 ** 20,
      logins: options.docker_config,
    },
    networks,
    secretsDirectory: options.secrets_dir,
    ...(docker.ok && { docker: docker.value }),
    rights: rights.value,
    variables: variables.value,
    gpus: { ...(await findGpus(options, ports)), claims: `${options.work_dir}/gpus` },
    disk: {
      isBound: names.includes('disk/du') || quotas.value !== undefined,
      watchMs: options.container_disk_watch_interval_ms,
      ...(quotas.value !== undefined && { quotas: quotas.value }),
    },
    ...(tree.ok && {
      limits: {
        tree: tree.value,
        cpu,
        cap: cpu && options.cgroups_enable_cfs,
        memory: wanted.includes('memory'),
        processes: wanted.includes('pids') ? options.cgroups_pids_max : 0,
      },
    }),
  })
}

/** @throws MesetaError USAGE if it is not JSON */
async function readVariables(text: string, { disk }: Ports) {
  const option = 'executor_environment_variables'
  const given = (await readJsonSetting(option, text, disk)) ?? {}
  const isMap = typeof given === 'object' && given !== null && !Array.isArray(given)
  const entries = Object.entries(isMap ? given : { '': given })
  const wrong = entries.find(
    ([name, value]) => !/^[^=\0]+$/.test(name) || typeof value !== 'string',
  )
  return wrong === undefined
    ? ok(Object.fromEntries(entries) as Record<string, string>)
    : err(`${option}: must be a JSON object of names and texts, as in {"LANG": "C.UTF-8"}`)
}

function ownRights(options: MeansOptions, noNewPrivileges: boolean): Result<OwnRights> {
  const lists: Partial<Record<'bounding' | 'effective', readonly string[]>> = {}
  for (const kind of ['bounding', 'effective'] as const) {
    const text = options[`${kind}_capabilities`].trim()
    if (text === '') continue
    const names = text.split(',').map((name) => name.trim().toUpperCase().replace(/^CAP_/, ''))
    const stranger = names.find((name) => !capabilityNames.includes(name))
    if (stranger !== undefined)
      return err(`${kind}_capabilities: '${stranger}' is not a capability, such as NET_RAW`)
    lists[kind] = names
  }
  const { seccomp_config_dir: profiles, seccomp_profile_name: profile } = options
  return ok({ ...lists, noNewPrivileges, profiles, profile })
}

/** Those in the options, else all NVIDIA GPUs. */
async function findGpus({ gpu_devices }: MeansOptions, { disk }: Ports) {
  const given = gpu_devices.split(',').filter((path) => path !== '')
  const names = await disk.list('/dev').catch(() => [])
  const found = names.filter((name) => /^nvidia\d+$/.test(name)).map((name) => `/dev/${name}`)
  const shared = names.filter((name) => /^nvidia(ctl|-uvm|-uvm-tools|-modeset)$/.test(name))
  return {
    devices: given.length > 0 ? given : found,
    shared: shared.map((name) => `/dev/${name}`),
  }
}

/** What to install if the host lacks a program. */
async function needs(program: string, packages: string, { disk }: Ports, folders?: string[]) {
  if (await has(program, { disk }, folders)) return undefined
  const what = folders === undefined ? `the program ${program}` : 'plugins for networks'
  return `it needs ${what} (Debian: apt-get install ${packages})`
}

/** Everything that a task may need, if the host has it. */
async function findTree(wanted: readonly Controller[], ports: Ports) {
  const mayMove = wanted.length > 0
  const all = await openTree(controllers, ports, mayMove)
  return all.ok || !mayMove ? all : openTree(wanted, ports, mayMove)
}

function definedOf(reasons: Readonly<Record<Feature, string | undefined>>): Missing {
  return Object.fromEntries(Object.entries(reasons).filter(([, reason]) => reason !== undefined))
}

/** The same, for containers that share another one's network. */
export function sharingNetwork(means: Means, owner: Run): Means {
  return { ...means, networks: { ...means.networks, shared: owner } }
}
