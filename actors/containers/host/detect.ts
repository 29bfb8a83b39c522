/** Detects at the agent's start what its options and its host allow containers to use. */

import { posix } from 'node:path'
import { err, ok, type Result } from '../../../protocol/result.ts'
import { switchedOff } from '../../../protocol/v1/agent.ts'
import { LinuxCapability } from '../../../protocol/v1/container.ts'
import { isolatesInPerl, systemPerl } from '../../../src/adapters/processes/perl-isolation.ts'
import { defined } from '../../../src/base/defined.ts'
import { allCapabilities } from '../../../src/containers/images/index.ts'
import { type Ports, rlimitNames } from '../../../src/runtime/index.ts'
import { readJsonSetting } from '../../../src/settings/json-setting.ts'
import { findGpus } from '../gpus/detect.ts'
import { findQuotas } from '../isolators/quota.ts'
import { findDocker } from '../launchers/docker.ts'
import type { ContainerOptions } from '../options.ts'
import { readText } from '../record.ts'
import { type Controller, hasController, openTree } from './cgroup-tree.ts'
import { findDeviceControl } from './device-control.ts'
import type { Feature } from './features.ts'
import { hasProgram, mountingProblem } from './mounting.ts'
import { findVersions, versionProblem } from './programs.ts'
import type { AgentPrivileges, HostSupport } from './support.ts'

/** Mesos' isolators that are always enabled. */
const builtInIsolators = [
  ...['docker/runtime', 'environment_secret', 'filesystem/linux', 'filesystem/posix'],
  ...['gpu/nvidia', 'linux/capabilities', 'linux/seccomp', 'network/cni', 'posix/rlimits'],
  ...['volume/host_path', 'volume/image', 'volume/sandbox_path', 'volume/secret'],
]

/** Mesos' isolators that an operator can enable. Those for `posix` only measure, which always happens. */
const optionalIsolators: Readonly<Record<string, Controller | undefined>> = {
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

/** An error is a message for the operator. */
export async function detectHostSupport(
  options: ContainerOptions & { readonly switch_user?: boolean },
  ports: Ports,
): Promise<Result<HostSupport>> {
  const names = options.isolation.split(',').map((name) => name.trim())
  const known = Object.keys(optionalIsolators)
  const unknownName = names.find(
    (name) => name !== '' && ![...known, ...builtInIsolators].includes(name),
  )
  if (unknownName !== undefined) {
    return err(`isolation: '${unknownName}' is unknown; use ${known.join(', ')}`)
  }
  const wanted = names.flatMap((name) => optionalIsolators[name] ?? [])
  const tree = await openTree(wanted, ports, wanted.length > 0)
  if (!tree.ok && wanted.length > 0) return err(`isolation: ${tree.error}`)
  const variables = await readVariables(options.executor_environment_variables, ports)
  if (!variables.ok) return variables
  const rights = parsePrivileges(options, names.includes('linux/nnp'))
  if (!rights.ok) return rights
  const quotas = names.includes('disk/xfs')
    ? await findQuotas(options.work_dir, options.xfs_project_range, ports)
    : ok(undefined)
  if (!quotas.ok) return err(`isolation: ${quotas.error}`)
  const unmounted = await mountingProblem(ports)
  const lack = quotas.value && (unmounted ?? (await missingProgram('xfs_quota', 'xfsprogs', ports)))
  if (lack !== undefined) return err(`isolation: disk/xfs is not possible: ${lack}`)
  const networks = {
    configs: options.network_cni_config_dir,
    plugins: options.network_cni_plugins_dir.split(':').filter((folder) => folder !== ''),
  }
  const [crun, skopeo, ip, plugins, setpriv] = await Promise.all([
    missingProgram('crun', 'crun', ports),
    missingProgram('skopeo', 'skopeo', ports),
    missingProgram('ip', 'iproute2', ports),
    missingProgram('bridge', 'containernetworking-plugins iptables', ports, networks.plugins),
    missingProgram('setpriv', 'util-linux', ports),
  ])
  const unable = unmounted ?? crun ?? (await overlayProblem(options.work_dir, ports))
  const [versions, deviceControl] =
    unable === undefined
      ? await Promise.all([
          findVersions(options.work_dir, ports),
          findDeviceControl(options.work_dir, tree.ok ? tree.value : undefined, ports),
        ])
      : []
  const imageless = unable ?? versionProblem('crun', versions?.crun)
  const docker = await findDocker(options, ports)
  const initProgram = imageless === undefined ? await findInit(ports) : undefined
  const limitless = (each: Controller) => {
    if (!tree.ok) return tree.error
    return hasController(tree.value, each)
      ? undefined
      : `its host has no control groups for ${each}`
  }
  const isRoot = (await ports.host.user())?.uid === 0
  const missing = defined({
    cpus: limitless('cpu'),
    mem: limitless('memory'),
    pids: limitless('pids'),
    mounts: unmounted,
    images: imageless,
    registry: imageless ?? skopeo ?? versionProblem('skopeo', versions?.skopeo),
    device_rules: imageless ?? (deviceControl?.ok ? undefined : deviceControl?.error),
    network: unmounted ?? ip,
    bridge: unmounted ?? ip ?? plugins,
    docker: docker.ok ? undefined : docker.error,
    capabilities: unmounted ?? setpriv,
    task_user: isRoot && options.switch_user === false ? switchedOff.task_user : undefined,
    init:
      imageless ??
      (initProgram ? undefined : 'it needs the program tini-static (Debian: apt-get install tini)'),
  } satisfies { [Name in Feature]?: string | undefined })
  const cpu = wanted.includes('cpu')
  const runsHelpers = !isolatesInPerl || (await ports.disk.stat(systemPerl)) === undefined
  const limitsMax = await readHardLimits(ports)
  return ok({
    missing,
    workDir: options.work_dir,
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
    ...(initProgram !== undefined && { initProgram }),
    ...(versions?.crun !== undefined && { crunVersion: versions.crun }),
    ...(deviceControl?.ok && { deviceControl: deviceControl.value }),
    ...(docker.ok && { docker: docker.value }),
    rights: {
      ...rights.value,
      isRoot,
      runsHelpers,
      limitsMax,
      // Without /proc there is nothing more to read.
      ...(Object.keys(limitsMax).length > 0 && (await readKernelBounds(ports))),
    },
    variables: variables.value,
    gpus: await findGpus(options, unmounted === undefined && !runsHelpers, ports),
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

function parsePrivileges(
  options: ContainerOptions,
  noNewPrivileges: boolean,
): Result<AgentPrivileges> {
  const lists: Partial<Record<'bounding' | 'effective', readonly string[]>> = {}
  for (const kind of ['bounding', 'effective'] as const) {
    const text = options[`${kind}_capabilities`].trim()
    if (text === '') continue
    const names = text.split(',').map((name) => name.trim().toUpperCase().replace(/^CAP_/, ''))
    const unknownName = names.find((name) => !capabilityNames.includes(name))
    if (unknownName !== undefined)
      return err(`${kind}_capabilities: '${unknownName}' is not a capability, such as NET_RAW`)
    lists[kind] = names
  }
  const { seccomp_config_dir: profiles, seccomp_profile_name: profile } = options
  return ok({ ...lists, noNewPrivileges, profiles, profile })
}

async function readHardLimits(ports: Ports): Promise<Record<string, number>> {
  const [, ...lines] = (await readText('/proc/self/limits', ports)).split('\n')
  const hard = lines.map((line) => Number(/ (?:\d+|unlimited) +(\d+|unlimited)\b/.exec(line)?.[1]))
  const all = rlimitNames.map((name, index) => [name, hard[index] ?? Number.NaN] as const)
  return Object.fromEntries(all.filter(([, most]) => Number.isFinite(most)))
}

async function readKernelBounds(
  ports: Ports,
): Promise<Pick<AgentPrivileges, 'held' | 'openFilesMax'>> {
  const [, bits] = /^CapEff:\s*([0-9a-f]+)$/m.exec(await readText('/proc/self/status', ports)) ?? []
  const openFilesMax = Number(await readText('/proc/sys/fs/nr_open', ports))
  const isHeld = (_: string, number: number) =>
    ((BigInt(`0x${bits}`) >> BigInt(number)) & 1n) === 1n
  return {
    ...(bits !== undefined && { held: allCapabilities.filter(isHeld) }),
    ...(openFilesMax > 0 && { openFilesMax }),
  }
}

/** Tini, also under the name that Docker gives it, or Podman's counterpart with the same options. */
const initPrograms = [
  ...['/usr/bin/tini-static', '/usr/local/bin/tini-static', '/sbin/tini-static'],
  ...['/usr/libexec/docker/docker-init', '/usr/bin/docker-init'],
  ...['/usr/bin/catatonit', '/usr/libexec/podman/catatonit'],
]

async function findInit({ disk }: Ports): Promise<string | undefined> {
  const found = await Promise.all(initPrograms.map((path) => disk.stat(path)))
  return initPrograms.find((_, index) => found[index] !== undefined)
}

async function overlayProblem(workDir: string, { disk }: Ports): Promise<string | undefined> {
  // The sandboxes may have a file system of their own, and the work directory may not exist yet.
  let path = `${workDir}/slaves`
  while (path !== posix.dirname(path) && (await disk.stat(path)) === undefined)
    path = posix.dirname(path)
  if (!(await disk.isOverlay?.(path))) return undefined
  return 'its work directory is on overlayfs (choose another with --work-dir, or with work_dir in [agent])'
}

/** What to install if the host lacks a program. */
async function missingProgram(
  program: string,
  packages: string,
  { disk }: Ports,
  folders?: string[],
) {
  if (await hasProgram(program, { disk }, folders)) return undefined
  const what = folders === undefined ? `the program ${program}` : 'plugins for networks'
  return `it needs ${what} (Debian: apt-get install ${packages})`
}
