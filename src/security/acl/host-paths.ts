/** The paths of an agent's host that a container mounts, as objects of `mount_host_paths`. */
import { posix } from 'node:path'
import type { ContainerInfo } from '../../../protocol/v1/container.ts'
import type { Demand } from './access.ts'

export function demandsOfContainer(container: ContainerInfo | undefined): Demand[] {
  return (container?.volumes ?? [])
    .flatMap(({ host_path, source }) => [host_path, source?.host_path?.path])
    .filter((path) => path !== undefined)
    .map(demandOfHostPath)
}

/** Normalised as the agent does it, so that `/srv/../etc` is not below `/srv`. */
export function demandOfHostPath(path: string): Demand {
  return ['mount_host_paths', posix.normalize(path).replace(/(?<=.)\/$/, '')]
}
