/** What agents report of their hosts' rules. Nothing is stored, because they repeat it for a new leader. */
import {
  type NameEntry,
  REFUSALS_KEPT_SECONDS,
  type Refusal,
} from '../../../protocol/network/names.ts'
import { isIpAddress } from '../../../src/base/input/ip-address.ts'

const SENDERS_MAX = 100
/** A host whose agent is down still has its ports. */
const HOST_SILENCE_MS = 7 * 86_400_000

/** The senders that hosts have refused lately. */
export class Refusals {
  /** By service, and then by sender: the time of the last one. */
  readonly #lastMs = new Map<string, Map<string, number>>()

  add({ service, from, age_seconds }: Refusal, nowMs: number): void {
    const senders = this.of(service, nowMs)
    if (senders.size >= SENDERS_MAX && !senders.has(from)) return
    const atMs = nowMs - Math.max(0, age_seconds) * 1000
    this.#lastMs.set(service, senders.set(from, Math.max(atMs, senders.get(from) ?? atMs)))
  }

  /** When each sender was last refused. */
  of(service: string, nowMs: number): Map<string, number> {
    const all = [...(this.#lastMs.get(service) ?? [])]
    return new Map(all.filter(([, atMs]) => nowMs - atMs < REFUSALS_KEPT_SECONDS * 1000))
  }

  remove(service: string): void {
    this.#lastMs.delete(service)
  }
}

/** The addresses of the hosts that have several. */
export class HostAddresses {
  /** By the first address. */
  readonly #hosts = new Map<string, { readonly all: string[]; readonly heardMs: number }>()

  /** Returns whether the entries have changed. */
  hear(addresses: readonly string[], nowMs: number): boolean {
    const all = addresses.filter((each) => isIpAddress(each))
    const [first] = all
    if (first === undefined) return false
    const before = this.#hosts.get(first)?.all ?? [first]
    if (all.length > 1) this.#hosts.set(first, { all, heardMs: nowMs })
    else this.#hosts.delete(first)
    return String(before) !== String(all)
  }

  entries(nowMs: number): NameEntry[] {
    for (const [first, { heardMs }] of this.#hosts)
      if (nowMs - heardMs > HOST_SILENCE_MS) this.#hosts.delete(first)
    return [...this.#hosts].map(([first, { all }]) => ({
      service: `@addresses ${first}`,
      host_addresses: all,
    }))
  }
}
