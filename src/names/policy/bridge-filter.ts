/** Makes the traffic between the containers of one bridge pass the rules of IP. */
import { existsSync, writeFileSync } from 'node:fs'
import { run } from '../kernel.ts'

/** It exists while the kernel has br_netfilter. */
export const bridgeSettings = '/proc/sys/net/bridge'

export const bridgeFilterAdvice =
  'its kernel lacks the module br_netfilter, so the containers of one host reach each other by address. Load it with "modprobe br_netfilter"'

/** Leaves the other bridges of the host as they are. */
export async function filterBridges(bridges: Iterable<string>): Promise<void> {
  for (const bridge of bridges) {
    // One that is gone carries no traffic.
    if (!(await run('ip', ['link', 'show', 'dev', bridge]).catch(() => ''))) continue
    if (!existsSync(bridgeSettings)) await loadModule()
    const options = ['nf_call_iptables', '1', 'nf_call_ip6tables', '1']
    await run('ip', ['link', 'set', 'dev', bridge, 'type', 'bridge', ...options])
  }
}

async function loadModule(): Promise<void> {
  await run('modprobe', ['br_netfilter']).catch((cause: unknown) => {
    throw new Error(bridgeFilterAdvice, { cause })
  })
  // The module turns filtering on for all bridges, and the host's firewall might cut off virtual machines.
  for (const tables of ['iptables', 'ip6tables', 'arptables'])
    writeFileSync(`${bridgeSettings}/bridge-nf-call-${tables}`, '0')
}
