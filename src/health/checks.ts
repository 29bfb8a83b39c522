/** Problems that hosts have found by trying what users depend on. Each covers all hosts that have it. */
import { checksFreshMs, type FailedCheck } from '../../protocol/hosts/checks.ts'
import type { Facts } from './facts.ts'
import { listed, type Problem, problem } from './problems.ts'

export type Failure = FailedCheck & { readonly host: string }

/** By check, causes before their effects. */
const bridgeAdvice: Readonly<Record<string, string>> = {
  bridge:
    'the next container creates it again. Replace the instances there with "meseta service restart NAME".',
  forwarding: 'run "sysctl -w net.ipv4.ip_forward=1".',
  egress: 'look for a rule of the firewall that drops forwarded packets: "nft list ruleset".',
}

/** Without those that the silence of an agent explains: its host may be down, and its names are out of date. */
export function failuresIn({ reports, agents }: Facts): Failure[] {
  const silent = (agents?.agents ?? [])
    .filter(({ state }) => state !== 'active' && state !== 'deactivated')
    .map(({ hostname = '' }) => hostname)
  const isSilent = (name: string) =>
    silent.some((each) => [each, each.split('.')[0]].includes(name))
  const isExplained = ({ check, host, hostname = host }: Failure) =>
    (check === 'names' || check === 'peer' || check in bridgeAdvice) &&
    (isSilent(host) || isSilent(hostname))
  return reports
    .filter(({ age_ms }) => age_ms < checksFreshMs)
    .flatMap(({ host, failed_checks = [] }) => failed_checks.map((each) => ({ ...each, host })))
    .filter((each) => !isExplained(each))
    .sort((a, b) => a.host.localeCompare(b.host))
}

/** Disk problems are in hosts.ts, with what replicas know of their disks. */
export function* checkProblems(failures: readonly Failure[]): Generator<Problem> {
  const of = (kind: string) => failures.filter(({ check }) => check === kind)
  const hostsOf = (all: readonly Failure[]) => listed(all.map(({ host }) => host))
  const subjectOf = ([first, ...more]: readonly Failure[]) =>
    more.length > 0 ? undefined : first?.host
  const bridges = Object.keys(bridgeAdvice).flatMap(of)
  const proxies = of('proxy')
  const names = of('names').filter(({ host }) => !bridges.some((each) => each.host === host))
  if (bridges[0] !== undefined)
    yield problem(
      'bridge-failed',
      subjectOf(bridges),
      `the containers on ${hostsOf(bridges)} are cut off: ${bridges[0].error}`,
      `On ${bridges[0].host}, ${bridgeAdvice[bridges[0].check]}`,
    )
  if (names[0] !== undefined)
    yield problem(
      'names-failed',
      subjectOf(names),
      `the names of services do not resolve on ${hostsOf(names)}: ${names[0].error}`,
      `On ${names[0].host}, look for a rule of the firewall that drops packets from the host itself or from its bridge. Otherwise, read names/resolver.log in the agent's work directory.`,
    )
  if (proxies[0] !== undefined)
    yield problem(
      'proxy-silent',
      subjectOf(proxies),
      `the proxy on ${hostsOf(proxies)} does not serve ${proxies[0].target}: ${proxies[0].error}`,
      `As root on ${proxies[0].host}, run "meseta doctor", and read the daemon's log. Another program may have the port.`,
    )
  const policies = of('policy')
  if (policies[0] !== undefined)
    yield problem(
      'network-policy-failed',
      subjectOf(policies),
      `the tasks on ${hostsOf(policies)} may reach the closed ports of other teams and projects: ${policies[0].error}`,
      `On ${policies[0].host}, read names/resolver.log in the agent's work directory. Check that nft works, and that the kernel has the modules nf_tables, nft_fib_inet, nft_reject_inet and br_netfilter. The host tries again by itself.`,
    )
  const peers = [...Map.groupBy(of('peer'), ({ target }) => target)]
  for (const [address, all] of peers.slice(0, peersMax)) {
    const { hostname: name = address, service, error } = all[0]!
    yield problem(
      'address-unreachable',
      name,
      `${hostsOf(all)} cannot reach ${service} ${name === address ? '' : `on ${name} `}at ${address}: ${error}`,
      `As root on ${name}, "meseta doctor" checks its firewall, and prints the command that opens it. If other hosts know it by another address, set that as ip under [agent] there, and restart it. Otherwise, check the routes between the hosts, and whether ${service} hangs.`,
    )
  }
}

const peersMax = 5
