/**
 * Decides which host an entity belongs to. All hosts are members of one group, which this class
 * follows.
 *
 * Each host of the type gets a weight, which is a hash of the node's name and the entity's name.
 * The host with the highest weight wins (rendezvous hashing). So a node that comes or goes moves
 * only its own share: when a fourth node joins three, about a quarter of the entities move to the
 * new node, and none move between the other three.
 *
 * Two nodes may disagree about an entity's host for a while. That makes requests slower, but never
 * wrong, because only the current copy of an entity can commit (host/commits/committer.ts).
 *
 * A host on trial *withholds* its types: it leaves them to the healthy hosts, so that the update
 * can still be reverted (host/updates/trial.ts).
 */
import { crc32 } from 'node:zlib'
import { DescribeHost, type EntityAddress } from '../../../protocol/entities/index.ts'
import type { Payload, Reply } from '../../../protocol/schemas/message.ts'
import { type Context, type GroupChanged, type Pid, parsePid } from '../../../src/runtime/index.ts'
import { nameOf } from '../store/record.ts'

/** How long a check waits for a host to describe itself. */
const DESCRIBE_MS = 2_000

export interface Host {
  readonly pid: Pid
  readonly service: string
  /** The version of each type that the host serves, by label. Withheld types are not included. */
  readonly versions: ReadonlyMap<string, number>
  /** By label, a text that changes with the type's version and with the timers of its machine. */
  readonly codes: ReadonlyMap<string, string>
  /** The labels of the types that keep some or all of their given-up messages in a full state. */
  readonly keeping: ReadonlySet<string>
  /** Whether the host is on trial. */
  readonly isOnTrial: boolean
  /** The version of each type that the host withholds, by label. */
  readonly withheld: ReadonlyMap<string, number>
  /**
   * The hash of the node's name. A node that restarts under its name gets the same entities again.
   */
  readonly seed: number
  /** The host is still in the group, but has failed a check (see `check`). */
  isSilent: boolean
  /** When the host last answered a request, by the monotonic clock. */
  heardMs: number
}

export class Placement {
  /** If this is set, only the hosts of this service count. */
  service: string | undefined
  readonly #cx: Context
  readonly #changed: () => void
  /**
   * The members of the group. A member's value is undefined until the member has described itself.
   */
  readonly #members = new Map<Pid, Host | undefined>()
  /** The members for which a check is under way. */
  readonly #asked = new Set<Pid>()

  /** @param changed is called when the choice of hosts may have changed */
  constructor(cx: Context, changed: () => void) {
    this.#cx = cx
    this.#changed = changed
  }

  /** Applies a change of the group: forgets the members that have left, and checks the new ones. */
  follow({ members, joined }: Payload<typeof GroupChanged>): void {
    // The list of members shows who has left. A host that joins the group again is not told who has
    // left in its absence.
    const left = [...this.#members.keys()].filter((pid) => !members.includes(pid))
    for (const pid of left) this.#members.delete(pid)
    for (const pid of joined) {
      this.#members.set(pid, undefined)
      this.check(pid)
    }
    if (left.length > 0) this.#changed()
  }

  /**
   * Asks a member to describe itself, which also shows whether the member is alive. After a
   * failure, the check is repeated 500 ms later, until the member answers or leaves the group.
   */
  check(pid: Pid): void {
    if (this.#asked.has(pid) || !this.#members.has(pid)) return
    this.#asked.add(pid)
    this.#cx.ask(pid, DescribeHost, {}, { timeoutMs: DESCRIBE_MS }, (outcome) => {
      this.#asked.delete(pid)
      if (!this.#members.has(pid)) return
      const known = this.#members.get(pid)
      if (!outcome.ok) this.#cx.after(`check ${pid}`, DESCRIBE_MS / 4, () => this.check(pid))
      if (known !== undefined) {
        // A host that fails the check, but has answered a request in the last second, is only busy.
        // Sending its requests elsewhere would load second copies of its entities, and double their
        // work.
        const isSilent = !outcome.ok && this.#cx.monotonic() - known.heardMs > DESCRIBE_MS / 2
        if (known.isSilent === isSilent) return
        known.isSilent = isSilent
      } else if (outcome.ok) {
        this.#members.set(pid, hostOf(pid, outcome.value))
      }
      this.#changed()
    })
  }

  /** Whether each member has described itself. */
  get knowsAll(): boolean {
    return ![...this.#members.values()].includes(undefined)
  }

  hasNode(node: string): boolean {
    return [...this.#members.keys()].some((pid) => parsePid(pid).node === node)
  }

  /** The hosts that serve a type, including silent ones. */
  hostsOf(label: string): Host[] {
    return this.#hosts.filter(({ versions }) => versions.has(label))
  }

  healthyHostsOf(label: string): Host[] {
    return this.hostsOf(label).filter(({ isOnTrial }) => !isOnTrial)
  }

  /** The host that an entity will belong to once all hosts on trial are healthy. */
  laterHostOf(address: EntityAddress): Host | undefined {
    const { entity } = address
    const hosts = this.#hosts.filter(
      (host) => host.versions.has(entity) || host.withheld.has(entity),
    )
    return this.hostOf(address, hosts)
  }

  /** The host among `hosts` that gets a request. A silent host is chosen only if all are silent. */
  bestOf(address: EntityAddress, hosts: Host[]): Host | undefined {
    const alive = hosts.filter(({ isSilent }) => !isSilent)
    return this.hostOf(address, alive.length > 0 ? alive : hosts)
  }

  /**
   * The hosts that can take a request which needs at least this version of the type. Hosts that
   * withhold the type are returned only if no other host is new enough.
   *
   * Example: A and B serve version 1, and C is on trial with version 2. For `versionMin` 0 or 1,
   * the result is A and B. For 2, the result is C.
   */
  hostsFor(label: string, versionMin: number): Host[] {
    const able = this.hostsOf(label).filter(({ versions }) => versions.get(label)! >= versionMin)
    if (able.length > 0 || versionMin === 0) return able
    return this.#hosts.filter(({ withheld }) => (withheld.get(label) ?? 0) >= versionMin)
  }

  get #hosts(): Host[] {
    return [...this.#members.values()].filter(
      (host): host is Host => host !== undefined && (this.service ?? host.service) === host.service,
    )
  }

  /** The host with the highest weight for this entity, whether or not that host is silent. */
  hostOf(address: EntityAddress, hosts = this.hostsOf(address.entity)): Host | undefined {
    const hash = crc32(nameOf(address))
    let best: Host | undefined
    let highest = -1
    for (const host of hosts) {
      const weight = mix(hash ^ host.seed)
      if (weight > highest) {
        best = host
        highest = weight
      }
    }
    return best
  }
}

function hostOf(pid: Pid, { service, types: all, withheld }: Reply<typeof DescribeHost>): Host {
  // A host on trial lists its withheld types among `types` too.
  const types = all.filter(({ label }) => !withheld?.some((each) => each.label === label))
  return {
    pid,
    service,
    versions: new Map(types.map(({ label, version }) => [label, version])),
    codes: new Map(types.map(({ label, code }) => [label, code])),
    keeping: new Set(types.flatMap((type) => (type.keeps_given_up ? type.label : []))),
    isOnTrial: withheld !== undefined,
    withheld: new Map(withheld?.map(({ label, version }) => [label, version])),
    seed: crc32(parsePid(pid).node),
    isSilent: false,
    heardMs: Number.NEGATIVE_INFINITY,
  }
}

/**
 * The finalizer of MurmurHash3, in which each bit of the input changes about half of the output.
 * With CRC-32 alone, similar names such as `order/1` and `order/2` would tend to get the same node.
 */
function mix(value: number): number {
  let hash = Math.imul(value ^ (value >>> 16), 0x85ebca6b)
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35)
  return (hash ^ (hash >>> 16)) >>> 0
}
