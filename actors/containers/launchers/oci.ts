/**
 * Starts a container with an image by crun. The image is mounted in the container's own mount
 * namespace, so no mount outlives it. The launcher and the limits provide its control groups, as
 * for other containers.
 */
import { basename } from 'node:path'
import { err, ok, type Result } from '../../../protocol/result.ts'
import type { Streams } from '../../../src/containers/exec/input.ts'
import type { UnpackedImage } from '../../../src/containers/images/index.ts'
import { readUtf8 } from '../../../src/runtime/disk-text.ts'
import type { Disk, Rights, SpawnOptions } from '../../../src/runtime/index.ts'
import { isOlder } from '../host/programs.ts'
import { imageArgv, imageVariables } from '../image-command.ts'
import type { LaunchInfo } from '../isolator.ts'
import { isFile, isWithin } from '../links.ts'
import { type ContainerPaths, setupPath } from '../paths.ts'
import { readText, writeText } from '../record.ts'
import { holdStreams, type Program } from '../spawn.ts'
import { endingOn, firstPidPath, isSingleCommand, recordStop, stopSignalOf } from '../stop.ts'
import { pinSubpaths } from '../subpaths.ts'
import { thermalCounters } from './masked-paths.ts'
import { orderMounts } from './mount-order.ts'
import { enterInnerGroup } from './nested-cgroups.ts'
import { bundleConfig, type ExecUser, processAs, terminalOf } from './oci-config.ts'
import { type PlannedMount, plannedMounts, type RuntimeEdits, sandboxPath } from './oci-mounts.ts'
import { restrictVolumes } from './oci-volumes.ts'
import { displacedStorage, withRelativeMounts, workingDirectory } from './working-directory.ts'

const crun = `
# It refuses a host that has both versions of control groups, though it is to leave them alone.
[ ! -d /sys/fs/cgroup/unified ] || umount /sys/fs/cgroup/unified 2> /dev/null
# It also refuses a host that has none, but takes an empty tmpfs for version 1.
[ -e /sys/fs/cgroup/cgroup.procs ] || [ "$(stat -f -c %T /sys/fs/cgroup)" != sysfs ] ||
  mount -t tmpfs tmpfs /sys/fs/cgroup
umask 022
exec crun --root "$1/state" --cgroup-manager=disabled`

/**
 * Mounts the layers in `$2`. They are relative paths, because mount options are limited to 4096
 * characters, and to 256 in the kernel's newer interface. The root gets the mode of `upper`.
 */
export const mountLayers = `chmod 755 upper && LIBMOUNT_FORCE_MOUNT2=always \\
  mount -t overlay overlay -o "lowerdir=$2,upperdir=upper,workdir=work"`

const script = `
cd "$1" && ${mountLayers} rootfs || exit 126
${pinSubpaths}
# The program may change to another user, who must be able to enter it.
chmod go+rx "$5"
[ -z "$6" ] || printf 'meseta: %s\\n' "$6" >&2
${crun} run --bundle "$1" --pid-file "$4" "$3"`

const folders = ['layers', 'upper', 'work', 'rootfs', 'state']

interface PreparedImage extends LaunchInfo {
  readonly image: UnpackedImage
  readonly crunVersion: string | undefined
}

/** @param options as for a plain process */
export async function ociLaunch(
  options: SpawnOptions,
  prepared: PreparedImage,
  program: Program,
  run: ContainerPaths,
  disk: Disk,
): Promise<Result<SpawnOptions>> {
  const { image: unpacked, relativeMounts = [], storage = [], hostPaths = [], edits } = prepared
  const { command = {}, container } = program.containerConfig
  const { hostname, linux_info, image_user, replace_cmd, stop_signal, workdir } = container ?? {}
  const directory =
    workdir === 'image' ? unpacked.directory || '/' : (workdir ?? unpacked.directory)
  const image = { ...unpacked, directory }
  const { shell: isShell = true, value = '' } = command
  const signal = stopSignalOf(stop_signal, image.stopSignal)
  const started = isShell && !isSingleCommand(value) ? { value: endingOn(signal, value) } : command
  const argv = imageArgv(started, image, replace_cmd)
  if (!argv.ok) return err(argv.error)
  await recordStop(run, { signal, isShell }, disk)
  const bundle = setupPath(run)
  await Promise.all(folders.map((folder) => disk.makeDirectory(`${bundle}/${folder}`)))
  const layers = image.layers.map((layer, index) => [layer, `layers/${index}`] as const)
  for (const [layer, link] of layers) await disk.symlink(layer, `${bundle}/${link}`)
  const { uid = 0, gid = 0, groups = [], mounts = [], namespaces, env, ...others } = options
  const { rights = {}, ...rest } = others
  const allMounts = await withRelativeMounts(mounts, relativeMounts, image, disk)
  if (!allMounts.ok) return allMounts
  const planned = plannedMounts({
    sandbox: run.sandbox,
    mounts: allMounts.value,
    hostFiles: await nameFilesOfHost(disk),
    hasCgroups: (await disk.list('/sys/fs/cgroup').catch(() => [])).length > 0,
    hasQueues: (await disk.stat('/proc/sys/fs/mqueue')) !== undefined,
    isFiltered: options.deviceFilter !== undefined,
    linux: linux_info ?? {},
    edits,
  })
  const setting = {
    layers: image.layers,
    storage,
    needsSandbox: relativeMounts.length > 0 || isWithin(workingDirectory(image), sandboxPath),
    hasStorageInSandbox: relativeMounts.some(({ source }) => storage.includes(source)),
  }
  const ordered = await orderMounts(planned, setting, disk)
  if (!ordered.ok) return ordered
  const volumes = await restrictVolumes(ordered.value.mounts, hostPaths, bundle, disk)
  const displaced = await displacedStorage(mounts, relativeMounts, image, disk)
  const hasPath = command.environment?.variables?.some(({ name }) => name === 'PATH')
  // As in Docker, the image's own value wins.
  const named = container?.names && hostname !== undefined ? [`HOSTNAME=${hostname}`] : []
  // It makes no working directory, and no device at the top of the image.
  const isOldCrun = isOlder(prepared.crunVersion ?? '0', '1.5')
  const config = bundleConfig({
    argv: argv.value,
    env: imageVariables(
      { ...env, MESOS_SANDBOX: sandboxPath },
      { env: [...image.env, ...named] },
      hasPath ? '' : (program.env.PATH ?? ''),
    ),
    directory: workingDirectory(image),
    user: { uid, gid, groups },
    mounts: [...volumes.mounts, ...(isOldCrun ? makingDirectory(workingDirectory(image)) : [])],
    window: program.streams?.window,
    network: namespaces?.net,
    hasOpenPorts: image_user === true || program.containerConfig.builtInUser !== undefined,
    hasOpenPing: namespaces?.net !== undefined && (await canOpenPing(disk)),
    rights,
    linux: linux_info ?? {},
    hostname,
    domainname: container?.names?.domainname,
    masked: await thermalCounters(disk),
    seccomp: prepared.seccomp,
    edits: edits && isOldCrun ? withDeviceParents(edits) : edits,
  })
  await writeText(disk, configOf(bundle), JSON.stringify(config))
  if (options.uid !== undefined) {
    for (const path of [options.stdoutPath, options.stderrPath]) {
      if (path === undefined) continue
      // An archive that the task has fetched may have put a link there.
      const { kind = 'file', links = 1 } = (await disk.stat(path)) ?? {}
      if (kind !== 'file' || links > 1)
        return err(`cannot open output ${path}: it is not a regular file`)
      const file = await disk.open(path, 'append')
      await file.close()
      await disk.giveTo(path, { uid, gid })
    }
  }
  const lower = layers.map(([, link]) => link).reverse()
  const args = [
    bundle,
    lower.join(':'),
    basename(run.sandbox),
    firstPidPath(run),
    run.sandbox,
    [image.warning, ...ordered.value.warnings, ...displaced].filter(Boolean).join('; '),
  ]
  return ok({
    ...rest,
    ...unlimited(rights),
    ...(volumes.prepared.length > 0 && { mounts: volumes.prepared }),
    ...inMountNamespace(
      linux_info?.privileged ? enterInnerGroup + script : script,
      args,
      program.streams,
    ),
  })
}

async function nameFilesOfHost(disk: Disk): Promise<string[]> {
  const present: string[] = []
  for (const path of ['/etc/resolv.conf', '/etc/hosts'])
    if (await isFile(path, disk)) present.push(path)
  return present
}

/** For a mount without a type, crun makes only the mount point. */
function makingDirectory(destination: string): PlannedMount[] {
  const exists = destination === '/' || destination === sandboxPath
  return exists ? [] : [{ destination, type: '', source: '', options: ['rw'] }]
}

/** Turns `/disk` into `/./disk`. */
function withDeviceParents(edits: RuntimeEdits): RuntimeEdits {
  const devices = edits.devices.map((each) => ({
    ...each,
    path: each.path.replace(/^\/(?=[^/]+$)/, '/./'),
  }))
  return { ...edits, devices }
}

/**
 * Limits that the configuration cannot express: its numbers are too small for "unlimited". The
 * container inherits them.
 */
function unlimited({ limits = {} }: Rights): Pick<SpawnOptions, 'rights'> {
  const all = Object.entries(limits).filter(([, { hard }]) => hard === undefined)
  return all.length === 0 ? {} : { rights: { limits: Object.fromEntries(all) } }
}

const execScript = `${crun} exec --process "$2" "$3"`

/** Starts another process in such a container. */
export async function ociExec(
  { args, command, ...options }: SpawnOptions,
  run: ContainerPaths,
  name: string,
  streams: Streams | undefined,
  disk: Disk,
  user?: ExecUser,
): Promise<SpawnOptions> {
  const bundle = setupPath(run)
  const { process } = JSON.parse(await readUtf8(configOf(bundle), disk))
  // In memory if the container has secrets.
  const path = `${bundle}/state/${name}.json`
  const { uid: _, gid: __, groups: ___, env: given, rights = {}, ...others } = options
  const rest = { ...others, ...unlimited(rights) }
  const variables = { ...(user?.home && { HOME: user.home }), ...given, MESOS_SANDBOX: sandboxPath }
  const env = imageVariables(variables, process, given.PATH ?? '')
  const own = { ...terminalOf(streams?.window), env, args: [command, ...args] }
  const config = { ...process, ...own, ...(user && processAs(user, process)) }
  await writeText(disk, path, JSON.stringify(config))
  return {
    ...rest,
    ...inMountNamespace(execScript, [bundle, path, basename(run.sandbox)], streams),
  }
}

/** A script for root with mounts that nobody else sees. */
function inMountNamespace(script: string, given: readonly string[], streams: Streams | undefined) {
  const args = ['--mount', '--propagation', 'slave', '/bin/sh', '-c', script, 'sh', ...given]
  return {
    ...holdStreams({ command: 'unshare', args }, streams && { ...streams, isRuntime: true }),
    env: { PATH: '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin' },
  }
}

/** The kernel refuses a range with groups that the agent's user namespace lacks, as in LXC. */
async function canOpenPing(disk: Disk): Promise<boolean> {
  if ((await disk.stat('/proc/sys/net/ipv4/ping_group_range')) === undefined) return false
  return /^(\s*0\s+0\s+4294967295\s*)?$/.test(await readText('/proc/self/gid_map', { disk }))
}

function configOf(bundle: string): string {
  return `${bundle}/config.json`
}
