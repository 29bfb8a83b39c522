/**
 * The cluster finds an instance's own storage by its service and its path, but Compose finds a volume
 * by its name. So labels record which volume the data is.
 */

import { createHash } from 'node:crypto'
import { relative } from 'node:path'
import { namedStorage } from '../../storage.ts'
import { type Group, storageOf } from './documents.ts'
import { isAnonymousOf, isMadeUpName, type Mount, mountsOf, storageName } from './mount-list.ts'
import type { Project } from './project.ts'
import { type ClusterFacts, labels, nameOf, recordedVolumes, volumesOf } from './site.ts'
import type { Stores } from './stores.ts'
import type { Fields } from './task.ts'
import { Findings } from './value.ts'

/** A label stays as long as its data. A new one is no reason to replace instances. */
export function volumeLabels(group: Group, cluster: ClusterFacts, isAsBefore: boolean) {
  if (group.kind === 'job') return {}
  const name = nameOf(group.main.key)
  const added = storageOf(group).map(({ target, volume }) => [target, volume] as const)
  const kept = [...volumesOf(name, cluster)].filter(
    ([path]) => isAsBefore || cluster.hasOwnData(name, path),
  )
  const all = isAsBefore ? kept : [...kept, ...added, ...kept.filter(([, volume]) => volume !== '')]
  return Object.fromEntries(all.map(([path, volume]) => [labels.volume(path), volume]))
}

/** Warns wherever a volume may show other data than under Compose. */
export function checkOwnData(
  mounts: readonly Mount[],
  stores: Stores,
  cluster: ClusterFacts,
  findings: Findings,
): void {
  for (const mount of mounts) {
    const { at, key, type, source, target } = mount
    const warn = (problem: string) => findings.warn(at.at, problem)
    const name = nameOf(key)
    const isOwn = findings.attempt(() => stores.of(mount).kind) === 'own'
    const recorded = volumesOf(name, cluster).get(target)
    if (isOwn && recorded && recorded !== source)
      warn(
        `still has the data of the volume ${recorded}, which is its own storage at ${target}: to start empty, rename the service`,
      )
    if (type !== 'volume') continue
    if (!stores.hasOwnData(mount)) {
      for (const [other, document] of [...cluster.service, ...(cluster.removed ?? [])])
        for (const [path, volume] of recordedVolumes(document))
          if (volume === source && cluster.hasOwnData(other, path))
            warn(`does not get the data of ${source}, which ${other} has for itself at ${path}`)
    } else if (!isOwn)
      warn(
        `gets the storage ${source}, not the data that ${key} has for itself at ${target}: "meseta service storage" shows where that is`,
      )
    else if (recorded === undefined && cluster.hasOwnData(name, target))
      warn(`keeps the data that ${key} has for itself at ${target}, whatever the volume's name`)
  }
}

/** The storage of anonymous volumes and folders that no service of the file has, in any profile. */
export function leftStorage(
  project: Project,
  names: readonly string[],
  cluster: Pick<ClusterFacts, 'service' | 'job'>,
): string[] {
  const services = new Map([...project.services, ...project.inactive])
  const whole = { ...project, services, findings: new Findings() }
  let left = names.filter(isMadeUpName)
  for (const key of services.keys()) {
    const mounts = whole.findings.attempt(() => mountsOf(key, whole, new Map())) ?? []
    const stored = cluster.service.get(nameOf(key)) ?? cluster.job.get(nameOf(key))
    const written = mounts.flatMap(({ type, source }) => {
      const path = relative(project.directory, source)
      return type === 'folder' ? [storageName('folder', path), storageName('copy', path)] : source
    })
    const mounted = [...written, ...namedStorage(stored ?? {}).keys()]
    const covered = mounts.map(({ target }) => storageName('anonymous', key + target))
    const isOfImage = (name: string) => isAnonymousOf(key, name) && !covered.includes(name)
    left = left.filter((name) => !mounted.includes(name) && !isOfImage(name))
  }
  return left
}

/**
 * The paths at which the own data of a service belongs to the project, in any profile.
 * @param mayDelete whether the file has that volume, and not as an external one
 * @param named the names of the role's named storage
 */
export function deletablePaths(
  project: Project,
  name: string,
  stored: Fields | undefined,
  { mayDelete, named }: { mayDelete: (volume: string) => boolean; named: readonly string[] },
): string[] {
  const services = new Map([...project.services, ...project.inactive])
  const whole = { ...project, services, findings: new Findings() }
  const tasks = [name, ...Object.keys(stored?.init ?? {}), ...Object.keys(stored?.sidecar ?? {})]
  const keys = [...services.keys()].filter((key) => tasks.includes(nameOf(key)))
  const mounts = keys.flatMap(
    (key) => whole.findings.attempt(() => mountsOf(key, whole, new Map())) ?? [],
  )
  const native = keys.flatMap((key) =>
    Object.keys(services.get(key)!.get('x-meseta', 'storage')?.plain() ?? {}),
  )
  const recorded = recordedVolumes(stored)
  const isOwn = ({ type, source }: Mount) =>
    type === 'volume'
      ? mayDelete(source) && !named.includes(source)
      : type === 'anonymous' || type === 'folder'
  return [...recorded.keys(), ...native, ...mounts.map(({ target }) => target)].filter((path) => {
    const volume = recorded.get(path)
    return volume ? mayDelete(volume) : mounts.filter(({ target }) => target === path).every(isOwn)
  })
}

/** The id of a volume ends with its directory, or with a digest if that is an absolute path. */
export function isVolumeAt(id: string, path: string): boolean {
  const digest = createHash('sha256').update(path).digest('hex').slice(0, 8)
  return id.endsWith(`-${path.startsWith('/') ? digest : path}`)
}
