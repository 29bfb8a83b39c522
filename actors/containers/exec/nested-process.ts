/**
 * A process beside the main one of a container, with the same files, network and limits, such as a
 * check or a shell. It ends with the container at the latest.
 */
import { type Ports, recordSuffixes, type SpawnOptions } from '../../../src/runtime/index.ts'
import type { DockerPart } from '../isolators/docker.ts'
import { groupsBeside, type LimitsPart } from '../isolators/limits.ts'
import type { RightsPart } from '../isolators/privileges.ts'
import { knownVariables } from '../isolators/secrets.ts'
import type { VolumesPart } from '../isolators/volumes.ts'
import { besideDocker } from '../launchers/docker.ts'
import { besideOci } from '../launchers/oci.ts'
import { partOf, readPlan } from '../pipeline.ts'
import { recordOf } from '../programs.ts'
import { readIdentity } from '../record.ts'
import { holdStreams, type Program, type Run, spawnOptions } from '../run.ts'
import { runsAs } from '../user.ts'

/**
 * How to start it.
 * @param name of its record; `forgetProgram` frees the name for another process
 */
export async function companion(
  run: Run,
  name: string,
  { streams, ...program }: Program,
  ports: Ports,
): Promise<SpawnOptions> {
  const user = await runsAs(program.wish, ports.host)
  if (!user.ok) throw new Error(user.error)
  const { stdoutPath: _, stderrPath: __, ...plain } = spawnOptions(run, program, user.value)
  const plan = await readPlan(run, ports)
  const limits = partOf<LimitsPart>(plan, 'limits')
  const secrets = partOf(plan, 'secrets') ? await knownVariables(run, ports.disk) : {}
  const rights = partOf<RightsPart>(plan, 'rights')?.rights
  const options: SpawnOptions = {
    ...plain,
    ...(rights && { rights }),
    env: { ...plain.env, ...secrets },
    record: recordOf(run, name),
    ...(limits && { cgroups: await groupsBeside(limits, name, ports.disk) }),
  }
  const docker = partOf<DockerPart>(plan, 'docker')
  if (docker !== undefined) return holdStreams(besideDocker(options, docker, run), streams)
  if (partOf(plan, 'image') !== undefined) return besideOci(options, run, name, streams, ports.disk)
  const volumes = partOf<VolumesPart>(plan, 'volumes') ?? []
  const isApart = partOf(plan, 'network') !== undefined || volumes.some(({ how }) => how !== 'link')
  const first = await readIdentity(`${run.control}${recordSuffixes.pid}`, ports)
  const held = holdStreams(options, streams)
  if (!isApart || first === undefined) return held
  const of = (kind: string) => `/proc/${first.pid}/ns/${kind}`
  return { ...held, namespaces: { net: of('net'), mount: of('mnt') } }
}
