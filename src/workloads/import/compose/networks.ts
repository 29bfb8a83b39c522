/** The networks that the services of a Compose project join. */
import { DEFAULT_NETWORK } from '../../project-networks.ts'
import { reachableFrom } from '../../reachable-from.ts'
import { definedName, isExternal } from './mount-list.ts'
import type { Outline } from './outline.ts'
import type { Project } from './project.ts'
import type { Fields } from './task.ts'

export function networksOf({ value }: Outline): string[] {
  const names = value.get('networks')?.entries() ?? []
  return names.length > 0 ? names.map(([name]) => name) : [DEFAULT_NETWORK]
}

/** The field `project_networks`. Undefined for the default network alone. */
export function projectNetworksOf(member: Outline, { top }: Project): Fields | undefined {
  if (member.net !== 'bridge') return undefined
  const joined = networksOf(member)
    .toSorted()
    .map((key) => {
      const network = top.get('networks', key)
      const isShared = network !== undefined && (isExternal(network) || network.has('name'))
      const name = isShared ? definedName(key, network) : undefined
      return { key, name, isInternal: network?.get('internal')?.flag() === true }
    })
  const own = joined.flatMap(({ key, name }) => (name === undefined ? key : []))
  const shared = joined.flatMap(({ name }) => name ?? [])
  const isInternal = joined.every((each) => each.isInternal)
  if (shared.length === 0 && !isInternal && String(own) === DEFAULT_NETWORK) return undefined
  return {
    ...(own.length > 0 && { own }),
    ...(shared.length > 0 && { shared }),
    ...(isInternal && { internal: true }),
  }
}

/** What the top of the file says for all services that do not say it themselves. */
export function reachableFromOf({ top }: Project): unknown {
  const given = top.get('x-meseta', 'reachable_from')
  return given?.as(reachableFrom, given.plain())
}
