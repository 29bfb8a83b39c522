/** The connections that this host has refused lately, by service and sender. */
import type { RecentRefusal } from '../directory.ts'
import { HERE, keyOfPlace, type Peers } from './peers.ts'
import { type PolicyRules, REFUSAL_SECONDS } from './rules.ts'

/** As `REFUSALS_KEPT_SECONDS` and `REFUSALS_MAX` of the protocol, whose schemas the resolver does not load. */
const KEPT_MS = 600_000
const KEPT_MAX = 1000

/** An element of a set of refusals, as `nft list set` prints it. */
const element =
  /(0x[\da-f]+) \. ([\da-f.:]+) \. (tcp|udp|6|17) \. (\d+)[^,}]*? expires (?:(\d+)s)?/g
const protocols: Readonly<Record<string, string>> = { 6: 'tcp', 17: 'udp' }

/**
 * Adds the refusals in the kernel's sets to the known ones, and forgets the old ones. Pure.
 * @param listed the output of nft for those sets
 */
export function withRefusals(
  known: readonly RecentRefusal[],
  listed: string,
  { receivers, classes }: Pick<Peers, 'receivers'> & Pick<PolicyRules, 'classes'>,
  nowMs: number,
): RecentRefusal[] {
  const all = new Map(known.map((each) => [`${each.service} ${each.from}`, each]))
  for (const [, mark, address = '', protocol = '', number, left = 0] of listed.matchAll(element)) {
    const port = { protocol: protocols[protocol] ?? protocol, number: Number(number) }
    const places = [{ address, port }, { address }, { address: HERE, port }]
    const { service } = places.map((each) => receivers.get(keyOfPlace(each))).find(Boolean) ?? {}
    if (service === undefined) continue
    const atMs = nowMs - (REFUSAL_SECONDS - Number(left)) * 1000
    for (const from of classes.get(Number(mark)) ?? []) {
      const key = `${service} ${from}`
      // The same refusal shows in several readings, each time with another rounding.
      if (atMs > (all.get(key)?.atMs ?? 0) + 1000) all.set(key, { service, from, atMs })
    }
  }
  return [...all.values()]
    .filter(({ atMs }) => nowMs - atMs < KEPT_MS)
    .sort((one, other) => other.atMs - one.atMs)
    .slice(0, KEPT_MAX)
}
