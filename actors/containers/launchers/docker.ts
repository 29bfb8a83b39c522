/**
 * Containers of type DOCKER. The docker command creates them, so that all of its options are
 * available. A small program next to each container (docker.pl) starts and represents it.
 * So the agent can recover, signal and watch them like all others.
 */

import { posix } from 'node:path'
import { err, ok, type Result } from '../../../protocol/result.ts'
import { switchedOff } from '../../../protocol/v1/agent.ts'
import type { NetworkInfo } from '../../../protocol/v1/container.ts'
import type { Volume } from '../../../protocol/v1/resources.ts'
import { dockerProgram } from '../../../src/base/perl-programs.ts'
import { isPersistentVolume } from '../../../src/resources/index.ts'
import {
  type Disk,
  type Ports,
  ProcessError,
  type ProcessHandle,
  type SpawnOptions,
} from '../../../src/runtime/index.ts'
import { hasProgram } from '../host/mounting.ts'
import type { Docker } from '../host/support.ts'
import { isWithin } from '../links.ts'
import type { ContainerOptions } from '../options.ts'
import { type ContainerPaths, setupPath } from '../paths.ts'
import { outputOf, type ProgramContext } from '../programs.ts'
import { pause, readText } from '../record.ts'
import type { Program } from '../spawn.ts'
import { commandOptions, csvField, dockerNameOf } from './docker-options.ts'
import { submountsOf } from './host-mounts.ts'
import { sandboxPath } from './oci-mounts.ts'

const path = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin'

/** The daemon, or why tasks cannot use one. */
export async function findDocker(
  { containerizers, docker_socket: socket }: ContainerOptions,
  { disk }: Ports,
): Promise<Result<Docker>> {
  const names = containerizers.split(',').map((name) => name.trim())
  if (!names.includes('docker')) return err(switchedOff.docker)
  if (!(await hasProgram('docker', { disk })))
    return err('it needs the program docker (Debian: apt-get install docker.io)')
  if ((await disk.stat(socket)) === undefined) return err(`there is no docker at ${socket}`)
  return ok({ socket })
}

/** Runs the docker command. Resolves with its exit status and output. */
export function callDocker(
  name: string,
  { socket }: Docker,
  args: readonly string[],
  context: ProgramContext,
  env: Readonly<Record<string, string>> = {},
) {
  const command = { command: 'docker', args: ['-H', `unix://${socket}`, ...args], cwd: '/' }
  const isDownload = args[0] === 'pull'
  return outputOf(name, { ...command, env: { PATH: path, HOME: '/', ...env }, isDownload }, context)
}

/** Creates the container, and returns how to start its representative. */
export async function dockerLaunch(
  { uid, env = {}, ...plain }: SpawnOptions,
  config: Docker & { readonly options: readonly string[] },
  program: Program,
  run: ContainerPaths,
  ports: Ports,
): Promise<SpawnOptions> {
  const { command = {}, container, resources } = program.containerConfig
  const user = command.user && uid !== undefined ? [`--user=${uid}:${plain.gid ?? uid}`] : []
  const volumes: string[] = []
  for (const { disk } of resources.filter(isPersistentVolume)) {
    const { container_path: path = '', mode } = disk?.volume ?? {}
    const link = posix.join(run.sandbox, path)
    const volume = posix.resolve(posix.dirname(link), await ports.disk.readlink(link))
    const target = posix.resolve(sandboxPath, path)
    volumes.push(`--volume=${volume}:${target}:${mode === 'RO' ? 'ro' : 'rw'}`)
  }
  volumes.push(...(await readOnlySubmounts(container?.volumes ?? [], ports.disk)))
  const { PATH, ...variables } = program.env
  const own = { ...variables, MESOS_SANDBOX: sandboxPath, MESOS_CONTAINER_NAME: dockerNameOf(run) }
  const given = command.environment?.variables?.some(({ name }) => name === 'PATH')
  const args = [
    ...['create', ...config.options, ...user, ...volumes],
    ...variableOptions({ ...own, ...(given && { PATH: PATH ?? '' }) }),
    ...commandOptions(container?.docker?.image ?? '', command),
  ]
  const created = await callDocker('docker-create', config, args, { run, ports }, forClient(own))
  if (created.status !== 0) throw new ProcessError('SPAWN_FAILED', reasonIn(created.output))
  const { gid: _, groups: __, ...rest } = plain
  return {
    ...rest,
    // Docker removes the container's control groups before anybody learns of its end.
    measure: { durationOnly: true },
    command: '/usr/bin/perl',
    args: ['-e', dockerProgram, '--', config.socket, dockerNameOf(run), setupPath(run)],
    env: {},
  }
}

/** Before version 25, docker leaves the file systems below a read-only volume writable. */
async function readOnlySubmounts(volumes: readonly Volume[], disk: Disk): Promise<string[]> {
  const targetOf = (volume: Volume) => posix.resolve(sandboxPath, volume.container_path)
  const options: string[] = []
  for (const volume of volumes.filter(({ mode }) => mode === 'RO')) {
    const source = volume.source?.host_path?.path ?? volume.host_path ?? ''
    if (!posix.isAbsolute(source)) continue
    const top = targetOf(volume)
    const inner = volumes.map(targetOf).filter((each) => each !== top && isWithin(each, top))
    for (const { path, flags } of await submountsOf(source, disk)) {
      const target = posix.join(top, path)
      if (flags.includes('ro') || inner.some((each) => isWithin(target, each))) continue
      const fields = ['type=bind', `source=${posix.join(source, path)}`, `target=${target}`]
      options.push(`--mount=${[...fields, 'readonly'].map(csvField).join(',')}`)
    }
  }
  return options
}

/** Variables that would configure docker's command, Go's runtime, the C library or the shell before them. */
const affectsClient =
  /^(PATH|HOME|TMPDIR|ENV|IFS|(BASH|DOCKER|LD|MALLOC|OTEL|SSL_CERT|XDG)_.*|(SHELL|BASH)OPTS|(HTTPS?|ALL|NO)_PROXY|GO(DEBUG|GC|MAXPROCS|MEMLIMIT|TRACEBACK)|GLIBC_TUNABLES|GCONV_PATH|LOCPATH)$/i

function forClient(variables: Readonly<Record<string, string>>): Record<string, string> {
  return Object.fromEntries(Object.entries(variables).filter(([name]) => !affectsClient.test(name)))
}

/**
 * Only names where possible: docker's command reads the values from its own environment, where
 * nobody else sees them.
 */
function variableOptions(variables: Readonly<Record<string, string>>): string[] {
  return Object.entries(variables).map(([name, value]) =>
    affectsClient.test(name) ? `--env=${name}=${value}` : `--env=${name}`,
  )
}

/** The used fields of docker's description of a container. */
export interface DockerState {
  readonly Id: string
  readonly Config: { readonly StopSignal?: string }
  readonly State: { readonly OOMKilled: boolean; readonly Pid: number }
  readonly NetworkSettings: {
    readonly Networks: Readonly<Record<string, { readonly IPAddress: string }>>
  }
}

export async function dockerState(
  run: ContainerPaths,
  ports: Ports,
): Promise<DockerState | undefined> {
  const text = await readText(`${setupPath(run)}/state`, ports)
  return text === '' ? undefined : (JSON.parse(text) as DockerState)
}

/** Resolves with its networks when it runs. Rejects with docker's message if it does not. */
export async function awaitDockerStart(
  run: ContainerPaths,
  { exited }: ProcessHandle,
  ports: Ports,
): Promise<readonly NetworkInfo[] | undefined> {
  let isOver = false
  void exited.then(() => {
    isOver = true
  })
  for (;;) {
    const wasOver = isOver
    const state = await dockerState(run, ports)
    if (state !== undefined) return dockerNetworks(state)
    if (wasOver) break
    await pause(ports)
  }
  const problem = await readText(`${setupPath(run)}/problem`, ports)
  if (problem !== '') throw new ProcessError('SPAWN_FAILED', problem)
  return undefined
}

/** Its addresses, unless it uses the host's network. */
export function dockerNetworks({ NetworkSettings }: DockerState): NetworkInfo[] | undefined {
  const found = Object.entries(NetworkSettings.Networks).filter(([, { IPAddress }]) => IPAddress)
  const infos = found.map(([name, { IPAddress: ip_address }]) => ({
    name,
    ip_addresses: [{ protocol: 'IPv4' as const, ip_address }],
  }))
  return infos.length === 0 ? undefined : infos
}

/** Starts another process in the container, with a terminal if this one has one. */
export function dockerExec(
  { args, command, env = {}, uid: _, gid: __, groups: ___, ...rest }: SpawnOptions,
  { socket }: Docker,
  run: ContainerPaths,
): SpawnOptions {
  const { PATH: ____, HOME, USER, LOGNAME, SHELL, ...variables } = env
  const options = variableOptions({ ...variables, MESOS_SANDBOX: sandboxPath })
  const script = '[ -t 0 ] && terminal=t; exec docker "$0" exec -i$terminal "$@"'
  const host = `--host=unix://${socket}`
  return {
    ...rest,
    command: '/bin/sh',
    args: ['-c', script, host, ...options, dockerNameOf(run), command, ...args],
    env: { ...forClient(variables), PATH: path, HOME: '/' },
  }
}

/** The last line that is not advice. */
export function reasonIn(output: string): string {
  const lines = output
    .trim()
    .split('\n')
    .filter((line) => !/^(Usage:|See 'docker|Run 'docker|$)/.test(line))
  return (lines.at(-1) ?? 'docker did not say why').replace(
    /^Error response from daemon: /,
    'docker: ',
  )
}
