/**
 * An additional process in a running container, with the same files, network and limits, such as a
 * check or a shell. It ends with the container at the latest.
 */
import type { Ports, SpawnOptions } from '../../../src/runtime/index.ts'
import { mayDeferMounts, withAccess } from '../access.ts'
import type { DockerConfig } from '../isolator.ts'
import { type DevicesConfig, nestedDevices } from '../isolators/devices.ts'
import { type GpusConfig, nestedGpus } from '../isolators/gpus.ts'
import { type LimitsConfig, nestedCgroups } from '../isolators/limits.ts'
import { nestedRights } from '../isolators/measured-limits.ts'
import type { PrivilegesConfig } from '../isolators/privileges.ts'
import { readSecretVariables } from '../isolators/secrets.ts'
import type { VolumesConfig } from '../isolators/volumes.ts'
import { dockerExec } from '../launchers/docker.ts'
import { ociExec } from '../launchers/oci.ts'
import type { ContainerPaths } from '../paths.ts'
import { isolatorConfig, readPlan } from '../plan.ts'
import { recordOf } from '../programs.ts'
import { readFirst } from '../record.ts'
import { holdStreams, type Program, spawnOptions } from '../spawn.ts'
import { requireUser } from '../user.ts'
import { execUserOf } from './user.ts'

/**
 * How to start it.
 * @param name of its record; `forgetProgram` frees the name for another process
 */
export async function nestedProcess(
  run: ContainerPaths,
  name: string,
  { streams, ...program }: Program,
  ports: Ports,
): Promise<SpawnOptions> {
  const user = await requireUser(program.userRequest, ports.host)
  const {
    stdoutPath: _,
    stderrPath: __,
    stampsOutput: ___,
    ...plain
  } = spawnOptions(run, program, user)
  const plan = await readPlan(run, ports)
  const limits = isolatorConfig<LimitsConfig>(plan, 'limits')
  const secrets = isolatorConfig(plan, 'secrets') ? await readSecretVariables(run, ports.disk) : {}
  const planned = isolatorConfig<PrivilegesConfig>(plan, 'rights')?.rights
  const isMeasured = isolatorConfig(plan, 'measured-limits') !== undefined
  const rights = isMeasured ? await nestedRights(planned ?? {}, run, ports) : planned
  const gpus = isolatorConfig<GpusConfig>(plan, 'gpus')
  const { env: ofGpus, ...hidden } = gpus ? await nestedGpus(gpus, run, ports.disk) : {}
  const devices = isolatorConfig<DevicesConfig>(plan, 'devices')
  const options: SpawnOptions = {
    ...plain,
    ...(devices && (await nestedDevices(devices, run, ports))),
    ...(rights && { rights }),
    env: { ...plain.env, ...secrets, ...ofGpus },
    record: recordOf(run, name),
    ...(limits && { cgroups: await nestedCgroups(limits, name, ports) }),
  }
  const docker = isolatorConfig<DockerConfig>(plan, 'docker')
  if (docker !== undefined && program.hasOwnUser)
    throw new Error('a container of type DOCKER runs commands only as its own user')
  if (docker !== undefined) return holdStreams(dockerExec(options, docker, run), streams)
  if (isolatorConfig(plan, 'image') !== undefined) {
    const other = program.hasOwnUser ? await execUserOf(user, run, ports.disk) : undefined
    return ociExec(options, run, name, streams, ports.disk, other)
  }
  const volumes = isolatorConfig<VolumesConfig>(plan, 'volumes') ?? []
  const isApart =
    gpus?.by === 'devices' ||
    ['network', 'names', 'account'].some(
      (isolator) => isolatorConfig(plan, isolator) !== undefined,
    ) ||
    volumes.some(({ how }) => how !== 'link')
  const first = await readFirst(run, ports)
  const held = holdStreams(options, streams)
  if (!isApart || first === undefined)
    return withAccess({ ...held, ...hidden }, run, program.containerConfig, program.support, ports)
  const of = (kind: string) => `/proc/${first.pid}/ns/${kind}`
  const joined = { ...held, namespaces: { net: of('net'), mount: of('mnt') } }
  // A task of root may not have the mounts yet that this process needs as another user.
  const mayChangeUser = held.gid === undefined || program.hasOwnUser
  return mayChangeUser && mayDeferMounts(program.containerConfig)
    ? withAccess(joined, run, program.containerConfig, program.support, ports)
    : joined
}
