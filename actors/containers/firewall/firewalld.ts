/**
 * firewalld owns its table, so it is asked to put the bridges into the zone `trusted`. CNI's plugin
 * puts each task's address there, but a reload forgets those.
 */
import type { ListedChain, Openings, Run } from './openings.ts'

/**
 * A bridge that is in a zone stays there. Resolves with the bridges that this agent has put into one.
 * @param trusted the last result
 */
export async function openFirewalld(
  { bridges }: Openings,
  trusted: readonly string[],
  chains: readonly ListedChain[],
  run: Run,
): Promise<readonly string[]> {
  if (bridges.length + trusted.length === 0) return []
  if (!chains.some(({ table }) => table === 'firewalld')) return []
  const listed = await run(['nft', '--terse', 'list', 'table', 'inet', 'firewalld'])
  const isInZone = (device: string) => listed.includes(`"${device}"`)
  const change = (option: string) => run(['firewall-cmd', '--zone=trusted', option])
  const wanted = bridges.map(({ device }) => device)
  for (const device of trusted)
    if (!wanted.includes(device) && isInZone(device)) await change(`--remove-interface=${device}`)
  const added = wanted.filter((device) => !isInZone(device))
  for (const device of added) await change(`--change-interface=${device}`)
  return wanted.filter((device) => trusted.includes(device) || added.includes(device))
}
