/** Checks that the tasks' bridge has not left this host a router, as an earlier agent or a reload of the firewall may. */
import { existsSync, globSync, readFileSync } from 'node:fs'
import { refusesByDefault } from '../../firewall/ruleset.ts'
import type { Finding } from '../doctor/finding.ts'
import type { Entry } from './rules.ts'

const settings = ['/etc/sysctl.conf', '/{etc,run,usr/lib,usr/local/lib}/sysctl.d/*.conf']

/** @param entries those for IPv4 */
export function checkRouting(entries: readonly Entry[]): Finding[] {
  const hasBridge = existsSync('/proc/sys/net/ipv4/conf/meseta0')
  if (!hasBridge || readFileSync('/proc/sys/net/ipv4/ip_forward', 'utf8').trim() === '0') return []
  const isGuarded = entries.some(
    ({ table, chain }) => chain.hook === 'forward' && refusesByDefault(chain, table),
  )
  if (isGuarded || isMeantToRoute()) return []
  const what = 'this host forwards packets between all its networks, although its tasks need less'
  const next =
    'iptables -P FORWARD DROP  # or, on a router, write net.ipv4.ip_forward=1 into /etc/sysctl.conf'
  return [{ check: 'routing', level: 'warn', what, next }]
}

function isMeantToRoute(): boolean {
  const line = /^\s*-?net[./]ipv4[./](?:ip_forward|conf[./]all[./]forwarding)\s*=\s*1/m
  // A link may lead nowhere.
  return globSync(settings).some(
    (path) => existsSync(path) && line.test(readFileSync(path, 'utf8')),
  )
}
