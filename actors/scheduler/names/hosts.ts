/** The addresses that may reach private ports: the agents' and the proxies' addresses. */

import { decode } from '../../../protocol/encoding/codec.ts'
import type { ClusterEvent } from '../../../protocol/master/events.ts'
import type { NameEntry } from '../../../protocol/network/names.ts'
import { subjects } from '../../../protocol/subjects.ts'
import type { AgentInfo } from '../../../protocol/v1/agent.ts'
import { isIpAddress } from '../../../src/base/input/ip-address.ts'
import type { Context } from '../../../src/runtime/index.ts'
import type { Surveyor } from '../core/survey.ts'
import type { Workload } from '../core/workload.ts'

/** Events announce new agents at once, but may be lost. */
const READ_MS = 30_000
const READ_AGAIN_MS = 2000
/** A proxy that cannot reach the scheduler still forwards requests. */
const PROXY_SILENCE_MS = 3_600_000
const PROXY_ADDRESSES_MAX = 10_000

export class ClusterHosts {
  readonly #cx: Context
  readonly #surveyor: Surveyor
  readonly #changed: () => void
  /** The records of services and jobs with private ports. Without any, nobody needs the addresses. */
  readonly #users = new Set<string>()
  /** Undefined until the master has listed them. */
  #agents: Set<string> | undefined
  /** When each was last reported (monotonic). */
  readonly #proxies = new Map<string, number>()
  #isSubscribed = false

  constructor(cx: Context, surveyor: Surveyor, changed: () => void) {
    this.#cx = cx
    this.#surveyor = surveyor
    this.#changed = changed
  }

  /** None while the agents are not known. Hosts then keep the addresses that they have. */
  get entries(): NameEntry[] {
    if (this.#agents === undefined) return []
    const all = new Set([...this.#agents, ...this.#proxies.keys()])
    return [...all].map((host) => ({ service: `@${host}`, host }))
  }

  update(workload: Workload): void {
    if (this.#users.has(workload.record) || !workload.hasPrivatePort()) return
    this.#users.add(workload.record)
    if (this.#users.size > 1) return
    if (!this.#isSubscribed)
      this.#cx.subscribe(subjects(this.#cx.cluster).events('agent'), ({ data }) => this.#hear(data))
    this.#isSubscribed = true
    this.#read()
  }

  remove(record: string): void {
    if (!this.#users.delete(record) || this.#users.size > 0) return
    this.#cx.cancel('cluster hosts')
    this.#agents = undefined
    this.#changed()
  }

  heardProxy(addresses: readonly string[]): void {
    const proxies = this.#proxies
    const nowMs = this.#cx.monotonic()
    const before = proxies.size
    for (const address of addresses.filter(isIpAddress))
      if (proxies.has(address) || proxies.size < PROXY_ADDRESSES_MAX) proxies.set(address, nowMs)
    if (proxies.size > before && this.#agents !== undefined) this.#changed()
  }

  #read(): void {
    const cx = this.#cx
    this.#surveyor.read({ notBeforeMs: cx.monotonic() }, (survey) => {
      if (this.#users.size === 0) return
      cx.after('cluster hosts', survey.ok ? READ_MS : READ_AGAIN_MS, () => this.#read())
      if (!survey.ok) return
      const { registered, awaited } = survey.value
      const infos = [...registered.map(({ agent_info }) => agent_info), ...awaited]
      this.#agents = new Set(infos.flatMap(addressesOf))
      for (const [address, heardMs] of this.#proxies)
        if (cx.monotonic() - heardMs > PROXY_SILENCE_MS) this.#proxies.delete(address)
      this.#changed()
    })
  }

  #hear(data: Uint8Array): void {
    const decoded = decode(data)
    const event = decoded.ok ? (decoded.value.value as ClusterEvent) : undefined
    if (event?.type === 'AGENT_ADDED') this.#add(event.agent_added.agent.agent_info)
    if (event?.type === 'AGENT_REREGISTERED') this.#add(event.agent_reregistered.agent_info)
  }

  #add(info: AgentInfo): void {
    for (const address of addressesOf(info)) {
      if (this.#agents === undefined || this.#agents.has(address)) continue
      this.#agents.add(address)
      this.#changed()
    }
  }
}

function addressesOf({ ip = '', source_ip = '' }: AgentInfo): string[] {
  return [ip, source_ip].filter((each) => isIpAddress(each))
}
