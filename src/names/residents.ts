/**
 * The containers behind the bridge of this host. Their agent describes each in a file before it starts,
 * so the resolver knows it from its first packet on, also while no scheduler leads.
 */
import { readdirSync, readFileSync } from 'node:fs'
import type { NetworkInfo } from '../../protocol/v1/container.ts'
import type { ContainerNames } from '../../protocol/v1/container-names.ts'
import { attempt } from '../base/attempt.ts'

export interface Resident extends Pick<ContainerNames, 'all_ports' | 'dns'> {
  readonly bootId: string
  /** IPv4. The tasks of a group have the same. */
  readonly address: string
  /** Where it reaches its host. */
  readonly gateway?: string | undefined
  /** The file of its network namespace, from which the host tries the names. Absent if it may have a firewall of its own. */
  readonly namespace?: string | undefined
  /** The host's ports that lead to it, unless the executor of its group has them. */
  readonly ports?: NetworkInfo['port_mappings']
  /** Its role's domain. */
  readonly domain: string
  /** What leads to its address in that domain, unless a service has the name. In lower case. */
  readonly names: readonly string[]
}

/** A file gets this suffix when it is complete. It never changes afterwards. */
export const residentSuffix = '.json'

/** Returns those that the folder has at the time of each call. */
export const followingResidents = followingFolder<Resident>

/** The same for any documents that describe tasks. Those from before the last boot do not count. */
export function followingFolder<T extends { readonly bootId: string }>(
  folder: string,
  bootId: string,
): () => T[] {
  let known = new Map<string, T | undefined>()
  // A file may go at any moment.
  const read = (name: string) =>
    known.get(name) ?? attempt((): T => JSON.parse(readFileSync(`${folder}/${name}`, 'utf8')))
  return () => {
    const names = attempt(() => readdirSync(folder)) ?? []
    const complete = names.filter((name) => name.endsWith(residentSuffix))
    known = new Map(complete.map((name) => [name, read(name)]))
    return [...known.values()].flatMap((each) => (each?.bootId === bootId ? [each] : []))
  }
}
