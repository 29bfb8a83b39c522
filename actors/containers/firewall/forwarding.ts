/**
 * Keeps the networks of tasks from making their host a router. Their plugins turn on forwarding for
 * all devices, so the policy of the chain FORWARD becomes DROP first, as with Docker. Unlike a rule
 * in a table of our own, a policy lets a VPN or a hypervisor that starts later open its own way.
 */
import { type Family, iptablesProgram, iptablesTable } from '../../../src/firewall/iptables.ts'
import type { Ports } from '../../../src/runtime/index.ts'
import { readText } from '../record.ts'
import type { ListedChain, Run } from './openings.ts'

const switches = {
  ip: '/proc/sys/net/ipv4/ip_forward',
  ip6: '/proc/sys/net/ipv6/conf/all/forwarding',
} as const

/** The families that this host has, and does not forward. */
export async function notForwarded(families: readonly Family[], ports: Ports): Promise<Family[]> {
  const values = await Promise.all(families.map((family) => readText(switches[family], ports)))
  return families.filter((_, index) => values[index]?.trim() === '0')
}

export async function dropByDefault(family: Family, run: Run): Promise<void> {
  await run([iptablesProgram[family], '--wait', '-P', 'FORWARD', 'DROP']).catch(async (error) => {
    // iptables cannot change every chain that nft has made.
    const chain = `${family} filter FORWARD`
    await run(['nft', `list chain ${chain}; add chain ${chain} { policy drop; }`]).catch(() => {
      throw error
    })
  })
}

/**
 * Who has changed the policy, if anybody. A reload of the firewall also takes away the agent's marker.
 * @param marker its comment
 */
export async function policyState(
  family: Family,
  marker: string,
  chains: readonly ListedChain[],
  run: Run,
): Promise<'drops' | 'reloaded' | 'overruled'> {
  const words = [iptablesProgram[family], '--wait', '-S', 'FORWARD']
  // It fails for a table that only nft can read.
  const listed = await run(words).catch(() => '')
  const chain =
    iptablesTable('filter', listed, family).chains[0] ??
    chains.find(
      (each) => `${each.family} ${each.table} ${each.name}` === `${family} filter FORWARD`,
    )
  if (chain?.policy === 'drop') return 'drops'
  return listed.includes(marker) ? 'overruled' : 'reloaded'
}
